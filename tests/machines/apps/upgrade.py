#!/usr/bin/env python3
"""Upgrades WordPress from the version of Debian 12 to that of Debian 13, with default settings, while a client posts.

The first attempt fails after its migration, and must return the code and the data by itself. The second one succeeds.
Requires root and 'tests/machines/prepare.sh out/machines apps'.
"""

import itertools
import json
import re
import shutil
import sys
import threading
import time
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[1] / "postgres"))
from lab import Machine, attempt, create_cluster, enter, say, until

IMAGES = HERE.parents[2] / "out/machines/apps"
COMPOSE = """name: blog
services:
  wordpress:
    image: localhost/{image}:1
    command: sh -ec "php /migrate.php; exec entry serve"
    restart: always
    ports: ["8080:80"]
    volumes: ["./migrate.php:/migrate.php:ro"{mounts}]
    environment:
      WORDPRESS_DB_HOST: db
      WORDPRESS_DB_USER: blog
      WORDPRESS_DB_NAME: blog
      WORDPRESS_DB_PASSWORD: secret
      WORDPRESS_CONFIG_EXTRA: define('WP_HTTP_BLOCK_EXTERNAL', true); define('DISABLE_WP_CRON', true);
  db:
    image: localhost/mariadb:1
    restart: always
    volumes: ["db:/var/lib/mysql"]
    environment: {{ MYSQL_DATABASE: blog, MYSQL_USER: blog, MYSQL_PASSWORD: secret }}
volumes: {{ db: {{}} }}
"""


class Blog:
    def __init__(self, machine: Machine) -> None:
        self.machine, self.confirmed = machine, list[tuple[str, float]]()
        for name in ("wordpress", "wordpress-next"):
            machine.import_image(f"localhost/{name}:1", str(IMAGES / f"{name}.tar"), 'ENTRYPOINT ["entry"]', "WORKDIR /var/www/html", "STOPSIGNAL SIGWINCH")
        machine.import_image("localhost/mariadb:1", str(IMAGES / "mariadb.tar"), 'ENTRYPOINT ["entry"]', "VOLUME /var/lib/mysql")
        Path("blog").mkdir()
        shutil.copy(HERE / "blog/migrate.php", "blog")
        Path("blog/apache2.conf").write_text("LoadModule missing_module /missing.so\n")
        machine.pryvd(*self.up("wordpress"))
        until("WordPress listens", lambda: attempt("curl", "-sm5", f"http://{machine.address}:8080").returncode == 0)
        self.login = machine.pryvd("exec", "-T", "blog/wordpress", "php", text=(HERE / "blog/install.php").read_text())

    @staticmethod
    def up(image: str, mounts: str = "") -> list[str]:
        Path("blog/compose.yaml").write_text(COMPOSE.format(image=image, mounts=mounts))
        return ["component", "apply", "blog/compose.yaml", "--yes"]

    def post_forever(self) -> None:
        headers = ["-H", "Host: blog.example.com", "-H", "X-Forwarded-Proto: https"]
        for number in itertools.count():
            body = json.dumps({"title": f"post-{number}", "status": "publish"})
            url = f"http://{self.machine.address}:8080/index.php?rest_route=/wp/v2/posts"
            if attempt("curl", "-sm20", "-o/dev/null", "-w%{http_code}", "-u", self.login, *headers, "--json", body, url).stdout == "201":
                self.confirmed.append((f"post-{number}", time.monotonic()))
            time.sleep(0.3)

    def sql(self, statement: str) -> list[str]:
        return self.machine.pryvd("exec", "-T", "blog/db", "mariadb", "-NB", "blog", "-e", statement).splitlines()

    def check(self, event: str, since: float) -> tuple[str, str, list[str]]:
        """Returns the version of the code, that of the schema, and the options that the migration adds."""
        count = len(self.confirmed)
        until("posts are confirmed", lambda: len(self.confirmed) > count + 5, 180)
        confirmed = list(self.confirmed)
        assert not {title for title, _ in confirmed} - set(self.sql("select post_title from wp_posts")), "confirmed posts are lost"
        [code] = re.findall(r"wp_version = '(.*)'", self.machine.pryvd("exec", "-T", "blog/wordpress", "cat", "wp-includes/version.php"))
        [schema] = self.sql("select option_value from wp_options where option_name = 'db_version'")
        times = [since, *(at for _, at in confirmed if at > since)]
        say(f"{event}: WordPress {code} with schema {schema} has all {len(confirmed)} posts; longest pause {max(b - a for a, b in itertools.pairwise(times)):.1f} s")
        return code, schema, self.sql("select option_name from wp_options where option_name like 'wp\\_attachment%' or option_name = 'db_upgraded' order by 1")


def main() -> None:
    enter(folder := Path(f"/tmp/pryvd-wordpress-{time.time_ns() // 1000}"))
    say(f"logs in {folder}")
    machine = Machine(1, disk_gb=8)
    try:
        create_cluster([machine], has_private_network=False)
        blog = Blog(machine)
        threading.Thread(target=blog.post_forever, daemon=True).start()
        old = blog.check("installed", time.monotonic())

        started = time.monotonic()
        failed = attempt(*machine.command(*blog.up("wordpress-next", ', "./apache2.conf:/etc/apache2/apache2.conf:ro"')))
        say(failed.stdout + failed.stderr)
        assert failed.returncode == 1 and f"migrated from {old[1]} to" in machine.pryvd("logs", "blog/wordpress", "--tail", "1000")
        assert blog.check("after the failed upgrade", started) == old

        started = time.monotonic()
        machine.pryvd(*blog.up("wordpress-next"))
        new = blog.check("after the upgrade", started)
        assert new[0] > old[0] and int(new[1]) > int(old[1])
    finally:
        Path("events.txt").write_text(attempt(*machine.command("event", "list", "--limit", "1000", seconds=5)).stdout)
        machine.keep_logs()
    shutil.rmtree(folder)


if __name__ == "__main__":
    main()
