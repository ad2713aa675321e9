"""The machines of tests/postgres, with a wall clock that the test moves forward."""

import glob
import http.client
import json
import os
import shutil
import socket
import sys
import tarfile
import time
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).resolve().parents[1] / "postgres"))
import lab  # noqa: E402

IMAGE = "localhost/app:1"
MINUTE, DAY = 60, 86_400
# The cluster time follows a step of less than three days at once.
MAX_STEP = 3 * DAY - 60 * MINUTE


class Node(lab.Machine):
    def __init__(self, number: int) -> None:
        super().__init__(number, disk_gb=8)

    def spawn(self, log: str, *command: str) -> None:
        environment = {
            "LD_PRELOAD": glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")[0],
            "FAKETIME_TIMESTAMP_FILE": Path("clock").resolve(),
            "FAKETIME_NO_CACHE": 1,
            "FAKETIME_DONT_FAKE_MONOTONIC": 1,
            # This workaround makes timed waits return at once, and the runtime's threads would then spin.
            "FAKETIME_FORCE_MONOTONIC_FIX": 0,
        } if Path("clock").exists() else {}
        prefix = ["env", "PRYVD_HTTP=on", *(f"{name}={value}" for name, value in environment.items())]
        super().spawn(log, *(prefix if log == "daemon" else []), *command)

    def api(self, method: str, **body: object) -> Any:
        """Returns an empty reply if the daemon does not answer."""
        connection = http.client.HTTPConnection("localhost")
        try:
            connection.sock = socket.socket(socket.AF_UNIX)
            connection.sock.settimeout(30)
            connection.sock.connect(str(self.socket))
            connection.request("POST", f"/v1/{method}", json.dumps(body), {"Content-Type": "application/json"})
            return json.loads(connection.getresponse().read())
        except (OSError, http.client.HTTPException):
            return {}
        finally:
            connection.close()

    def call(self, method: str, **body: object) -> None:
        reply = self.api(method, **body)
        assert reply and "error" not in reply, f"{method}: {reply}"

    def components(self) -> list[Any]:
        return self.api("Components/ListComponents", pageSize=1000).get("components", [])

    def list_engine(self, *arguments: str) -> list[str]:
        return lab.run(*self.inside, *self.engine, *arguments, "-q").split()

    def import_busybox(self) -> None:
        with tarfile.open("image.tar", "w", dereference=True) as archive:
            for applet in ("sh", "sleep", "cat"):
                archive.add(shutil.which("busybox") or "busybox", f"bin/{applet}")
        self.import_image(IMAGE, "image.tar")

    def try_join(self, first: "Node", token: str) -> str:
        """Returns the error, or an empty string."""
        result = lab.attempt(*self.command("join", f"{first.address}:7411", "--token-file", "-", seconds=60), text=token)
        return result.stderr if result.returncode else ""


class Clock:
    """All daemons read their offset from the real time from one file."""

    def __init__(self) -> None:
        self.offset = 0
        self.jump(0)

    def jump(self, seconds: int) -> None:
        self.offset += seconds
        Path("clock.new").write_text(f"+{self.offset}\n")
        os.replace("clock.new", "clock")

    def advance(self, node: Node, seconds: int) -> None:
        """Returns when the new time is in the log."""
        while seconds > 0:
            step = min(seconds, MAX_STEP)
            self.jump(step)
            seconds -= step
            deadline = time.monotonic() + 90
            while not self.is_followed(node):
                assert time.monotonic() < deadline, "the cluster time does not follow the clocks"
                time.sleep(0.15)

    def is_followed(self, node: Node) -> bool:
        node.api("Vars/SetVars", vars=[{"key": "tick", "json": str(time.time())}])
        events = node.api("Events/ListEvents", limit=1).get("events", [])
        return any(int(event["timeMs"]) / 1000 > time.time() + self.offset - MINUTE for event in events)
