"""A Kerberos realm with its own KDC on the loopback interface, from MIT's packages."""

import os
import shutil
import subprocess

from cluster import free_port, is_listening, wait_until

NAME = "APUS.TEST"
MODULE = "com.sun.security.auth.module.Krb5LoginModule"
# Debian has the programs of the KDC in a directory that is not on the PATH of users.
PATH = os.environ["PATH"] + ":/usr/sbin:/sbin"
MISSING = [name for name in ("krb5kdc", "kdb5_util", "kadmin.local", "kinit") if not shutil.which(name, path=PATH)]


class Realm:
    """The realm APUS.TEST. Processes use it if their environment contains `environment`."""

    def __init__(self, folder):
        self.folder, self.port = folder, free_port()
        folder.mkdir()
        (folder / "krb5.conf").write_text(f"""\
[libdefaults]
 default_realm = {NAME}
 dns_lookup_kdc = false
 dns_lookup_realm = false
 dns_canonicalize_hostname = false
 rdns = false
 udp_preference_limit = 1
[realms]
 {NAME} = {{
  kdc = 127.0.0.1:{self.port}
 }}
""")
        (folder / "kdc.conf").write_text(f"""\
[realms]
 {NAME} = {{
  database_name = {folder}/principal
  key_stash_file = {folder}/stash
  kdc_listen = ""
  kdc_tcp_listen = 127.0.0.1:{self.port}
 }}
""")
        self.environment = {"KRB5_CONFIG": str(folder / "krb5.conf"), "KRB5CCNAME": f"FILE:{folder}/tickets"}
        self._run("kdb5_util", "create", "-s", "-P", "master", "-r", NAME)
        self.process = None
        self.start()

    def _run(self, *command):
        environment = os.environ | self.environment | {"PATH": PATH, "KRB5_KDC_PROFILE": str(self.folder / "kdc.conf")}
        subprocess.run(command, env=environment, check=True, capture_output=True, stdin=subprocess.DEVNULL)

    def start(self):
        environment = os.environ | self.environment | {"KRB5_KDC_PROFILE": str(self.folder / "kdc.conf")}
        with open(self.folder / "kdc.log", "ab") as log:
            self.process = subprocess.Popen(
                [shutil.which("krb5kdc", path=PATH), "-n"], env=environment, stdout=log, stderr=log, stdin=subprocess.DEVNULL)
        wait_until(lambda: is_listening(self.port), 10, f"the KDC listens; see {self.folder}/kdc.log")

    def stop(self):
        self.process.terminate()
        self.process.wait()

    def _keytab(self, principal):
        return self.folder / f"{principal.replace('/', '-')}.keytab"

    def keytab(self, *principals):
        """Creates principals and returns the file with their keys, which belongs to the first one."""
        file = self._keytab(principals[0])
        for principal in principals:
            self._run("kadmin.local", "addprinc", "-randkey", principal)
            self._run("kadmin.local", "ktadd", "-k", str(file), principal)
        return file

    def entry(self, principal, owner=None):
        """A JAAS entry for nodes and Java clients. With the principal `*`, a node accepts all keys in the file of `owner`."""
        name = principal if principal == "*" else f"{principal}@{NAME}"
        return (f'{MODULE} required useKeyTab=true storeKey=true keyTab="{self._keytab(owner or principal)}" '
                f'principal="{name}" serviceName="kafka";')
