"""Where the machines of a maintenance window find updates: a package repository on each disk, and a registry on each loopback address."""

import concurrent.futures
import contextlib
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

# Adds the packages in the folder $pool to the suite that ends in $SUFFIX, after the commands that the placeholder stands for.
PUBLISH = r"""
. /etc/os-release
suite=$VERSION_CODENAME$SUFFIX
pool=/srv/updates/pool/$suite
list=main/binary-$(dpkg --print-architecture)/Packages
mkdir -p "$pool" "/srv/updates/dists/$suite/${list%/*}"
COMMANDS
cd /srv/updates
index=dists/$suite/$list
for file in $(find "pool/$suite" -type f); do
  dpkg-deb -f "$file"
  printf 'Filename: %s\nSize: %s\nSHA256: %s\n\n' "$file" "$(stat -c %s "$file")" "$(sha256sum <"$file" | cut -d' ' -f1)"
done >"$index"
printf 'Origin: Test\nCodename: %s\nDate: %s\nComponents: main\nSHA256:\n %s %s %s\n' \
  "$suite" "$(date -Ru)" "$(sha256sum <"$index" | cut -d' ' -f1)" "$(stat -c %s "$index")" "$list" >"dists/$suite/Release"
echo "deb [trusted=yes] copy:/srv/updates $suite main" >"/etc/apt/sources.list.d/$suite.list"
"""

# Installs version 1 of each package in $PACKAGES, and builds version 2. Its scripts call the program 'gate' if the machine has it.
BUILD = r"""
for name in $PACKAGES; do
  for version in 1 2; do
    tree=$(mktemp -d)
    mkdir "$tree/DEBIAN" "$tree/etc" "$tree/boot"
    printf 'Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: Test <test@pryvd.invalid>\nDescription: test\n' "$name" $version >"$tree/DEBIAN/control"
    echo "/etc/$name.conf" >"$tree/DEBIAN/conffiles"
    echo "version $version" >"$tree/etc/$name.conf"
    release=$(uname -r)
    if [ $version = 2 ]; then
      release=${KERNEL:-$release}
      printf '#!/bin/sh\n[ ! -x /usr/local/bin/gate ] || /usr/local/bin/gate preinst\n' >"$tree/DEBIAN/preinst"
      printf '#!/bin/sh\n[ ! -x /usr/local/bin/gate ] || /usr/local/bin/gate postinst\n[ ! -e /root/fails-to-configure ] || exit 1\n' >"$tree/DEBIAN/postinst"
    fi
    if [[ $name = linux-image-* ]]; then
      echo $version >"$tree/boot/vmlinuz-$release"
      [ $version = 1 ] || echo "date >/boot/initrd.img-$release" >>"$tree/DEBIAN/postinst"
    fi
    chmod -R 755 "$tree"
    dpkg-deb --build "$tree" "$pool/${name}_$version.deb"
  done
  dpkg -i "$pool/${name}_1.deb"
done
"""

# Builds Debian's package $PACKAGE with a version above the installed one, after running $CHANGE in its files.
REBUILD = r"""
tree=$(mktemp -d)/tree
dpkg-deb -R /srv/packages/"$PACKAGE"_*.deb "$tree"
sed -i "s/^Version: .*/Version: $(dpkg-query -W -f '${Version}' "$PACKAGE")+1/" "$tree/DEBIAN/control"
(cd "$tree" && eval "$CHANGE")
dpkg-deb -Znone --build "$tree" "$pool"
"""


def offer_updates(machine: lab.Machine, suffix: str, *packages: str, kernel: str = "") -> None:
    """A machine always runs the host's kernel. The update of a kernel package has that release, unless another one is named."""
    machine.sh(PUBLISH.replace("COMMANDS", BUILD), env={"SUFFIX": suffix, "PACKAGES": " ".join(packages), "KERNEL": kernel})


def offer_rebuilt(machine: lab.Machine, package: str, change: str = "") -> None:
    machine.sh(PUBLISH.replace("COMMANDS", REBUILD), env={"SUFFIX": "-security", "PACKAGE": package, "CHANGE": change})


def busybox_layer() -> bytes:
    content = io.BytesIO()
    with tarfile.open(fileobj=content, mode="w", dereference=True) as archive:
        archive.add("/bin/busybox", "bin/busybox")
        for name in ("cat", "sh", "sleep", "sync", "test", "touch"):
            link = tarfile.TarInfo(f"bin/{name}")
            link.type, link.linkname = tarfile.SYMTYPE, "busybox"
            archive.addfile(link)
    return content.getvalue()


class Registry:
    """Serves images that consist of a base layer and a few files. It also receives the cluster's notifications."""

    def __init__(self, base: bytes) -> None:
        self.contents: dict[str, bytes] = {"": b"{}"}
        self.downloads = 0
        self.notifications: list[str] = []
        self._servers: dict[int, ThreadingHTTPServer] = {}
        self._base = self._add_layer(base)
        # Downloads of layers hang while this is cleared.
        self.sends_layers = threading.Event()
        self.sends_layers.set()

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
        self.sends_layers.set()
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
        if is_layer:
            self.server.registry.sends_layers.wait()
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
        # The machine may have lost power during the download.
        with contextlib.suppress(ConnectionError):
            self.wfile.write(b"" if self.command == "HEAD" else content)

    def log_message(self, *_: object) -> None:
        pass
