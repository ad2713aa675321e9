"""Where the machines of test_maintenance.py find updates: a package repository on each disk, and a registry on each loopback address."""

import concurrent.futures
import gzip
import hashlib
import io
import json
import subprocess
import tarfile
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import lab
from story.customer import enter_network

HOST = "127.0.0.1:5000"
MEDIA = "application/vnd.oci.image"

# Installs version 1 of each package in $PACKAGES, and offers version 2 in the suite that ends in $SUFFIX.
OFFER = r"""
. /etc/os-release
suite=$VERSION_CODENAME$SUFFIX
mkdir -p "/srv/updates/pool/$suite" "/srv/updates/dists/$suite/main/binary-all"
cd /srv/updates
index=dists/$suite/main/binary-all/Packages
for name in $PACKAGES; do
  for version in 1 2; do
    tree=$(mktemp -d)
    mkdir "$tree/DEBIAN" "$tree/etc"
    chmod 755 "$tree" "$tree/DEBIAN"
    printf 'Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: Test <test@pryvd.invalid>\nDescription: test\n' "$name" $version >"$tree/DEBIAN/control"
    echo "/etc/$name.conf" >"$tree/DEBIAN/conffiles"
    echo "version $version" >"$tree/etc/$name.conf"
    file=pool/$suite/${name}_$version.deb
    dpkg-deb --build "$tree" "$file"
  done
  dpkg -i "pool/$suite/${name}_1.deb"
  { dpkg-deb -f "$file"; printf 'Filename: %s\nSize: %s\nSHA256: %s\n\n' "$file" "$(stat -c %s "$file")" "$(sha256sum <"$file" | cut -d' ' -f1)"; } >>"$index"
done
printf 'Codename: %s\nDate: Sat, 01 Jan 2022 00:00:00 UTC\nArchitectures: all\nComponents: main\nSHA256:\n %s %s main/binary-all/Packages\n' \
  "$suite" "$(sha256sum <"$index" | cut -d' ' -f1)" "$(stat -c %s "$index")" >"dists/$suite/Release"
echo "deb [trusted=yes arch=all] file:/srv/updates $suite main" >"/etc/apt/sources.list.d/$suite.list"
"""


def offer_updates(machine: lab.Machine, suffix: str, *packages: str) -> None:
    machine.sh(OFFER, env={"SUFFIX": suffix, "PACKAGES": " ".join(packages)})


class Registry:
    """Serves images that consist of the story's Python image and a few files. It also receives the cluster's notifications."""

    def __init__(self) -> None:
        self.contents: dict[str, bytes] = {"": b"{}"}
        self.downloads = 0
        self.notifications: list[str] = []
        self._servers: dict[int, ThreadingHTTPServer] = {}
        self._base = self._add_layer((lab.OUT / "images/python.tar").read_bytes())

    def publish(self, tag: str, files: dict[str, str], command: list[str]) -> None:
        content = io.BytesIO()
        with tarfile.open(fileobj=content, mode="w") as archive:
            for path, text in files.items():
                entry = tarfile.TarInfo(path)
                entry.size = len(text.encode())
                archive.addfile(entry, io.BytesIO(text.encode()))
        layers = [self._base, self._add_layer(content.getvalue())]
        config = {
            "architecture": subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip(),
            "os": "linux",
            "rootfs": {"type": "layers", "diff_ids": [digest for digest, _ in layers]},
            "config": {"Env": ["PATH=/usr/local/bin:/usr/bin:/bin", "PYTHONUNBUFFERED=1"], "Cmd": command},
        }
        manifest = {
            "schemaVersion": 2,
            "mediaType": f"{MEDIA}.manifest.v1+json",
            "config": self._add("config.v1+json", json.dumps(config).encode()),
            "layers": [descriptor for _, descriptor in layers],
        }
        self.contents[tag] = json.dumps(manifest).encode()
        self._add("manifest.v1+json", self.contents[tag])

    def serve(self, site: lab.Lab, machine: lab.Machine) -> None:
        """Call it after each boot, which gives the machine a new network namespace."""
        self._stop(machine.number)
        with concurrent.futures.ThreadPoolExecutor(1, initializer=enter_network, initargs=(f"{site.prefix}-{machine.number}",)) as inside:
            server = inside.submit(Server, self).result()
        self._servers[machine.number] = server
        threading.Thread(target=server.serve_forever, daemon=True).start()

    def close(self) -> None:
        for number in list(self._servers):
            self._stop(number)

    def _stop(self, number: int) -> None:
        if server := self._servers.pop(number, None):
            server.shutdown()
            server.server_close()

    def _add_layer(self, content: bytes) -> tuple[str, dict[str, object]]:
        return f"sha256:{hashlib.sha256(content).hexdigest()}", self._add("layer.v1.tar+gzip", gzip.compress(content, 1, mtime=0))

    def _add(self, kind: str, content: bytes) -> dict[str, object]:
        digest = f"sha256:{hashlib.sha256(content).hexdigest()}"
        self.contents[digest] = content
        return {"mediaType": f"{MEDIA}.{kind}", "digest": digest, "size": len(content)}


class Server(ThreadingHTTPServer):
    def __init__(self, registry: Registry) -> None:
        self.registry = registry
        address, port = HOST.split(":")
        super().__init__((address, int(port)), Handler)


class Handler(BaseHTTPRequestHandler):
    server: Server

    def handle(self) -> None:
        # Engines try TLS first.
        if self.rfile.peek(1)[:1].isalpha():
            super().handle()

    def do_GET(self) -> None:
        content = self.server.registry.contents.get(self.path.split("/")[-1], b"")
        is_layer = "/blobs/" in self.path and not content.startswith(b"{")
        self.server.registry.downloads += is_layer
        self.answer(content)

    do_HEAD = do_GET

    def do_POST(self) -> None:
        self.server.registry.notifications.append(self.rfile.read(int(self.headers["Content-Length"])).decode())
        self.answer(b"{}")

    def answer(self, content: bytes) -> None:
        self.send_response(200 if content else 404)
        self.send_header("Content-Type", f"{MEDIA}.manifest.v1+json")
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(b"" if self.command == "HEAD" else content)

    def log_message(self, *_: object) -> None:
        pass
