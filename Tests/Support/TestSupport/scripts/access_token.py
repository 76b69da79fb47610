"""Prints an OAuth 2 access token for RabbitMQ, as an identity provider would: a JSON Web Token, signed with RS256.

    access_token.py KEY USER SECONDS

KEY is a private RSA key, which the broker knows as `test`. The token lets USER do everything, and expires after SECONDS.
"""
import base64
import json
import subprocess
import sys
import time


def encoded(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=")


key, user, seconds = sys.argv[1:]
claims = {
    "sub": user, "aud": "rabbitmq", "exp": int(time.time()) + int(seconds),
    "scope": ["rabbitmq.tag:administrator"] + [f"rabbitmq.{right}:*/*" for right in ("configure", "write", "read")],
}
signed = b".".join(encoded(json.dumps(part).encode()) for part in ({"alg": "RS256", "typ": "JWT", "kid": "test"}, claims))
signature = subprocess.run(["openssl", "dgst", "-sha256", "-sign", key], input=signed, capture_output=True, check=True).stdout
print((signed + b"." + encoded(signature)).decode())
