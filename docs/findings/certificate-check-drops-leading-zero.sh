#!/usr/bin/env bash
# RabbitMQ's check for expiring certificates writes an hour before 10 with one digit, so an ISO 8601 parser refuses the date.
#
# Guess: a date such as "2027-01-04 16:53:14" has a fixed width, and datetime.fromisoformat() reads it.
# Seen with RabbitMQ 4.3.6: minutes and seconds have two digits, but the hour is not padded. A monitor that parses the date
# works for certificates that end after 10:00 UTC, and fails for the others.
#
#     the certificate ends at 06:05:04, reported as '… 6:05:04'
#     fromisoformat() refuses it
source "$(dirname "$0")/../../Tests/Support/TestSupport/scripts/finding.sh"
packages cryptography==44.0.0

tls_port=$("$python" - "$folder" <<'PYTHON'
import datetime
import pathlib
import socket
import sys

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import rsa

folder = pathlib.Path(sys.argv[1])
key = rsa.generate_private_key(65537, 2048)
name = x509.Name.from_rfc4514_string("CN=localhost")
now = datetime.datetime.now(datetime.timezone.utc)
end = (now + datetime.timedelta(days=3)).replace(hour=6, minute=5, second=4)
certificate = x509.CertificateBuilder(name, name, key.public_key(), 1, now - datetime.timedelta(days=1), end).sign(key, hashes.SHA256())
pem = serialization.Encoding.PEM
(folder / "certificate.pem").write_bytes(certificate.public_bytes(pem))
(folder / "key.pem").write_bytes(key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))
with socket.create_server(("127.0.0.1", 0)) as free:
    print(free.getsockname()[1])
PYTHON
)
broker --config "listeners.ssl.1 = 127.0.0.1:$tls_port" \
    --config "ssl_options.certfile = $folder/certificate.pem" --config "ssl_options.keyfile = $folder/key.pem"

"$python" - "$http" <<'PYTHON'
import base64
import datetime
import http.client
import json
import sys

api = http.client.HTTPConnection("127.0.0.1", int(sys.argv[1]))
api.request("GET", "/api/health/checks/certificate-expiration/1/weeks", headers={"authorization": "Basic " + base64.b64encode(b"guest:guest").decode()})
[date] = json.load(api.getresponse())["expired"][0]["certfile_expires_on"]
print(f"the certificate ends at 06:05:04, reported as '… {date.split()[1]}'")
try:
    datetime.datetime.fromisoformat(date)
except ValueError:
    print("fromisoformat() refuses it")
else:
    sys.exit("CHANGED: the hour should have one digit")
PYTHON
