"""A registry that every machine reaches on its own loopback address, with small images that stand in for applications."""

import base64
import gzip
import hashlib
import io
import json
import subprocess
import tarfile
from http.server import BaseHTTPRequestHandler

HOST = "127.0.0.1:5000"
LOGIN = "ann:correct-horse"
MEDIA = "application/vnd.oci.image"
# A server records each release and setting with which it starts, and serves its data over HTTP.
SCRIPTS = {
    "entry": 'export ENTERED=yes; exec "$@"',
    "serve": 'trap "exit 0" TERM; echo "$RELEASE $SETTING" >>"/data/$1.starts"; httpd -f -p 80 -h /data & wait',
    "migrate": 'wget -qO/dev/null http://db/db.starts && echo "$RELEASE $SETTING $ENTERED $*" >>/data/migrations',
}


def layer(programs: str) -> bytes:
    content = io.BytesIO()
    with tarfile.open(fileobj=content, mode="w", dereference=True) as archive:
        archive.add("/bin/busybox", "bin/busybox")
        for name in programs.split():
            link = tarfile.TarInfo(f"bin/{name}")
            link.type, link.linkname = tarfile.SYMTYPE, "busybox"
            archive.addfile(link)
        files = {f"bin/{name}": f"#!/bin/sh\n{script}\n" for name, script in SCRIPTS.items()}
        for path, text in (files | {"samples/first": "", "etc/passwd": "root:x:0:0::/:/bin/sh\n", "etc/nsswitch.conf": "hosts: files dns\n"}).items():
            entry = tarfile.TarInfo(path)
            entry.size, entry.mode = len(text), 0o755
            archive.addfile(entry, io.BytesIO(text.encode()))
    return content.getvalue()


class Registry(BaseHTTPRequestHandler):
    contents: dict[str, bytes] = {"": b"{}"}
    is_down = False
    needs_login = False

    @classmethod
    def add(cls, kind: str, content: bytes) -> dict[str, object]:
        digest = f"sha256:{hashlib.sha256(content).hexdigest()}"
        cls.contents[digest] = content
        return {"mediaType": f"{MEDIA}.{kind}", "digest": digest, "size": len(content)}

    @classmethod
    def publish(cls, tag: str, release: str, programs: str = "sh sleep cat httpd wget tar id kill rm true ls") -> None:
        """All repositories have the same tags."""
        files = layer(programs)
        config = {
            "architecture": subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip(),
            "os": "linux",
            "rootfs": {"type": "layers", "diff_ids": [cls.add("", files)["digest"]]},
            "config": {"Env": ["PATH=/bin", f"RELEASE={release}"], "Entrypoint": ["entry"], "Cmd": ["migrate", "default"]},
        }
        manifest = {
            "schemaVersion": 2,
            "mediaType": f"{MEDIA}.manifest.v1+json",
            "config": cls.add("config.v1+json", json.dumps(config).encode()),
            "layers": [cls.add("layer.v1.tar+gzip", gzip.compress(files, 1, mtime=0))],
        }
        cls.contents[tag] = json.dumps(manifest).encode()
        cls.add("", cls.contents[tag])

    def handle(self) -> None:
        # Engines try TLS first.
        if self.rfile.peek(1)[:1].isalpha():
            super().handle()

    def do_GET(self) -> None:
        content = b"" if self.is_down else self.contents.get(self.path.split("/")[-1], b"")
        if self.needs_login and self.headers["Authorization"] != f"Basic {base64.b64encode(LOGIN.encode()).decode()}":
            content = b'{"errors": [{"code": "UNAUTHORIZED", "message": "authentication required"}]}'
            self.send_response(401)
            self.send_header("WWW-Authenticate", 'Basic realm="registry"')
        else:
            self.send_response(200 if content else 404)
        self.send_header("Content-Type", f"{MEDIA}.manifest.v1+json")
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content if self.command == "GET" else b"")

    do_HEAD = do_GET

    def log_message(self, *_: object) -> None:
        pass
