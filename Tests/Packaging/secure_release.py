"""The values, certificate and client configs of a release with TLS and logins."""

import yaml
from hosts import succeed
from pods import NODE_ADDRESS
from releases import zones

SECURE = [*zones(("zone-a", 100, 2)), "--set", (
    "controllers.replicas=1,tls.secretName=tls,sasl.secretName=logins,console.enabled=true,"
    f"external.type=NodePort,external.host={NODE_ADDRESS}")]


def issue(release, folder):
    """Plays cert-manager: fills the Secret of the chart's Certificate. Each certificate is its own authority."""
    text = release.helm("template", release.chart, *release.required, *SECURE, "--set", "tls.issuerRef.name=test")
    [spec] = [item["spec"] for item in yaml.safe_load_all(text) if item and item["kind"] == "Certificate"]
    names = [f"DNS:{name}" for name in spec["dnsNames"]] + [f"IP:{address}" for address in spec["ipAddresses"]]
    succeed("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", f"/CN={spec['commonName']}",
            "-addext", "subjectAltName=" + ",".join(names), "-keyout", "key", "-out", "ca.crt", cwd=folder)
    # The default encoding of cert-manager is PKCS #1.
    key, certificate = succeed("openssl", "rsa", "-traditional", "-in", folder / "key"), (folder / "ca.crt").read_text()
    release.secret(spec["secretName"], {"tls.key": key, "tls.crt": certificate, "ca.crt": certificate})


def login(folder, user="admin", password="a/$b+=", mechanism="PLAIN"):
    module = "plain.Plain" if mechanism == "PLAIN" else "scram.Scram"
    (folder / user).write_text(f"""security.protocol=SASL_SSL
        ssl.truststore.type=PEM
        ssl.truststore.location={folder}/ca.crt
        sasl.mechanism={mechanism}
        sasl.jaas.config=org.apache.kafka.common.security.{module}LoginModule required username="{user}" password="{password}";""")
    return ["--command-config", folder / user]
