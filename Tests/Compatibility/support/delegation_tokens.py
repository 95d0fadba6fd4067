"""Creates delegation tokens and logs in with them."""

import json

from command_line import apus_tool
from secured import SCRAM, jaas


def create(cluster, *arguments, user="alice"):
    return json.loads(apus_tool(cluster, "tokens", "create", "--json", *arguments, user=user))


def token_file(cluster, token, mechanism="SCRAM-SHA-256"):
    """A client file for Java with a token."""
    entry = jaas(SCRAM, username=token["id"], password=token["hmac"], tokenauth="true")
    path = cluster.folder / f"{token['id']}-{mechanism}.properties"
    path.write_text(f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism={mechanism}\nsasl.jaas.config={entry}\n")
    return str(path)


def can_log_in(cluster, token):
    settings = cluster.settings(token["id"], "SCRAM-SHA-512", token["hmac"])
    return cluster.kcat("-L", "-m", "2", settings=settings).returncode == 0
