"""Plays one end of the link with other kinds of change than the real end has."""

import socket
import ssl
import struct
from pathlib import Path

from pair import PORT, Pair, run, until

WELCOME, ACKNOWLEDGEMENT, RESUME, CHANGES, OFFER = 1, 2, 16, 21, 23
RELEASED_KINDS, WRITE, UNKNOWN = 0x1FFE, 6, 63
ALL_KINDS, UNKNOWN_INTENTS = 2**64 - 1, 2**63 - 1


def send(link: ssl.SSLSocket, kind: int, body: bytes = b"") -> None:
    link.sendall(struct.pack("<iB", len(body) + 1, kind) + body)


def receive(link: ssl.SSLSocket) -> tuple[int, bytes] | None:
    """Returns None at the end of the link. Each message is small enough for one record of TLS."""
    try:
        header = link.recv(5)
    except (ssl.SSLError, ConnectionError):
        return None
    if not header:
        return None
    length, kind = struct.unpack("<iB", header)
    return kind, link.recv(length - 1) if length > 1 else b""


def create_context(pair: Pair, protocol: int) -> ssl.SSLContext:
    (pair.base / "key").write_text(pair.open()["Key"])
    context = ssl.SSLContext(protocol)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.load_cert_chain(pair.base / "key")
    context.set_alpn_protocols(["pryvd-mirror/1"])
    return context


def test_a_sender_streams_only_to_a_receiver_with_all_its_kinds(base: Path, _: int) -> None:
    with Pair(base) as pair, socket.create_server(("127.0.0.1", PORT + 1)) as server:
        pair.sync()
        position = pair.open()["Status"]["Position"]
        welcome, context = struct.pack("<qq", pair.record["Stream"], position), create_context(pair, ssl.PROTOCOL_TLS_SERVER)
        place = welcome + struct.pack("<q", UNKNOWN_INTENTS)
        server.settimeout(60)
        pair.connect(Port=PORT + 1)
        with context.wrap_socket(server.accept()[0], server_side=True) as link:
            send(link, WELCOME, welcome + struct.pack("<Q", ALL_KINDS) + place)
            assert [receive(link)[0] for _ in range(2)] == [OFFER, RESUME]
        with context.wrap_socket(server.accept()[0], server_side=True) as link:
            send(link, WELCOME, welcome + struct.pack("<Q", RELEASED_KINDS & ~(1 << WRITE)) + place)
            until("the idle sender leaves sync", lambda: not pair.record["InSync"], seconds=20)
            assert "too old" in pair.configure()["Error"]
            (pair.home / "file").write_text("new")
            assert [kind for kind, _body in iter(lambda: receive(link), None)] == [OFFER]


def test_a_receiver_acknowledges_no_change_of_an_unknown_kind(base: Path, _: int) -> None:
    with Pair(base) as pair:
        (pair.home / "file").write_text("kept")
        pair.sync()
        point, _tree = pair.add_point()
        pair.unmount()
        fingerprint = run("openssl", "x509", "-noout", "-fingerprint", "-sha256", input=pair.open()["Key"])
        name = "m" + fingerprint.split("=")[1].replace(":", "").lower()[:32]
        context = create_context(pair, ssl.PROTOCOL_TLS_CLIENT)
        with context.wrap_socket(socket.create_connection(("127.0.0.1", PORT), 60), server_hostname=name) as link:
            stream, position, kinds = struct.unpack_from("<qqQ", receive(link)[1])
            assert kinds & RELEASED_KINDS == RELEASED_KINDS
            send(link, OFFER, struct.pack("<Q", kinds | 1 << UNKNOWN))
            until("the standby names the cause", lambda: "too old" in (pair.open()["Status"]["Error"] or ""), seconds=20)
        with context.wrap_socket(socket.create_connection(("127.0.0.1", PORT), 60), server_hostname=name) as link:
            send(link, RESUME)
            until("the stream is resumed", lambda: receive(link)[0] == ACKNOWLEDGEMENT)
            change = struct.pack("<BiiqqqIi", UNKNOWN, *[0] * 7)
            send(link, CHANGES, struct.pack("<q?i", position, True, len(change)) + change)
            assert ACKNOWLEDGEMENT not in dict(iter(lambda: receive(link), None))
        assert pair.open()["Points"] == [point] and pair.promote()["Stream"] == stream
