"""Client certificates that the authority of a cluster signs, and key stores that `openssl` cannot write."""

import subprocess


def certificate(folder, name, subject, days=2):
    """Creates a key and a certificate of the test authority in NAME.pem."""
    def openssl(*arguments):
        subprocess.run(["openssl", *arguments], check=True, capture_output=True, cwd=folder)

    openssl("req", "-newkey", "rsa:2048", "-nodes", "-keyout", f"{name}.key", "-out", f"{name}.csr", "-subj", subject)
    openssl("x509", "-req", "-in", f"{name}.csr", "-CA", "ca.pem", "-CAkey", "ca.key", "-CAcreateserial",
            "-out", f"{name}.crt", "-days", str(days), "-extfile", "names.txt")
    text = (folder / f"{name}.key").read_text() + (folder / f"{name}.crt").read_text()
    (folder / f"{name}.pem").write_text(text)
    return text


def settings(cluster, name=None):
    told = {"bootstrap.servers": cluster.tls, "security.protocol": "SSL", "ssl.ca.location": cluster.authority}
    if name:
        told |= {"ssl.certificate.location": str(cluster.folder / f"{name}.crt"),
                 "ssl.key.location": str(cluster.folder / f"{name}.key")}
    return told


def encoded(tag, *parts):
    """An element of DER."""
    body = b"".join(parts)
    size = len(body).to_bytes(2, "big").lstrip(b"\0") or b"\0"
    return bytes([tag]) + (size if len(body) < 128 else bytes([0x80 + len(size)]) + size) + body


def children(element):
    """The elements within an element of DER, or the bytes of a string of octets."""
    def split(data):
        start = 2 + (data[1] & 0x7f if data[1] & 0x80 else 0)
        end = start + (int.from_bytes(data[2:start], "big") if data[1] & 0x80 else data[1])
        return data[start:end], data[end:]

    body, found = split(element)[0], []
    while body:
        rest = split(body)[1]
        found.append(body[:len(body) - len(rest)])
        body = rest
    return found


def merged(*stores):
    """A store without a MAC that has the parts of all these stores. `openssl` writes only one key and one password."""
    parts = []
    for store in stores:
        version, content = children(store)[:2]
        kind, wrapped = children(content)
        parts += children(children(children(wrapped)[0])[0])
    return encoded(0x30, version, encoded(0x30, kind, encoded(0xa0, encoded(4, encoded(0x30, *parts)))))
