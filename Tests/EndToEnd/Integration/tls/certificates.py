"""Makes authorities and certificates with `openssl`, in a folder. They are new in each run, so none ever expires."""
import os
import time

from brokers import output

CONFIGURATION = """
[ca]
default_ca = signer
[signer]
database = index
serial = serial
new_certs_dir = .
default_md = sha256
policy = policy
unique_subject = no
[policy]
[authority]
basicConstraints = critical, CA:TRUE
keyUsage = keyCertSign
subjectKeyIdentifier = hash
authorityKeyIdentifier = keyid:always
[server]
subjectAltName = DNS:localhost, IP:127.0.0.1, IP:0.0.0.0
extendedKeyUsage = serverAuth
authorityKeyIdentifier = keyid
[client]
extendedKeyUsage = clientAuth
"""
ELLIPTIC = ["ec", "-pkeyopt", "ec_paramgen_curve:P-256"]
RSA = ["rsa:2048"]
# Seconds since 1970: the begin of 2020 and of 2049.
BEGIN, END = 1577836800, 2493072000


class Certificates:
    """NAME.pem and NAME.key in a folder."""

    def __init__(self, folder):
        self.folder = folder
        for name, text in (("openssl.cnf", CONFIGURATION), ("index", ""), ("serial", "01")):
            with open(self.path(name), "w") as file:
                file.write(text)

    def path(self, name):
        return os.path.join(self.folder, name)

    def openssl(self, *arguments):
        output("openssl", *arguments, cwd=self.folder)

    def make(self, name, subject, kind="client", signer="authority", end=END, key=ELLIPTIC):
        """`kind` is a section of CONFIGURATION. A certificate that is its own signer is a root."""
        self.openssl("req", "-new", "-newkey", *key, "-nodes", "-keyout", f"{name}.key", "-out", "request", "-utf8",
                     "-multivalue-rdn", "-subj", subject)
        begin, end = (time.strftime("%y%m%d%H%M%SZ", time.gmtime(moment)) for moment in (BEGIN, end))
        self.openssl("ca", "-batch", "-config", "openssl.cnf", "-preserveDN", "-notext", "-in", "request", "-out", f"{name}.pem",
                     "-extensions", kind, "-startdate", begin, "-enddate", end, "-keyfile", f"{signer}.key",
                     *(["-selfsign"] if signer == name else ["-cert", f"{signer}.pem"]))

    def write(self, name, *sources):
        """Makes a file of the contents of others."""
        with open(self.path(name), "wb") as file:
            for source in sources:
                with open(self.path(source), "rb") as part:
                    file.write(part.read())
