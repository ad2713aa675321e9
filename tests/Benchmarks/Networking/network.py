"""Loads the tables that NetworkBench wrote into two network namespaces, and measures them. Requires root.

network.py FOLDER CLIENT SERVER SERVICE PORT, where the three addresses are those of the private network.
"""
import os, resource, socket, socketserver, statistics, subprocess, sys, time

PUBLIC = {"client": "192.0.2.1", "server": "192.0.2.2"}
DIRECT_PORT = 5000
SECONDS = 3


def run(command, side=None):
    prefix = ["nsenter", f"--net=/run/netns/{side}"] if side else []
    return subprocess.run([*prefix, "sh", "-ec", command], check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


def timed(command, side):
    """Returns the elapsed and the CPU time of a command, in milliseconds."""
    def cpu():
        usage = resource.getrusage(resource.RUSAGE_CHILDREN)
        return usage.ru_utime + usage.ru_stime

    start, used = time.perf_counter(), cpu()
    run(command, side)
    return (time.perf_counter() - start) * 1000, (cpu() - used) * 1000


def serve(port):
    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            buffer = bytearray(1 << 20)
            while self.request.recv_into(buffer):
                if buffer[0] == ord("?"):
                    self.request.send(b"!")

    socketserver.ThreadingTCPServer((PUBLIC["server"], int(port)), Handler).serve_forever()


def measure(name, host, port):
    def connect():
        return socket.create_connection((host, int(port)), timeout=10)

    def ask(connection):
        connection.send(b"?")
        connection.recv(1)

    def ask_anew():
        with connect() as connection:
            ask(connection)

    def median_us(action, count):
        times = []
        for _ in range(count):
            start = time.perf_counter()
            action()
            times.append(time.perf_counter() - start)
        return statistics.median(times) * 1e6

    with connect() as connection:
        round_trip, first_request = median_us(lambda: ask(connection), 3000), median_us(ask_anew, 500)
        block, sent, start = bytes(1 << 20), 0, time.perf_counter()
        while time.perf_counter() - start < SECONDS:
            connection.sendall(block)
            sent += len(block)
        rate = sent * 8 / (time.perf_counter() - start) / 1e6
    print(f"{name}: {rate:.0f} Mbit/s, round trip {round_trip:.0f} us, new connection with a request {first_request:.0f} us")


def main(folder, client, server, service, port):
    assert os.getpid() == 1 and not run("ip route"), "this script must run in namespaces of its own"
    os.chdir(folder)
    private = {"client": client, "server": server}
    run("mount -t tmpfs none /run; ip netns add client; ip netns add server")
    run("umask 077; wg genkey >client.key; wg genkey >server.key")
    run("ip link add eth0 netns client type veth peer name eth0 netns server")
    for side, peer in ("client", "server"), ("server", "client"):
        run(f"ip link set lo up; ip address add {PUBLIC[side]}/24 dev eth0; ip link set eth0 up", side)
        run("mkdir -p /run/wireguard; ip link add pryvd0 type wireguard 2>/dev/null || wireguard-go pryvd0 >/dev/null 2>&1", side)
        run(f"wg set pryvd0 private-key {side}.key listen-port 7411 peer $(wg pubkey <{peer}.key) "
            f"endpoint {PUBLIC[peer]}:7411 allowed-ips {private[peer]}", side)
        run(f"ip address add {private[side]}/16 dev pryvd0; ip link set pryvd0 mtu 1380 up", side)
        in_kernel = not os.listdir("/run/wireguard")
        # Both ends of wireguard-go have the same interface name, so each needs a folder of its own for its socket.
        run("mount -t tmpfs none /run/wireguard")

    def python(side, *arguments):
        return subprocess.Popen(["nsenter", f"--net=/run/netns/{side}", sys.executable, __file__, *map(str, arguments)])

    for number in DIRECT_PORT, port:
        python("server", "serve", number)
        run(f"for i in $(seq 100); do ss -ltn | grep -q ':{number} ' && break; sleep 0.1; done", "server")
    python("client", "measure", "direct, without the table", PUBLIC["server"], DIRECT_PORT).wait()
    run("nft -f server.nft", "server")
    print("loading the whole table with nft: %.0f ms, %.0f ms of CPU" % timed("nft -f client.nft", "client"))
    changes = [timed(f"nft -f {name}.nft", "client") for name in ("change", "undo") * 10]
    print("one change with nft: %.1f ms, %.1f ms of CPU" % tuple(map(statistics.median, zip(*changes))))
    checks = [timed("nft --check 'add element inet pryvd restricted { 0.0.0.0 }'", "client") for _ in range(5)]
    print("checking that the table exists: %.1f ms, %.1f ms of CPU" % tuple(map(statistics.median, zip(*checks))), flush=True)
    python("client", "measure", "direct, with the table", PUBLIC["server"], DIRECT_PORT).wait()
    python("client", "measure", f"private network ({'kernel' if in_kernel else 'wireguard-go'})", service, 80).wait()


if sys.argv[1] in ("serve", "measure"):
    {"serve": serve, "measure": measure}[sys.argv[1]](*sys.argv[2:])
else:
    main(*sys.argv[1:])
