"""Warren as a client of TLS: the files that it reads, and what it says of a certificate that it does not trust."""
import contextlib
import os
import pathlib

import pytest
from certificates import BEGIN
from served import Served

from brokers import run

SERVER = ["--tls-certificate", "server.pem", "--tls-key", "server.key"]


@pytest.fixture
def tls(binary, new_warren, tmp_path):
    with contextlib.ExitStack() as stack:
        yield Served(binary, new_warren, tmp_path, stack)


def list_queues(tls, *options, **variables):
    address = f"https://localhost:{tls.ports['https'][0]}"
    return run(tls.binary, "queues", "list", address, *options, cwd=tls.files.folder, env={**os.environ, **variables})


def test_pem_files_read_the_same_with_a_byte_order_mark_crlf_and_empty_lines(tls):
    for name in ("authority.pem", "server.pem", "server.key", "alice.pem", "alice.key"):
        file = pathlib.Path(tls.files.path(name))
        file.write_bytes(b"\xef\xbb\xbf" + file.read_bytes().replace(b"\n", b"\r\n\r\n"))
    tls.serve(*SERVER, "--tls-authorities", "authority.pem", "--tls-require-certificate")
    listed = list_queues(tls, "--cacertfile", "authority.pem", "--certfile", "alice.pem", "--keyfile", "alice.key")
    assert listed.returncode == 0, listed


def test_a_file_that_cannot_be_used_is_named_with_the_cause(tls):
    tls.serve(*SERVER)
    for options, words in [
        (["--cacertfile", "missing.pem"], "the file does not exist (missing.pem)"),
        (["--cacertfile", "alice.key"], "holds no PEM certificate"),
        (["--certfile", "alice.pem", "--keyfile", "server.key"], "this key does not belong to the first certificate in alice.pem"),
    ]:
        refused = list_queues(tls, *options)
        assert refused.returncode == 2 and words in refused.stderr, refused


def test_an_expired_certificate_is_told_from_an_unknown_authority(tls):
    tls.serve(*SERVER)
    assert "is not trusted" in list_queues(tls).stderr
    tls.files.make("server", "/CN=localhost", "server", end=BEGIN + 86400)
    tls.serve(*SERVER)
    refused = list_queues(tls, "--cacertfile", "authority.pem")
    assert "its certificate expired on 2020-01-02" in refused.stderr, refused


@pytest.mark.parametrize("key", [["ec", "-pkeyopt", "ec_paramgen_curve:P-521"], ["ed25519"]])
def test_a_server_key_of_p_521_or_ed25519_works_over_http_and_amqp_with_ssl_cert_file(tls, key, tmp_path):
    tls.files.make("server", "/CN=localhost", "server", key=key)
    tls.serve(*SERVER)
    tls.broker.channel().queue_declare("q", durable=True)
    saved = run(
        tls.binary, "messages", "save", f"https://localhost:{tls.ports['https'][0]}", "q", "-", "--yes",
        "--amqp", f"amqps://localhost:{tls.ports['amqp/ssl'][0]}",
        env={**os.environ, "SSL_CERT_FILE": tls.files.path("authority.pem"), "XDG_STATE_HOME": str(tmp_path)})
    assert saved.returncode == 0, saved
