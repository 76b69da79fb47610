"""AMQPS, HTTPS and SASL EXTERNAL of `warren serve`, with real clients.

Names, fields and texts "as RabbitMQ" are those that RabbitMQ 3.10.8 gave for the same kinds of certificates.
"""
import contextlib
import json
import os
import re
import socket
import ssl
import subprocess
import time

import pika
import pytest

from amqp import HEADER as AMQP_HEADER
from brokers import FREE_PORTS, authorization, eventually, tethered
from certificates import RSA
from served import Served, read_to_end

SERVER = ["--tls-certificate", "server.pem", "--tls-key", "server.key"]
AUTHORITIES = ["--tls-authorities", "authority.pem"]
ALICE = "CN=alice,O=Example,C=DE"
DAY = 86400


@pytest.fixture
def tls(binary, new_warren, tmp_path):
    with contextlib.ExitStack() as stack:
        yield Served(binary, new_warren, tmp_path, stack)


# Starting


def test_a_mistake_ends_the_start_and_says_what_to_do(tls):
    tls.files.make("rsa", "/CN=localhost", "server", key=RSA)
    tls.files.openssl("pkey", "-in", "server.key", "-out", "locked.key", "-aes256", "-passout", "pass:another")
    tls.files.write("empty")
    key = ["--tls-certificate", "server.pem", "--tls-key"]
    for options, text in [
        (key + ["missing"], "the key file cannot be used: the file does not exist (missing)"),
        (key + ["."], "is not a regular file"),
        (key + ["server.pem"], "holds no private key"),
        (key + ["alice.key"], "does not fit the first certificate in server.pem"),
        (key + ["rsa.key"], "does not fit the first certificate in server.pem"),
        (key + ["locked.key"], "is encrypted. Put its passphrase into a file"),
        (key + ["locked.key", "--tls-passphrase-file", "password"], "does not open the key"),
        (SERVER + ["--tls-authorities", "server.key"], "the authorities file server.key holds no certificate"),
        (SERVER + ["--tls-authorities", "empty"], "is empty"),
        (SERVER + ["--tls-require-certificate"], "requires --tls-authorities"),
        (SERVER + ["--nodes", "3", "--amqps-port", "5671"], "--amqp-port 5672 and --amqps-port 5671 overlap"),
        (["--tls-only"], "requires --tls-certificate"),
    ]:
        done = tls.run_in_folder(tls.binary, "serve", "--ephemeral", *options)
        assert done.returncode == 2, done.stderr
        assert text in done.stderr
        assert "sesame" not in done.stderr


def test_a_taken_port_is_named_by_its_option(tls):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        for option in ("--amqps-port", "--https-port"):
            done = tls.run_in_folder(tls.binary, "serve", "--ephemeral", *SERVER, *FREE_PORTS, option, str(taken.getsockname()[1]))
            assert done.returncode == 69, done.stderr
            assert f"{option} 0 (any free one)" in done.stderr


def test_an_encrypted_rsa_key_with_an_intermediate_certificate_serves(tls):
    tls.files.make("middle", "/CN=Middle", "authority")
    tls.files.make("rsa", "/CN=localhost", "server", signer="middle", key=RSA)
    tls.files.write("chain.pem", "rsa.pem", "middle.pem")
    tls.files.openssl("pkey", "-in", "rsa.key", "-out", "locked.key", "-aes256", "-passout", "file:password")
    tls.serve("--tls-certificate", "chain.pem", "--tls-key", "locked.key", "--tls-passphrase-file", "password", "--tls-only")
    assert list(tls.ports) == ["amqp/ssl", "https"]
    assert [each["protocol"] for each in tls.https("overview")[1]["listeners"]] == ["amqp/ssl", "https"]
    tls.pika().close()


# Clients


def test_the_ports_and_connections_are_reported_as_by_rabbitmq(tls):
    tls.files.make("odd", '/DC=com/DC=example/C=DE/ST=Bay ern/L=München/street=Main 1/O=A\\, B \\+ C; <x> "q" ~=/OU=#one+OU= two '
                           "/title=t/GN=g/SN=s/initials=i/generationQualifier=III/pseudonym=p/serialNumber=42/UID=u1"
                           "/postalCode=80331/emailAddress=a@example.com/CN=one/CN=twö")
    tls.serve(*SERVER, *AUTHORITIES)
    listeners = tls.https("overview")[1]["listeners"]
    assert {each["protocol"]: [each["port"]] for each in listeners} == tls.ports
    assert list(tls.ports) == ["amqp", "http", "amqp/ssl", "https"]
    fields = ["ssl", "ssl_protocol", "peer_cert_subject", "peer_cert_issuer", "peer_cert_validity"]
    with tls.pika("odd"), tls.pika(version=ssl.TLSVersion.TLSv1_2), \
            pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", tls.ports["amqp"][0])):
        assert sorted(([each[field] for field in fields] for each in tls.https("connections")[1]), key=str) == [
            [False, None, None, None, None],
            [True, "tlsv1.2", None, None, None],
            [True, "tlsv1.3",
             r"CN=tw\C3\B6,CN=one,EMAILADDRESS=a@example.com,2.5.4.17=80331,UID=u1,SERIALNUMBER=42,PSEUDONYM=p,"
             r"GENERATIONQUALIFIER=III,INITIALS=i,SN=s,GIVENNAME=g,TITLE=t,OU=\#one+OU=\ two\ ,"
             r"O=A\, B \+ C\; \<x\> \"q\" \7E=,2.5.4.9=Main 1,L=M\C3\BCnchen,ST=Bay ern,C=DE,DC=example,DC=com",
             "CN=Authority,O=Tests", "2020-01-01T00:00:00Z - 2049-01-01T00:00:00Z"]]


def test_amqp_tools_curl_and_the_console_work_where_a_certificate_is_required(tls):
    tls.serve(*SERVER, *AUTHORITIES, "--tls-require-certificate", "--tls-only")
    files = ["--cacert", "authority.pem", "--cert", "alice.pem", "--key", "alice.key"]
    amqp = ["--url", f"amqps://localhost:{tls.ports['amqp/ssl'][0]}", "--ssl", *files]
    url = f"https://localhost:{tls.ports['https'][0]}"
    console = [tls.binary, "snapshot", "--connect", url, "--cacertfile", "authority.pem"]
    for command, output in [
        (["amqp-declare-queue", *amqp, "-q", "orders"], "orders"),
        (["amqp-publish", *amqp, "-r", "orders", "-b", "sealed"], ""),
        (["amqp-get", *amqp, "-q", "orders"], "sealed"),
        (["curl", "-sSf", "--noproxy", "*", "-u", "guest:guest", *files, f"{url}/api/queues"], '"orders"'),
        ([*console, "--certfile", "alice.pem", "--keyfile", "alice.key"], "orders"),
    ]:
        done = tls.run_in_folder(*command)
        assert done.returncode == 0, done
        assert output in done.stdout
    assert tls.run_in_folder(*console).returncode == 69
    tls.expect_log("it has shown no certificate, and this broker requires one")
    with pytest.raises((pika.exceptions.AMQPConnectionError, ssl.SSLError)):
        tls.pika()


def test_a_client_with_the_wrong_protocol_is_closed_and_the_log_says_what_to_do(tls):
    tls.serve(*SERVER)
    tls.socket("amqp/ssl").close()
    for kind, greeting in (("amqp/ssl", AMQP_HEADER), ("https", b"GET / HTTP/1.1\r\n\r\n")):
        plain = tls.socket(kind)
        plain.sendall(greeting)
        assert not re.search(b"AMQP|HTTP|PLAIN", read_to_end(plain))
    tls.expect_log("from 127.0.0.1: it sent plain text to a TLS port. Let it use amqps:// or https://")
    assert tls.broker.log().count("\n") == 1, "a look at the port is not logged"
    for kind, context, text in [
        ("amqp", tls.context(), "it speaks TLS to a plain port"),
        ("http", tls.context(), "A client with TLS needs the HTTPS port"),
        ("amqp/ssl", ssl.create_default_context(), "it does not trust the broker's certificate"),
    ]:
        with pytest.raises(OSError):
            tls.socket(kind, context)
        tls.expect_log(text)
    for options, text in [(["-tls1_1", "-cipher", "ALL:@SECLEVEL=0"], "its TLS is too old"),
                          (["-tls1_2", "-cipher", "ECDHE-ECDSA-AES128-SHA"], "it knows no cipher of this broker")]:
        done = tls.run_in_folder("openssl", "s_client", "-connect", f"127.0.0.1:{tls.ports['amqp/ssl'][0]}", *options)
        assert done.returncode != 0
        tls.expect_log(text)


# Identity


def offers_external(tls, certificate):
    connection = tls.socket("amqp/ssl", tls.context(certificate))
    connection.sendall(AMQP_HEADER)
    start = connection.recv(4096)
    assert b"PLAIN" in start
    return b"EXTERNAL" in start


def logins(tls):
    return [(each["user"], each["auth_mechanism"]) for each in tls.https("connections")[1] if each["state"] == "running"]


def test_the_subject_of_a_certificate_names_the_user(tls):
    tls.files.make("guest", "/CN=guest")
    tls.files.make("commas", "/CN=alice,O=Example,C=DE")
    tls.serve(*SERVER, *AUTHORITIES, "--tls-only", "--user", ALICE, "--password-file", "password",
               "--tls-login", "distinguished-name")
    assert [offers_external(tls, each) for each in ("alice", None)] == [True, False]
    with tls.pika("alice", external=True):
        assert logins(tls) == [(ALICE, "EXTERNAL")]
    for stranger in ("guest", "commas"):
        with pytest.raises(pika.exceptions.ProbableAuthenticationError,
                           match="403.*Login was refused using authentication mechanism EXTERNAL"):
            tls.pika(stranger, external=True)
    tls.expect_log("refused to log in 'CN=guest'")


def test_an_option_takes_the_common_name_or_no_name(tls):
    tls.files.make("nameless", "/O=alice")
    user = ["--user", "alice", "--password-file", "password"]
    tls.serve(*SERVER, *AUTHORITIES, "--tls-only", *user, "--tls-login", "common-name")
    with tls.pika("alice", external=True):
        assert logins(tls) == [("alice", "EXTERNAL")]
    assert not offers_external(tls, "nameless")
    tls.serve(*SERVER, *AUTHORITIES, "--tls-only", *user)
    assert not offers_external(tls, "alice")


def test_a_bad_certificate_is_refused_even_where_none_is_needed(tls):
    tls.files.make("other", "/O=Tests/CN=Authority", "authority", signer="other")
    tls.files.make("foreign", "/CN=alice", signer="other")
    tls.files.make("expired", "/CN=alice", end=time.time() - DAY)
    tls.serve(*SERVER, *AUTHORITIES, "--tls-only")
    for certificate in ("foreign", "expired", "server"):
        # With TLS 1.2 the client learns of the refusal during its handshake.
        with pytest.raises(ssl.SSLError):
            tls.socket("amqp/ssl", tls.context(certificate, ssl.TLSVersion.TLSv1_2))
    tls.expect_log("its certificate is not signed by a trusted authority")


# Renewing


def shown_name(tls, kind):
    return tls.socket(kind, tls.context()).getpeercert()["subject"][0][0][1]


def test_sighup_takes_good_files_keeps_the_old_for_bad_ones_and_closes_nothing(tls):
    tls.files.make("new", "/CN=renewed", "server")
    tls.files.make("old", "/CN=expired", "server", end=time.time() - DAY)
    tls.files.make("other", "/CN=Other", "authority", signer="other")
    tls.files.make("bob", "/CN=bob", signer="other")
    tls.files.write("trusted.pem", "authority.pem")
    tls.serve(*SERVER, "--tls-authorities", "trusted.pem", "--tls-only")
    alice = tls.context("alice", ssl.TLSVersion.TLSv1_2)
    session = tls.socket("amqp/ssl", alice).session
    assert tls.socket("amqp/ssl", alice, session=session).session_reused
    with tls.pika("alice") as before:
        tls.files.write("server.pem", "old.pem")
        tls.reload("error tls: keeping the old certificate, key and authorities: the key in server.key does not fit")
        tls.files.write("server.key", "old.key")
        tls.reload("the certificate in server.pem has expired")
        assert shown_name(tls, "amqp/ssl") == "localhost"
        for target, source in (("server.pem", "new.pem"), ("server.key", "new.key"), ("trusted.pem", "other.pem")):
            tls.files.write(target, source)
        tls.reload("reloaded the files; the certificate is valid until 2049-01-01T00:00:00Z")
        assert [shown_name(tls, kind) for kind in tls.ports] == ["renewed", "renewed"]
        tls.pika("bob").close()
        with pytest.raises(ssl.SSLError):
            tls.socket("amqp/ssl", alice, session=session)
        assert before.channel().queue_declare("still").method.queue == "still"


def test_the_health_check_answers_as_rabbitmq_about_the_certificate_in_use(tls):
    end = (time.time() // DAY + 19) * DAY + 3723
    tls.files.write("long.pem", "server.pem")
    tls.files.write("long.key", "server.key")
    tls.files.make("server", "/CN=localhost", "server", end=end)
    tls.serve(*SERVER, *AUTHORITIES, "--tls-only")

    def check(within):
        return tls.https(f"health/checks/certificate-expiration/{within}")

    for within in ("17/days", "2/weeks", "-1/days"):
        assert check(within) == (200, {"status": "ok"})
    for within in ("20/days", "3/weeks", "1/Months"):
        assert check(within) == (503, {"status": "failed", "reason": "Certificates expiring", "expired": [
            {"node": "warren1@localhost", "protocol": kind, "interface": "127.0.0.1", "port": ports[0],
             "certfile": "server.pem", "certfile_expires_on": [time.strftime("%Y-%m-%d 1:02:03", time.gmtime(end))],
             "cacertfile": "authority.pem", "cacertfile_expires_on": []} for kind, ports in tls.ports.items()]})
    assert check("50/years")[1]["expired"][0]["cacertfile_expires_on"] == ["2049-01-01 0:00:00"]
    assert check("1.5/days") == (400, {"error": "bad_request", "reason": "Invalid expiration value."})
    assert check("1/hours")[1]["reason"] == "Time unit not recognised. Supported units: days, weeks, months, years."
    tls.files.write("server.pem", "long.pem")
    tls.files.write("server.key", "long.key")
    assert check("3/weeks")[0] == 503
    tls.reload("reloaded the files")
    assert check("3/weeks")[0] == 200


# Traffic


def queue(tls, name):
    return tls.https(f"queues/%2F/{name}")[1]


def test_a_consumer_that_does_not_read_holds_deliveries_back_and_later_gets_all(tls):
    tls.serve(*SERVER, "--tls-only")
    bodies = [os.urandom(3 << 20)] + [os.urandom(200_000) for _ in range(100)]
    with tls.pika() as publishing, tls.pika() as consuming:
        received, consumer = [], consuming.channel()
        consumer.queue_declare("large")
        consumer.basic_consume("large", lambda _channel, _method, _properties, body: received.append(body), auto_ack=True)
        publisher = publishing.channel()
        publisher.confirm_delivery()
        for body in bodies:
            publisher.basic_publish("", "large", body)
        assert queue(tls, "large")["messages_ready"] > 20
        eventually(lambda: consuming.process_data_events(0.1) or len(received) == len(bodies), "all deliveries")
        assert list(map(hash, received)) == list(map(hash, bodies))


def test_a_publisher_is_not_read_while_memory_is_short_and_loses_nothing(tls):
    tls.serve(*SERVER, "--tls-only", "--memory-limit", "16")
    with tls.pika() as admin:
        channel = admin.channel()
        channel.queue_declare("full")
        frames = b"".join(each.marshal() for each in (
            pika.frame.Method(1, pika.spec.Basic.Publish(routing_key="full")),
            pika.frame.Header(1, 100_000, pika.BasicProperties()), pika.frame.Body(1, bytes(100_000))))
        publisher = tls.socket("amqp/ssl", tls.context())
        publisher.sendall(AMQP_HEADER + b"".join(pika.frame.Method(number, method).marshal() for number, method in (
            (0, pika.spec.Connection.StartOk({}, "PLAIN", "\0guest\0guest")), (0, pika.spec.Connection.TuneOk(1, 131072, 0)),
            (0, pika.spec.Connection.Open()), (1, pika.spec.Channel.Open()))))
        publisher.settimeout(0.2)
        sent = 0
        while True:
            try:
                publisher.sendall(frames)
                sent += 1
                assert sent < 600, "the broker reads on"
            except TimeoutError:
                if "publishers are blocked" in tls.broker.log():
                    break
        purged = []
        eventually(lambda: purged.append(channel.queue_purge("full").method.message_count) or sum(purged) >= sent, "all messages")


def test_a_long_answer_reaches_a_client_that_has_closed_its_half_without_close_notify(tls):
    tls.serve(*SERVER, "--tls-only")
    with tls.pika() as connection:
        channel = connection.channel()
        channel.queue_declare("long")
        channel.basic_publish("", "long", b"x" * 1_000_000)
    body = json.dumps({"count": 1, "ackmode": "ack_requeue_true", "encoding": "auto"})
    client = tls.socket("https", tls.context())
    client.sendall(f"POST /api/queues/%2F/long/get HTTP/1.1\r\nHost: localhost\r\nAuthorization: {authorization()}\r\n"
                   f"Content-Length: {len(body)}\r\n\r\n{body}".encode())
    socket.socket.shutdown(client, socket.SHUT_WR)
    assert len(json.loads(read_to_end(client).partition(b"\r\n\r\n")[2])[0]["payload"]) == 1_000_000


def test_a_crashed_node_resets_its_clients_and_comes_back_on_its_ports(tls):
    tls.serve(*SERVER, "--nodes", "3", "--faults")
    listeners = tls.https("overview")[1]["listeners"]
    assert {kind: [each["port"] for each in listeners if each["protocol"] == kind] for kind in tls.ports} == tls.ports
    with tls.pika(node=1) as connection:
        channel = connection.channel()
        channel.queue_declare("safe", durable=True, arguments={"x-queue-type": "quorum"})
        channel.confirm_delivery()
        channel.basic_publish("", "safe", b"kept")
    silent, client = tls.socket("amqp/ssl", node=1), tls.socket("amqp/ssl", tls.context(), node=1)
    client.sendall(AMQP_HEADER)
    client.recv(4096)

    def is_open(kind):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", tls.ports[kind][1])) == 0

    tls.https("warren/faults", {"node": "warren2@localhost", "fault": "crash"})
    for each in (silent, client):
        # Beneath TLS: a `close_notify` would be bytes.
        with pytest.raises(ConnectionResetError):
            os.read(each.fileno(), 1)
    eventually(lambda: not any(map(is_open, tls.ports)), "closed ports")
    tls.https("warren/faults", {"node": "warren2@localhost", "fault": "restart"})
    eventually(lambda: all(map(is_open, tls.ports)), "open ports")
    assert tls.https("overview", node=1)[1]["node"] == "warren2@localhost"
    with tls.pika(node=1) as connection:
        assert next(connection.channel().consume("safe", inactivity_timeout=60))[2] == b"kept"


@pytest.mark.parametrize("options, plain_host", [([], "127.0.0.1"), (["--plain-bind", "0.0.0.0"], "0.0.0.0")])
def test_with_a_certificate_the_plain_ports_stay_on_loopback_unless_they_are_opened(tls, options, plain_host):
    in_own_network = ["unshare", "-rn", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]
    if tls.run_in_folder(*in_own_network, "true").returncode != 0:
        pytest.skip("this needs a network namespace, and ip")
    serve = [tls.binary, "serve", "--ephemeral", *SERVER, "--bind", "0.0.0.0", "--user", "ops", "--password-file", "password", *options]
    with subprocess.Popen(tethered(in_own_network + serve), cwd=tls.files.folder, stdout=subprocess.PIPE, text=True) as server:
        ready = server.stdout.readline()
        server.terminate()
    hosts = dict(re.findall(r"(\S+)=([\d.]+):", ready))
    assert hosts == {"amqp": plain_host, "http": plain_host, "amqp/ssl": "0.0.0.0", "https": "0.0.0.0"}
