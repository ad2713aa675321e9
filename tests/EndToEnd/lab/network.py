"""Tools for the tests of the private network.

network.py scan HOST              prints the TCP ports of the host that accept a connection
network.py capture WORD           counts the frames on host0 that contain the word, until its input is closed
network.py client FILE KIND HOST  asks PostgreSQL or Redis 50 times a second, and logs each result in the file
network.py mirror PORT            answers each TCP or UDP client with its address, padded to the size of its request
network.py visit HOST PORT KIND   sends a large request over tcp or udp, and prints the address in the complete answer
network.py inject HOST            sends a frame to the VXLAN port of a node, with the highest TTL
"""
import contextlib, errno, resource, select, socket, sys, threading, time

WORD = "confidential-diary"


def scan(host):
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    found = []
    for first in range(1, 65536, 900):
        sockets, poller = {}, select.poll()
        for port in range(first, min(first + 900, 65536)):
            probe = socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET)
            probe.setblocking(False)
            if probe.connect_ex((host, port)) in (0, errno.EINPROGRESS):
                sockets[probe.fileno()] = probe, port
                poller.register(probe, select.POLLOUT)
            else:
                probe.close()
        while sockets and (ready := poller.poll(500)):
            for descriptor, _ in ready:
                poller.unregister(descriptor)
                probe, port = sockets.pop(descriptor)
                if probe.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) == 0:
                    found.append(port)
                probe.close()
        for probe, _ in sockets.values():
            probe.close()
    print(*sorted(found))


def capture(word):
    # A socket that is created with a protocol receives from all interfaces until it is bound, including the decrypted tunnel.
    every_protocol = 3
    tap = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0)
    tap.bind(("host0", every_protocol))
    print("ready", flush=True)
    matches = 0
    while tap in select.select([tap, sys.stdin], [], [])[0]:
        matches += word.encode() in tap.recv(65536)
    print(matches)


def postgres(host):
    """Returns functions that ask through a pool, ask through a new connection, and wait for a reply that never comes."""
    import psycopg2, psycopg2.pool
    settings = dict(host=host, user="postgres", password="hush", dbname="postgres", sslmode="disable")
    pool = psycopg2.pool.ThreadedConnectionPool(0, 4, **settings)
    pool.minconn = 4

    def ask(connection, text="select %s"):
        connection.autocommit = True
        connection.cursor().execute(text, [WORD])

    def pooled():
        connection = pool.getconn()
        try:
            ask(connection)
        finally:
            pool.putconn(connection, close=bool(connection.closed))

    def once(text="select %s", connected=lambda: None):
        connection = psycopg2.connect(**settings)
        connected()
        try:
            ask(connection, text)
        finally:
            connection.close()

    return pooled, once, lambda connected: once("select %s, pg_sleep(3600)", connected)


def redis(host):
    import redis as library
    # A server without a password accepts any password for the user "default".
    settings = dict(host=host, username="default", password="hush")
    pool = library.Redis(**settings)

    def once():
        with library.Redis(**settings, single_connection_client=True) as connection:
            connection.set("key", WORD)

    def wait(connected):
        with library.Redis(**settings, single_connection_client=True) as connection:
            connection.ping()
            connected()
            connection.blpop("nothing")

    return lambda: pool.set("key", WORD), once, wait


def client(path, kind, host):
    pooled, once, wait = {"postgres": postgres, "redis": redis}[kind](host)
    log = open(path, "a", buffering=1)

    def note(role, result):
        log.write(f"{int(time.time() * 1000)} {role} {result}\n")

    def repeat(role, request, pause):
        while True:
            try:
                request()
                note(role, "ok")
            except Exception as error:
                note(role, "error " + " ".join(str(error).split()))
            time.sleep(pause)

    note("client", "started")
    for role, request, pause in [("pooled", pooled, 0.05)] * 2 + [("new", once, 0.1)]:
        threading.Thread(target=repeat, args=(role, request, pause)).start()
    repeat("waiting", lambda: wait(lambda: note("waiting", "ok")), 0.1)


def mirror(port: str) -> None:
    def answer_datagrams() -> None:
        while True:
            request, peer = datagrams.recvfrom(65536)
            datagrams.sendto(peer[0].encode().ljust(len(request)), peer)

    datagrams = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    datagrams.bind(("", int(port)))
    threading.Thread(target=answer_datagrams, daemon=True).start()
    server = socket.create_server(("", int(port)))
    while True:
        link, peer = server.accept()
        with link, contextlib.suppress(OSError):
            link.settimeout(5)
            link.sendall(peer[0].encode().ljust(len(link.makefile("rb").read())))


def visit(host: str, port: str, kind: str) -> None:
    size = 2 << 20 if kind == "tcp" else 1450
    link = socket.socket(socket.AF_INET, socket.SOCK_STREAM if kind == "tcp" else socket.SOCK_DGRAM)
    link.settimeout(5)
    link.connect((host, int(port)))
    link.sendall(bytes(size))
    if kind == "tcp":
        link.shutdown(socket.SHUT_WR)
    answer = link.makefile("rb").read() if kind == "tcp" else link.recv(size)
    print(answer.decode().strip() if len(answer) == size else f"only {len(answer)} bytes")


def inject(host: str) -> None:
    vxlan = 7415
    frame = b"\xff" * 6 + bytes.fromhex("020000000001 0800") + bytes(46)
    link = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    link.setsockopt(socket.IPPROTO_IP, socket.IP_TTL, 255)
    with contextlib.suppress(PermissionError):
        link.sendto(bytes.fromhex("08000000") + (vxlan << 8).to_bytes(4, "big") + frame, (host, vxlan))


{"scan": scan, "capture": capture, "client": client, "mirror": mirror, "visit": visit, "inject": inject}[sys.argv[1]](*sys.argv[2:])
