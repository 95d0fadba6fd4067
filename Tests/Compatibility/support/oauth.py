"""An issuer of OAuth tokens, and the names of the Java classes that handle them."""

import base64
import json
import subprocess
import time

OAUTH = "org.apache.kafka.common.security.oauthbearer"
MODULE = f"{OAUTH}.OAuthBearerLoginModule"
HANDLER = "org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler"


def encode(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


class Issuer:
    """Signs tokens with its own key and publishes the key set."""

    def __init__(self, folder):
        self.key, self.keys = folder / "issuer.pem", folder / "keys.json"
        subprocess.run(["openssl", "genpkey", "-algorithm", "RSA", "-pkeyopt", "rsa_keygen_bits:2048", "-out", self.key],
                       check=True, capture_output=True)
        out = subprocess.run(["openssl", "rsa", "-in", self.key, "-noout", "-modulus"], check=True, capture_output=True)
        modulus = encode(bytes.fromhex(out.stdout.decode().strip().split("=")[1]))
        self.keys.write_text(json.dumps({"keys": [{"kty": "RSA", "kid": "1", "n": modulus, "e": "AQAB"}]}))

    def token(self, subject, lifetime=600, **claims):
        now = time.time()
        claims = {"sub": subject, "iss": "https://issuer", "aud": "kafka", "scp": "read write", "iat": now,
                  "exp": now + lifetime} | claims
        message = ".".join(encode(json.dumps(part).encode()) for part in ({"alg": "RS256", "kid": "1"}, claims))
        signature = subprocess.run(["openssl", "dgst", "-sha256", "-sign", self.key], input=message.encode(), check=True,
                                   capture_output=True).stdout
        return f"{message}.{encode(signature)}", now + lifetime
