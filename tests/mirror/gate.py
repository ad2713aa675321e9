"""One test for each rule of the gate that needs no daemon. confirmations.py tests it with real containers."""

import contextlib
import mmap
import os
import select
import signal
import socket
import struct
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from model import cut_standby
from networks import NODE, NODE6, Network, order_gate
from pair import Pair, run, until
from programs import Missing
from rules import FLUSHES

WRITES = FLUSHES | {"write": "os.write(file, b'new')", "rename": "os.rename(path, path + '.new')"}
PORT = 9000
# The job's socket takes this much, and that of its peer does not.
JOB_BYTES = 2 << 20
# Each way of telling starts after the write, on a connection that exists before it.
WAYS = {
    "data": "stream.sendall(b'done')",
    "end": "stream.close()",
    "reset": "stream.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack('ii', 1, 0)); stream.close()",
    "datagram": f"socket.socket(type=socket.SOCK_DGRAM).sendto(b'done', ('{NODE}', {PORT}))",
    "connection": f"new = socket.socket(); new.setblocking(False); new.connect_ex(('{NODE}', {PORT}))",
}


class Teller:
    """A program that runs each line of its input, and the outsider to whom it talks."""

    def __init__(self, network: Network, path: Path) -> None:
        self.listener, self.datagrams = socket.create_server((NODE, PORT)), socket.socket(type=socket.SOCK_DGRAM)
        self.datagrams.bind((NODE, PORT))
        loop = "import mmap, os, socket, struct, sys\nfor line in sys.stdin: exec(line); print()"
        self.program = network.start(sys.executable, "-Suc", loop, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        path.write_bytes(b"old")
        self.do(f"path = '{path}'; file = os.open(path, os.O_RDWR); stream = socket.create_connection(('{NODE}', {PORT}))")
        self.stream = self.listener.accept()[0]

    def __enter__(self) -> "Teller":
        return self

    def __exit__(self, *_: object) -> None:
        for end in (self.listener, self.datagrams, self.stream):
            end.close()

    def begin(self, line: str) -> None:
        self.program.stdin.write(line.encode() + b"\n")

    def has_returned(self, seconds: float = 0) -> bool:
        return bool(select.select([self.program.stdout], [], [], seconds)[0]) and self.program.stdout.readline() == b"\n"

    def do(self, line: str) -> None:
        self.begin(line)
        assert self.has_returned(30), f"'{line}' has not returned"

    def has_told(self, seconds: float = 0) -> bool:
        return bool(select.select([self.listener, self.datagrams, self.stream], [], [], seconds)[0])


@contextlib.contextmanager
def gated(base: Path) -> Iterator[tuple[Pair, Network]]:
    with Pair(base) as pair, Network(1) as network:
        order_gate(pair, network)
        pair.sync()
        assert pair.record["IsGated"]
        yield pair, network


@contextlib.contextmanager
def stalled(pair: Pair) -> Iterator[None]:
    """The standby hangs, and no leader lets the sender continue alone."""
    pair.sync()
    pair.has_leader = False
    pair.receiver.process.send_signal(signal.SIGSTOP)
    os.waitid(os.P_PID, pair.receiver.process.pid, os.WSTOPPED)
    yield
    pair.receiver.process.send_signal(signal.SIGCONT)
    pair.has_leader = True


def await_request_to_continue_alone(pair: Pair) -> None:
    until("the sender asks to continue alone", lambda: (request := pair.configure()["Request"]) and not request["InSync"] and not request["IsIntact"], 30)


def test_calls_return_at_once_and_packets_wait_in_their_place(base: Path, seed: int) -> None:
    with gated(base) as (pair, network):
        for number, (kind, write) in enumerate(WRITES.items()):
            way = list(WAYS)[(seed + number) % len(WAYS)]
            with Teller(network, pair.home / kind) as teller:
                with stalled(pair):
                    teller.do(f"{write}; {WAYS[way]}")
                    await_request_to_continue_alone(pair)
                    assert not teller.has_told(), f"{way} has told of {kind}, which the standby lacks"
                assert teller.has_told(30), way
        assert pair.configure()["Waits"]["Packets"]["Seconds"] > len(WRITES)


def open_port(family: socket.AddressFamily, kind: socket.SocketKind = socket.SOCK_DGRAM, protocol: int = 0) -> socket.socket:
    """Its buffer takes all packets that the gate releases at once."""
    force_receive_buffer = 33
    port = socket.socket(family, kind, protocol)
    port.setsockopt(socket.SOL_SOCKET, force_receive_buffer, 64 << 20)
    port.settimeout(30)
    port.bind(("", PORT + 1))
    return port


def test_held_packets_fill_no_socket_and_arrive_in_order(base: Path, _: int) -> None:
    """Each case sends several times as much as a socket's buffer takes. The last one needs fragments."""
    cases = [(socket.AF_INET, NODE, 1400), (socket.AF_INET6, NODE6, 1400), (socket.AF_INET6, NODE6, 4000)]
    with gated(base) as (pair, network), Teller(network, pair.home / "file") as teller:
        for family, address, size in cases:
            with open_port(family) as port:
                teller.do(f"port = socket.socket({family.value}, socket.SOCK_DGRAM); port.connect(('{address}', {PORT + 1})); port.send(b'first')")
                assert port.recv(9) == b"first"
                with stalled(pair):
                    teller.do(f"{WRITES['write']}; [port.send(number.to_bytes({size}, 'big')) for number in range(500)]")
                    assert not select.select([port], [], [], 0.2)[0], "a copy has told of a write that the standby lacks"
                assert [port.recv(size) for _ in range(500)] == [number.to_bytes(size, "big") for number in range(500)]


def test_a_broadcast_arrives_once_and_a_large_packet_may_still_be_fragmented(base: Path, _: int) -> None:
    discover_mtu, may_fragment, must_not_fragment = 10, 0, 2
    with gated(base) as (pair, network), Teller(network, pair.home / "file") as teller, open_port(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_UDP) as port:
        teller.do("port = socket.socket(type=socket.SOCK_DGRAM); port.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)")
        with stalled(pair):
            teller.do(f"{WRITES['write']}; port.sendto(b'all', ('10.99.0.255', {PORT}))")
            for choice in (may_fragment, must_not_fragment):
                teller.do(f"port.setsockopt(socket.IPPROTO_IP, {discover_mtu}, {choice}); port.sendto(bytes(1400), ('{NODE}', {PORT}))")
            assert not select.select([port], [], [], 0.2)[0]
        packets = [port.recv(2000) for _ in range(3)]
        assert [packet[28:] for packet in packets] == [b"all", bytes(1400), bytes(1400)] and [packet[6] for packet in packets[1:]] == [0, 0x40]


def test_a_flood_beyond_the_bound_of_held_packets_waits_in_its_socket(base: Path, _: int) -> None:
    with gated(base) as (pair, network), Teller(network, pair.home / "file") as teller, open_port(socket.AF_INET) as port:
        with stalled(pair):
            teller.do(f"{WRITES['write']}; port = socket.socket(type=socket.SOCK_DGRAM)")
            teller.begin(f"[port.sendto(bytes(1200), ('{NODE}', {PORT + 1})) for _ in range(4000)]")
            await_request_to_continue_alone(pair)
            assert not teller.has_returned() and not select.select([port], [], [], 0)[0]
        assert teller.has_returned(30) and all(port.recv(1200) for _ in range(4000))


def test_send_buffers_may_grow_for_held_data_unless_the_container_limits_them(base: Path, _: int) -> None:
    sizes = Path("/proc/sys/net/ipv4/tcp_wmem")
    with Pair(base) as pair, Network(1) as ordinary, Network(2) as limited:
        run(*limited.inside, "sh", "-c", f"echo 4096 16384 65536 >{sizes}")
        order_gate(pair, ordinary, limited)
        limits = [int(run(*network.inside, "cat", sizes).split()[-1]) for network in (ordinary, limited)]
        assert limits == [2 * int(sizes.read_text().split()[-1]), 65536], limits


def test_packets_wait_also_without_the_rules_that_copy_them(base: Path, _: int) -> None:
    with gated(base) as (pair, network), Teller(network, pair.home / "file") as teller:
        run(*network.inside, "nft", "delete table ip pryvd_gate")
        with stalled(pair):
            teller.do(f"{WRITES['write']}; {WAYS['datagram']}")
            await_request_to_continue_alone(pair)
            assert not teller.has_told()
        assert teller.has_told(30)


@contextlib.contextmanager
def exited_job(base: Path, last_words: str) -> Iterator[tuple[Pair, dict[str, object], subprocess.Popen[bytes], socket.socket]]:
    """A job with a pid namespace of its own has written, sent and ended, while the standby hangs. Its peer has read nothing."""
    force_send_buffer = 32
    script = f"""import socket
stream = socket.create_connection(('{NODE}', {PORT})); stream.setsockopt(socket.SOL_SOCKET, {force_send_buffer}, 4 << 20)
input(); open('{{}}', 'w').close(); stream.sendall(bytes({JOB_BYTES})); {last_words}"""
    with Pair(base) as pair, Network(1) as network, socket.create_server((NODE, PORT)) as listener:
        container = ["unshare", "--pid", "--fork", "--kill-child", "setpriv", "--bounding-set=-sys_ptrace"]
        engine = network.start(*container, sys.executable, "-Sc", script.format(pair.home / "file"), stdin=subprocess.PIPE, bufsize=0)
        with listener.accept()[0] as stream:
            stream.settimeout(30)
            pid = int(Path(f"/proc/{engine.pid}/task/{engine.pid}/children").read_text())
            job: dict[str, object] = {"Pid": pid, "IsCovered": True, "IsJob": True}
            order_job(pair, job)
            with stalled(pair):
                engine.stdin.write(b"\n")
                until("the job has ended", lambda: not Path(f"/proc/{pid}/ns/net").exists())
                yield pair, job, engine, stream


def order_job(pair: Pair, job: dict[str, object]) -> None:
    assert not pair.sender.call(Gate={"IsWanted": True, "IsStarting": False, "Containers": [job]}).get("GateError")


def test_the_exit_of_a_job_waits_until_its_data_has_arrived(base: Path, _: int) -> None:
    with exited_job(base, "raise SystemExit(3)") as (pair, job, engine, stream):
        order_job(pair, job)
        await_request_to_continue_alone(pair)
        assert engine.poll() is None and not select.select([stream], [], [], 0)[0]
        pair.receiver.process.send_signal(signal.SIGCONT)
        assert len(stream.makefile("rb").read()) == JOB_BYTES and engine.wait(30) == 3


def test_the_exit_of_a_job_waits_for_no_peer_that_takes_nothing(base: Path, _: int) -> None:
    with exited_job(base, "") as (pair, _job, engine, _stream):
        pair.receiver.process.send_signal(signal.SIGCONT)
        assert engine.wait(30) == 0 and "its peers have not taken" in pair.sender.log.read_text()


def test_a_signal_a_stop_and_the_senders_death_let_a_job_exit(base: Path, _: int) -> None:
    with exited_job(base, "import ctypes; ctypes.string_at(0)") as (_pair, _job, engine, _stream):
        assert engine.wait(30) != 0
    with exited_job(base, "") as (pair, job, engine, _stream):
        await_request_to_continue_alone(pair)
        assert engine.poll() is None
        order_job(pair, job | {"IsStopping": True})
        assert engine.wait(30) == 0
    with exited_job(base, "") as (pair, _job, engine, _stream):
        await_request_to_continue_alone(pair)
        assert engine.poll() is None
        pair.sender.kill()
        assert engine.wait(30) == 0


def test_what_was_told_survives_the_standbys_power_cut_if_it_was_flushed(base: Path, _: int) -> None:
    with gated(base) as (pair, network), Teller(network, pair.home / "file") as teller:
        pair.sync()
        pair.has_leader = False
        teller.do(f"{WRITES['fsync']}; {WAYS['data']}")
        assert teller.has_told(30)
        cut_standby(pair)
        assert pair.promote()["IsComplete"] and (pair.tree / "file").read_bytes() == b"new"


def test_only_siblings_behind_the_gate_and_the_kernels_acknowledgements_pass(base: Path, _: int) -> None:
    with gated(base) as (pair, network), Network(2) as sibling, Network(3) as stranger, Teller(network, pair.home / "file") as teller:
        order_gate(pair, network, sibling)
        receive = f"import socket; port = socket.socket(type=socket.SOCK_DGRAM); port.bind(('', {PORT})); print(); port.recv(9)"
        readers = [other.start(sys.executable, "-Suc", receive, stdout=subprocess.PIPE) for other in (sibling, stranger)]
        assert all(reader.stdout.readline() for reader in readers)
        teller.do(f"server = socket.create_server(('', {PORT})); stream.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 16)")
        with stalled(pair):
            teller.do(WRITES["write"] + "".join(f"; {WAYS['datagram'].replace(NODE, other.address)}" for other in (sibling, stranger)))
            assert readers[0].wait(30) == 0
            socket.create_connection((network.address, PORT), timeout=30).close()
            teller.begin("assert len(stream.makefile('rb').read(1 << 20)) == 1 << 20")
            teller.stream.sendall(bytes(1 << 20))
            assert teller.has_returned(30) and readers[1].poll() is None
        assert readers[1].wait(30) == 0


def test_calls_wait_for_outsiders_and_while_a_container_starts(base: Path, _: int) -> None:
    with gated(base) as (pair, network), Network(2) as other:
        with Teller(other, pair.home / "outside") as outsider:
            with stalled(pair):
                outsider.begin(WRITES["fsync"])
                await_request_to_continue_alone(pair)
                assert not outsider.has_returned()
            assert outsider.has_returned(30)
        # The cluster's record still says that the project is gated, so every write waits also when the gate is about to end.
        for order in ({"is_starting": True}, {"is_wanted": False}):
            with Teller(network, pair.home / "inside") as teller:
                with stalled(pair):
                    order_gate(pair, network, **order)
                    teller.begin(WRITES["write"])
                    await_request_to_continue_alone(pair)
                    assert not teller.has_returned(), order
                assert teller.has_returned(30)
        until("the record says that the project has no gate", lambda: pair.record["InSync"] and not pair.record["IsGated"])


def test_packets_wait_for_a_flush_that_waits_while_a_container_starts(base: Path, _: int) -> None:
    """Redis confirms writes without making them for as long as its background flush runs."""
    with gated(base) as (pair, network), Teller(network, pair.home / "file") as teller:
        order_gate(pair, network, is_starting=True)
        pair.sync()
        pair.has_leader = False
        teller.do(f"import threading; {WRITES['write']}")
        pair.receiver.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, pair.receiver.process.pid, os.WSTOPPED)
        teller.do("threading.Thread(target=os.fsync, args=[file]).start()")
        await_request_to_continue_alone(pair)
        teller.do(WAYS["data"])
        assert not teller.has_told(1)
        pair.receiver.process.send_signal(signal.SIGCONT)
        assert teller.has_told(30)


def test_the_daemon_passes_the_gate_like_a_packet(base: Path, _: int) -> None:
    with gated(base) as (pair, network), Teller(network, pair.home / "file") as teller:
        with stalled(pair):
            pair.sender.call(PassesGate=True)
            teller.do(WRITES["write"])
            (passing := threading.Thread(target=lambda: pair.sender.call(PassesGate=True))).start()
            await_request_to_continue_alone(pair)
            assert passing.is_alive()
        passing.join(30)
        assert not passing.is_alive()


def test_the_gate_outlasts_a_firewall_reload_and_its_sender_and_a_new_one_starts_closed(base: Path, _: int) -> None:
    with gated(base) as (pair, network), Teller(network, pair.home / "file") as teller:
        with stalled(pair):
            teller.do(f"{WRITES['fsync']}; {WAYS['data']}")
            run("nft", "flush", "ruleset")
            pair.sender.kill()
            teller.do(WAYS["datagram"])
            pair.sender.start()
            order_gate(pair, network)
            teller.do(WAYS["datagram"])
            await_request_to_continue_alone(pair)
            assert not teller.has_told(), "the project has told of a write that the standby lacks"
        assert teller.has_told(30)
        pair.assert_mirrored()


def test_a_standby_that_vanishes_with_unflushed_receipts_leaves_sync(base: Path, _: int) -> None:
    with gated(base) as (pair, network), Teller(network, pair.home / "file") as teller:
        # The regular flush may come first, which leaves nothing to lose.
        def lose_receipt() -> bool:
            pair.sync()
            teller.do(f"{WRITES['write']}; {WAYS['data']}")
            teller.stream.recv(9)
            pair.receiver.process.send_signal(signal.SIGSTOP)
            pair.receiver.kill()
            deadline = time.monotonic() + 10
            until("the record changes", lambda: not (pair.record["InSync"] or pair.record["IsIntact"]) or time.monotonic() > deadline)
            has_left = not pair.record["InSync"] and not pair.record["IsIntact"]
            pair.receiver.start()
            return has_left

        until("the standby counts as incomplete", lose_receipt, 60)


@contextlib.contextmanager
def leased(pair: Pair, network: Network, seconds: float) -> Iterator[Callable[[float], None]]:
    def set_lease(seconds: float) -> None:
        lease[:8] = struct.pack("q", int(1000 * (time.clock_gettime(time.CLOCK_BOOTTIME) + seconds)))

    with open(os.memfd_create("lease"), "wb", 0) as file:
        file.write(struct.pack("3q", 0, network.holder.pid, 0))
        lease, network.lease = mmap.mmap(file.fileno(), 0), f"/proc/{os.getpid()}/fd/{file.fileno()}"
        set_lease(seconds)
        order_gate(pair, network)
        assert struct.unpack("3q", lease)[2], "the guard would kill the container"
        yield set_lease


def test_nothing_leaves_between_the_end_of_a_lease_and_its_renewal(base: Path, _: int) -> None:
    with gated(base) as (pair, network), Teller(network, pair.home / "file") as teller, leased(pair, network, 0) as set_lease:
        teller.do(WAYS["data"])
        (passing := threading.Thread(target=lambda: pair.sender.call(PassesGate=True))).start()
        assert not teller.has_told(1) and passing.is_alive()
        now_ms = int(1000 * time.clock_gettime(time.CLOCK_BOOTTIME))
        assert pair.configure()["Waits"]["LongHoldBootMs"] >= now_ms, "a health check that fails now would count"
        set_lease(600)
        passing.join(30)
        assert teller.has_told(30) and not passing.is_alive()


def test_no_connection_is_accepted_after_the_end_of_a_lease(base: Path, _: int) -> None:
    def connects() -> bool:
        with contextlib.suppress(TimeoutError), socket.create_connection((network.address, PORT), 1):
            return True
        return False

    with gated(base) as (pair, network), Teller(network, pair.home / "file") as teller, leased(pair, network, 600) as set_lease:
        teller.do(f"listener = socket.create_server(('', {PORT}), backlog=4096)")
        assert connects()
        set_lease(0)
        until("it accepts no connection", lambda: not connects(), 10)
        set_lease(600)
        until("it accepts connections again", connects)


def test_the_nodes_own_network_gets_no_rules(base: Path, _: int) -> None:
    with Pair(base) as pair:
        status = pair.sender.call(Gate={"IsWanted": True, "IsStarting": False, "Containers": [{"Pid": os.getpid(), "IsCovered": True}]})
        pair.sync()
        assert "network of the node" in status["GateError"] and not pair.record["IsGated"] and "pryvd_gate" not in run("nft", "list", "tables")


def test_a_standby_that_may_be_ahead_of_a_crashed_home_is_pinned(base: Path, _: int) -> None:
    with Pair(base) as pair:
        (pair.home / "told").touch()
        pair.sync()
        pair.sender.kill()
        pair.remove_mount()
        (pair.home / "told").unlink()
        pair.sender.start()
        pair.connect(MayBeAhead=True)
        until("the standby is in sync", pair.is_in_sync)
        assert "told" in pair.read_point(pair.open()["Diverged"]["Point"])


def test_syncfs_waits_for_the_standby(base: Path, _: int) -> None:
    with Pair(base) as pair, Network(1) as network, Teller(network, pair.home / "file") as teller:
        if run("findmnt", "-no", "FSTYPE", pair.home).strip() != "fuseblk.pryvd":
            assert tuple(map(int, os.uname().release.split(".")[:2])) < (6, 18), pair.sender.log.read_text()
            raise Missing("FUSE passes syncfs on from Linux 6.18 on")
        with stalled(pair):
            teller.begin(f"{WRITES['write']}; import ctypes; assert not ctypes.CDLL(None).syncfs(file)")
            await_request_to_continue_alone(pair)
            assert not teller.has_returned()
        assert teller.has_returned(30)


def test_both_disks_flush_every_write_by_themselves(base: Path, _: int) -> None:
    def disk_has_it() -> bool:
        """The kernel would need half a minute."""
        return all(mark in disk.image.read_bytes() for disk in (pair.home_disk, pair.standby_disk))

    with Pair(base, size="100M") as pair:
        pair.sync()
        with open(pair.home / "file", "wb", 0) as file:
            file.write(mark := os.urandom(64))
            until("both disks have the write", disk_has_it, 10)
