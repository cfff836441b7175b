"""An issuer of JSON Web Tokens. The openssl command signs them."""
import base64
import json
import re
import time

from rig import openssl

ISSUER, AUDIENCE = "https://issuer.example", "kafka"


def url_base64(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


class SigningKey:
    """Of RS256 or ES256."""

    def __init__(self, name, algorithm="RS256"):
        self.name, self.algorithm, self.path = name, algorithm, name + ".key"
        kind = ["RSA"] if algorithm == "RS256" else ["EC", "-pkeyopt", "ec_paramgen_curve:P-256"]
        openssl("genpkey", "-algorithm", *kind, "-out", self.path)

    def public(self):
        common = {"kid": self.name, "use": "sig", "alg": self.algorithm}
        if self.algorithm == "RS256":
            modulus = bytes.fromhex(openssl("rsa", "-in", self.path, "-modulus", "-noout").decode().split("=")[1])
            return {**common, "kty": "RSA", "e": "AQAB", "n": url_base64(modulus)}
        point = openssl("pkey", "-in", self.path, "-pubout", "-outform", "DER")[-64:]
        return {**common, "kty": "EC", "crv": "P-256", "x": url_base64(point[:32]), "y": url_base64(point[32:])}

    def sign(self, text):
        signature = openssl("dgst", "-sha256", "-sign", self.path, data=text)
        if self.algorithm == "RS256":
            return signature
        numbers = re.findall(r"INTEGER +:(\w+)", openssl("asn1parse", "-inform", "DER", data=signature).decode())
        return b"".join(int(number, 16).to_bytes(32, "big") for number in numbers)

    def token(self, head=None, sign=None, **changes):
        """A claim that is None is left out."""
        claims = {"iss": ISSUER, "aud": AUDIENCE, "sub": "olga", "iat": int(time.time()), "exp": int(time.time()) + 3600, **changes}
        parts = [{"alg": self.algorithm, "kid": self.name, **(head or {})}, {k: v for k, v in claims.items() if v is not None}]
        text = ".".join(url_base64(json.dumps(part).encode()) for part in parts)
        return text + "." + url_base64((sign or self.sign)(text.encode()))


def key_set(*keys):
    return json.dumps({"keys": [key.public() for key in keys]})


def bearer_settings(url):
    return {"sasl.oauthbearer.jwks.endpoint.url": url, "sasl.oauthbearer.expected.issuer": ISSUER, "sasl.oauthbearer.expected.audience": AUDIENCE}
