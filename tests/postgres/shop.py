"""A compose project with PostgreSQL on the machines of the lab."""

import json
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from typing import Any

import psycopg2
from alerts import find_alerts
from history import SCHEMA, History, connect
from lab import TIMEOUT, Machine, attempt, create_cluster, until

# A machine that has just joined may try WireGuard's handshake before its peers know its key. The next try follows after 5 s.
TUNNEL_SECONDS = 15
DATABASE = """  {name}:
    image: {image}
    command: -c work_mem={work_mem} -c shared_buffers=32MB
    environment: {{ POSTGRES_USER: shop, POSTGRES_PASSWORD_FILE: /run/secrets/password, PGPASSWORD: secret }}
    secrets: [password]
    stop_signal: SIGINT
    volumes: ["{name}data:{volume}", "./schema.sql:/docker-entrypoint-initdb.d/schema.sql:ro"{mounts}]
    healthcheck: {{ test: [CMD, pg_isready, -h, 127.0.0.1], interval: 5s{check} }}
    restart: always
    {keys}
    x-pryvd: {{ {hooks}{line} }}
"""
APPLICATION = """  migrate:
    image: localhost/client:1
    command: psql postgres://shop:secret@db/shop -c "create table if not exists migrated ()"
    depends_on: { db: { condition: service_healthy } }
  web:
    image: localhost/client:1
    command: sh -c "trap exit TERM; sleep 99999 & wait"
    depends_on: { migrate: { condition: service_completed_successfully } }
    volumes: ["cache:/cache"]
    restart: always
    x-pryvd: { cache: true }
"""


class Shop:
    def __init__(self, machines: list[Machine], programs: list[str]) -> None:
        self.machines, self.programs = machines, programs
        create_cluster(machines)
        image, volume = machines[0].import_postgres(programs[0])
        machines[0].import_image("localhost/client:1", "image.tar")
        self.values = {"name": "db", "image": image, "volume": volume, "work_mem": "5MB", "hooks": "", "line": ""}
        self.values |= {"mounts": "", "keys": "", "check": ""}
        self.schema, self.volumes = SCHEMA, ["dbdata", "nextdata", "cache"]
        self.others, self.password = APPLICATION, "secret"
        self.history = History(machines, self.host_of)

    @property
    def any(self) -> Machine:
        return next(machine for machine in self.machines if machine.pid)

    def host_of(self, machine: Machine) -> str:
        return machine.resolve(f"{self.values['name']}.shop.internal")

    @staticmethod
    def add_file(name: str, text: str) -> None:
        Path("shop").mkdir(exist_ok=True)
        Path("shop", name).write_text(text)

    def write(self, **changes: str) -> Path:
        volumes = ", ".join(f"{name}: {{}}" for name in self.volumes)
        head = f"secrets: {{ password: {{ file: ./password }} }}\nvolumes: {{ {volumes} }}\nservices:\n"
        self.add_file("password", self.password)
        self.add_file("schema.sql", self.schema)
        self.add_file("compose.yaml", head + DATABASE.format_map(self.values | changes) + self.others)
        return Path("shop/compose.yaml")

    def apply(self, **changes: str) -> str:
        self.values |= changes
        return self.any.pryvd("component", "apply", self.write(), "--yes")

    def query(self, statement: str) -> list[Any]:
        def ask() -> list[Any]:
            self.any.join_network()
            with closing(connect(self.host_of(self.any))) as connection, connection.cursor() as cursor:
                cursor.execute(statement)
                return list(cursor) if cursor.description else []

        with ThreadPoolExecutor(1) as thread:
            return thread.submit(ask).result()

    def instances(self) -> list[Any]:
        return list(self.any.api("Components/GetComponent", name="shop").get("component", {}).get("instances", []))

    def holding(self, role: str) -> list[Machine]:
        nodes = [item["node"] for item in until("a leader answers", self.instances) if item.get("role") == role and "shop.stats/" not in item["id"]]
        return [machine for machine in self.machines if machine.name in nodes]

    @property
    def primary(self) -> Machine:
        return self.holding("primary")[0]

    def alerts(self, code: str = "") -> list[Any]:
        return find_alerts(lambda *words: attempt(*self.any.command(*words, seconds=30)), code)

    def has_alert(self, code: str) -> bool:
        return bool(self.alerts(code))

    def retired_copies(self) -> set[str]:
        copies = json.loads(self.any.pryvd("data", "list", "shop.db", "-o", "json"))["copies"]
        return {copy["id"] for copy in copies if copy["role"] == "retired"}

    def is_settled(self) -> bool:
        instances = self.instances()
        followers = [item for item in instances if item.get("role") == "follower"]
        is_healthy = bool(instances) and not any(item.get("missing") for item in instances)
        return is_healthy and all(item.get("in_sync", item.get("inSync")) for item in followers)

    def settle(self) -> None:
        """Looks twice, because a node that has just returned briefly has the status from before its failure."""
        for _ in range(2):
            until("all instances are healthy and in sync", self.is_settled, TIMEOUT)
            self.history.await_commits()
        until(f"{self.any.name} reaches the database", self.is_reachable, TUNNEL_SECONDS)

    def is_reachable(self) -> bool:
        try:
            return bool(self.query("select 1"))
        except (OSError, psycopg2.OperationalError):
            return False
