"""A cluster whose listeners all require SASL: SASL_PLAINTEXT, SASL_SSL, inter-broker and controller listeners."""

import json
import subprocess

from cluster import Cluster

PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule"
SCRAM = "org.apache.kafka.common.security.scram.ScramLoginModule"
AUTHORIZER = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"

# All secrets of the tests. None of them may occur in logs, responses, errors or metrics.
SECRETS = {"alice": "alice-s3cret", "admin": "admin-s3cret", "carol": "carol-s3cret", "dora": "dora, the=s3cret"}


def jaas(module, **options):
    """A JAAS entry for a properties file."""
    return " ".join([module, "required", *(f'{key}="{value}"' for key, value in options.items())]) + ";"


class SecuredCluster(Cluster):
    """Like `Cluster`, but with SASL on all listeners.

    `nodes` is the mechanism between nodes, `entry` its JAAS entry if it is not PLAIN or SCRAM. `extra` contains additional
    lines for all nodes, or maps a node id to such lines."""

    # Inspection reports a certificate that expires within 30 days.
    certificate_days = 90

    def __init__(self, program, folder, port, nodes="PLAIN", extra=(), scram=(), entry=None):
        self.scram = list(scram)
        module, entries = (PLAIN, {"user_admin": SECRETS["admin"]}) if nodes == "PLAIN" else (SCRAM, {})
        entry = entry or jaas(module, username="admin", password=SECRETS["admin"], **entries)
        users = jaas(PLAIN, user_admin=SECRETS["admin"], user_alice=SECRETS["alice"])

        def lines(node):
            clients = (f"SASL_PLAINTEXT://127.0.0.1:{port + node},SASL_SSL://127.0.0.1:{port + 50 + node},"
                       f"INTERNAL://127.0.0.1:{port + 200 + node}")
            told = [
                f"listeners={clients},CONTROLLER://127.0.0.1:{port + 100 + node}", f"advertised.listeners={clients}",
                "listener.security.protocol.map=SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL,INTERNAL:SASL_PLAINTEXT,"
                "CONTROLLER:SASL_PLAINTEXT",
                "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512", f"apus.http.listener=127.0.0.1:{port + 250 + node}",
                f"sasl.mechanism.inter.broker.protocol={nodes}", f"sasl.mechanism.controller.protocol={nodes}",
                f"listener.name.sasl_plaintext.plain.sasl.jaas.config={users}",
                f"listener.name.sasl_ssl.plain.sasl.jaas.config={users}",
            ]
            for listener in ("internal", "controller"):
                told += [f"listener.name.{listener}.sasl.enabled.mechanisms={nodes}",
                         f"listener.name.{listener}.{nodes.lower()}.sasl.jaas.config={entry}"]
            return told + list(extra(node) if callable(extra) else extra)

        super().__init__(program, folder, port, extra=lines)

    def _format_options(self):
        return [part for credential in self.scram for part in ("--add-scram", credential)]

    def settings(self, user="alice", mechanism="PLAIN", password=None, tls=False):
        """The librdkafka settings for a user."""
        told = {"bootstrap.servers": self.tls if tls else self.plain, "sasl.mechanism": mechanism,
                "security.protocol": "SASL_SSL" if tls else "SASL_PLAINTEXT", "sasl.username": user,
                "sasl.password": SECRETS.get(user, "") if password is None else password}
        return told | ({"ssl.ca.location": self.authority} if tls else {})

    def client_file(self, user="admin", mechanism="PLAIN", password=None, tls=False):
        """A file with the settings for Java clients, Kafka's tools, and the commands of Apus."""
        module = PLAIN if mechanism == "PLAIN" else SCRAM
        entry = jaas(module, username=user, password=SECRETS.get(user, "") if password is None else password)
        lines = [f"security.protocol={'SASL_SSL' if tls else 'SASL_PLAINTEXT'}", f"sasl.mechanism={mechanism}",
                 f"sasl.jaas.config={entry}"]
        if tls:
            lines += ["ssl.truststore.type=PEM", f"ssl.truststore.location={self.authority}"]
        path = self.folder / f"{user}-{mechanism}-{tls}.properties"
        path.write_text("\n".join(lines) + "\n")
        return str(path)

    def kcat(self, *arguments, settings=None, **options):
        told = [part for key, value in (settings or self.settings("admin")).items() for part in ("-X", f"{key}={value}")]
        return subprocess.run(["kcat", *told, *arguments], capture_output=True, text=True, timeout=30, **options)

    def known_brokers(self):
        listing = self.kcat("-L", "-J", "-m", "5").stdout
        return {broker["id"] for broker in json.loads(listing)["brokers"]} if listing else set()


def plain(user):
    return f"\0{user}\0{SECRETS[user]}".encode()


def logins(cluster, node, listener, kind, result):
    lines = cluster.scrape(node).splitlines()
    wanted = {f'listener="{listener}"', f'kind="{kind}"', f'result="{result}"'}
    return sum(float(line.split()[-1]) for line in lines
               if line.startswith("apus_logins_total{") and all(part in line for part in wanted))
