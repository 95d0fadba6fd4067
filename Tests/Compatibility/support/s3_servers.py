"""S3 servers with the bucket `bucket`. They listen on loopback, and call no other host.

`s3_servers.py SERVER COMMAND...` runs a command with a new server in its AWS variables.
"""

import json
import os
import pathlib
import subprocess
import sys
import tempfile

import boto3
import botocore.config
import botocore.exceptions
from cluster import ROOT, free_port, is_listening, wait_until
from stores import KEY, sealed

# `make setup-stores` installs them.
PROGRAMS = ROOT / ".local" / "stores" / "bin"
ACCESS, SECRET = KEY["AWS_ACCESS_KEY_ID"], KEY["AWS_SECRET_ACCESS_KEY"]


class S3Server:
    def __init__(self):
        self.port = free_port()
        self.address = f"127.0.0.1:{self.port}"
        self.url = f"http://{self.address}"
        self.client = boto3.client("s3", endpoint_url=self.url, region_name="us-east-1", aws_access_key_id=ACCESS,
                                   aws_secret_access_key=SECRET, config=botocore.config.Config(proxies={}, defaults_mode="legacy"))

    def command(self, folder):
        """The words of the command, and its further variables."""
        raise NotImplementedError

    def __enter__(self):
        self.folder = tempfile.TemporaryDirectory(prefix="apus-s3-")
        words, variables = self.command(pathlib.Path(self.folder.name))
        self.process = subprocess.Popen(words, cwd=self.folder.name, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                                        env=sealed(self.url, HOME=self.folder.name, **KEY, **variables))
        try:
            wait_until(self.prepare, 30, f"{words} takes objects", pause=0.1)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        self.folder.cleanup()

    def prepare(self):
        assert self.process.poll() is None, f"{self.process.args} has ended"
        if not is_listening(self.port):
            return False
        try:
            if not self.client.list_buckets()["Buckets"]:
                self.client.create_bucket(Bucket="bucket")
            # SeaweedFS holds one of its first puts back for many seconds.
            for number in range(5):
                self.client.put_object(Bucket="bucket", Key=f"ready/{number}/object", Body=b"ready")
        except (botocore.exceptions.ClientError, botocore.exceptions.ConnectionError):
            return False
        return True

    def listing(self, prefix="apus/"):
        pages = self.client.get_paginator("list_objects_v2").paginate(Bucket="bucket", Prefix=prefix)
        return [entry["Key"].removeprefix(prefix) for page in pages for entry in page.get("Contents", [])]


class Moto(S3Server):
    def command(self, folder):
        return [sys.executable, "-m", "moto.server", "-H", "127.0.0.1", "-p", str(self.port)], {}


class MinIO(S3Server):
    def command(self, folder):
        return [PROGRAMS / "minio", "server", "--address", self.address, folder / "data"], {
            "MINIO_ROOT_USER": ACCESS, "MINIO_ROOT_PASSWORD": SECRET, "MINIO_UPDATE": "off", "MINIO_BROWSER": "off",
            "MINIO_CALLHOME_ENABLE": "off"}


class SeaweedFS(S3Server):
    def command(self, folder):
        user = {"name": "apus", "credentials": [{"accessKey": ACCESS, "secretKey": SECRET}], "actions": ["Admin"]}
        (folder / "s3.json").write_text(json.dumps({"identities": [user]}))
        names = [f"{part}.port{kind}" for part in ("s3", "master", "volume", "filer") for kind in ("", ".grpc")]
        return [PROGRAMS / "weed", f"-logdir={folder}", "server", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false",
                f"-dir={folder}", "-s3", f"-s3.config={folder}/s3.json", "-s3.port.iceberg=0", "-volume.max=100",
                "-master.volumeSizeLimitMB=1024", f"-s3.localSocket={folder}/s3.sock", f"-filer.localSocket={folder}/filer.sock",
                *(f"-{name}={port}" for port, name in enumerate(names, self.port))], {}


class Rclone(S3Server):
    """A gateway to a directory. It caches listings, so two of them are not a consistent store."""

    def __init__(self, directory):
        super().__init__()
        self.directory = directory

    def command(self, folder):
        (self.directory / "bucket").mkdir(parents=True, exist_ok=True)
        return [PROGRAMS / "rclone", "serve", "s3", "--addr", self.address, "--auth-key", f"{ACCESS},{SECRET}", self.directory], {}

    def prepare(self):
        """A request would fill the cache."""
        return is_listening(self.port)


SERVERS = {"moto": Moto, "minio": MinIO, "seaweedfs": SeaweedFS}
# The server of the tests that work with any.
AnyServer = SERVERS[os.environ.get("APUS_TEST_STORE", "moto")]

if __name__ == "__main__":
    with SERVERS[sys.argv[1]]() as server:
        sys.exit(subprocess.call(sys.argv[2:], env=sealed(server.url, **KEY)))
