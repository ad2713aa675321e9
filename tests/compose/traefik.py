#!/usr/bin/python3
"""traefik.py PROGRAM: runs the file of Traefik's quick start on one node, through a restart of the project and of the machine.

Requires root. The image of Traefik is made from PROGRAM, and a web server stands in for the image traefik/whoami.
"""

import io
import sys
import tarfile
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parent.parent / "postgres"))
import lab

PROJECT = """services:
  traefik:
    image: traefik:v3.6
    command: ["--api.insecure=true", "--providers.docker=true", "--entrypoints.web.address=:80"]
    ports: ["80:80", "8080:8080"]
    volumes: ["/var/run/docker.sock:/var/run/docker.sock"]
  whoami:
    image: traefik/whoami
    labels: ["traefik.http.routers.whoami.rule=Host(`whoami.localhost`)"]
"""
PAGE = "whoami answers"


def import_images(node: lab.Machine, traefik: Path) -> None:
    with tarfile.open("traefik.tar", "w", dereference=True) as archive:
        archive.add(traefik, "traefik")
        for loader in Path("/").glob("lib*/ld-linux*"):
            archive.add(loader)
    node.import_image("docker.io/library/traefik:v3.6", "traefik.tar", 'ENTRYPOINT ["/traefik"]', "EXPOSE 80")
    with tarfile.open("whoami.tar", "w", dereference=True) as archive:
        archive.add("/bin/busybox", "busybox")
        page = tarfile.TarInfo("www/index.html")
        page.size = len(PAGE)
        archive.addfile(page, io.BytesIO(PAGE.encode()))
    server = 'ENTRYPOINT ["/busybox", "sh", "-c", "trap exit TERM; /busybox httpd -f -p 80 -h /www & wait"]'
    node.import_image("docker.io/traefik/whoami:latest", "whoami.tar", server, "EXPOSE 80")


def expect_site(node: lab.Machine, moment: str) -> None:
    def get(url: str) -> str:
        return lab.attempt("curl", "-sfm3", "-H", "Host: whoami.localhost", url).stdout

    lab.until(f"Traefik routes {moment}", lambda: get(f"http://{node.address}/") == PAGE, interval=1)
    assert "whoami@docker" in get(f"http://{node.address}:8080/api/http/routers"), "the dashboard lacks the router"
    lab.say(f"Traefik routes {moment}")


def main() -> None:
    traefik = Path(sys.argv[1]).resolve()
    lab.enter(Path(f"/tmp/pryvd-traefik-{time.time_ns() // 1000}"))
    node = lab.Machine(1, disk_gb=8)
    try:
        lab.create_cluster([node])
        import_images(node, traefik)
        Path("start").mkdir()
        Path("start/compose.yaml").write_text(PROJECT)
        node.pryvd("up", "start/compose.yaml", "--yes")
        expect_site(node, "after the deploy")

        node.pryvd("compose", "-f", "start/compose.yaml", "restart")
        expect_site(node, "after a restart")

        node.shell("sync")
        node.cut_power()
        node.power_on()
        expect_site(node, "after a reboot")
    finally:
        node.keep_logs()


if __name__ == "__main__":
    main()
