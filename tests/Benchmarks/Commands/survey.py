#!/usr/bin/env python3
"""Times each command once in a cluster of a usual size, and in one of ten times that. Requires root, podman and restic.

PRYVD names the program. The last lines name the commands of 'pryvd help' that were not timed. The exit code is 1 if a command fails.
"""

import argparse
import json
import os
import re
import shutil
import sys
import time
from pathlib import Path

TESTS = Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path += [str(TESTS / "postgres"), str(TESTS / "compose")]

import lab
from registry import layer

COMPONENTS, VARIABLES, USERS, FILES, FILE_BYTES = 6, 2_000, 4_000, 500, 20_000
IMAGE = "localhost/app:1"
QUICK = {"update": {"healthy_for": "0s"}}

# In this order, on a cluster that has the project 'shop' with a standby, and the component 'core' with data.
LINES = """
version; completion bash; context list; compose version; compose config
component plan apps.yaml; component apply apps.yaml --yes; var import vars.yaml; user add --component core --file users.txt
status; ps; top; show shop; history shop; explain shop; logs shop; exec -T shop/web true; traffic; route list; alert list; audit; event list
component list; component show core; component explain core; component render core/0; component history core; component export core
component scale app0 2; component diff app0; component rollback app0 --yes; component restart app0 --yes; component stop app0 --yes; component start app0
var set probe=1; var set probe=2; var get probe; var history probe; var rollback probe; var list; var export; var resolve --node n1; var generate word; var delete probe
user list; user show user7@example.com; user plan; user remove user7@example.com --yes
node list; node show n1; node plan; node tag n2 disk=fast; node cordon n3; node restore n3; node rebalance --yes
network status; https export; maintenance show; notify list; namespace create staging; namespace list; namespace show staging; namespace delete staging --yes
token create; token list; access list; raft peers; raft digest; snapshot save state.snapshot; snapshot inspect state.snapshot
compose up -d --yes; compose ps; compose logs; compose exec -T web true; compose run --rm -T web true; compose restart; compose stop; compose start; restart shop --yes
backup create shop; backup create core; backup list; backup verify core/0; backup restore core/0 --yes; backup restore shop --yes; data list; job list; job show 1
clone shop copy --yes; delete copy --purge --yes; move shop; component move core/0; node drain n3 --yes; node restore n3; raft transfer n2
component delete app1 --purge --yes; compose down
"""


def commands_in_help() -> set[str]:
    def names(*words: str) -> list[str]:
        text = lab.run(lab.PRYVD, "help", *words)
        return re.findall(r"^  ([a-z][a-z-]*) ", text.partition("Commands:")[2].partition("\n\n")[0] if words else text, re.M)

    return {f"{noun} {verb}".strip() for noun in names() for verb in names(noun) or [""]}


def write_inputs(scale: int) -> None:
    apps = [{"component": f"app{number}", "command": ["sleep", "9999"]} | QUICK for number in range(COMPONENTS * scale)]
    Path("apps.yaml").write_text("\n---\n".join(map(json.dumps, apps)))
    Path("vars.yaml").write_text(json.dumps({"cluster": {f"key{number}": f"value-{number}" for number in range(VARIABLES * scale)}}))
    Path("users.txt").write_text("".join(f"user{number}@example.com\n" for number in range(USERS * scale)))
    Path("data").mkdir()
    for number in range(FILES * scale):
        Path(f"data/{number}.jpg").write_bytes(os.urandom(FILE_BYTES))
    service = {"image": IMAGE, "command": ["sh", "-c", 'trap "exit 0" TERM; sleep 9999 & wait'], "volumes": ["./data:/data"]}
    Path("compose.yaml").write_text(json.dumps({"name": "shop", "services": {"web": service}, "x-pryvd": {"standby": "continuous"} | QUICK}))
    Path("image.tar").write_bytes(layer("sh sleep true"))


def survey(scale: int, lines: list[str]) -> list[float | None]:
    """Returns the seconds of each line, or None if it has failed."""
    Path(str(scale)).mkdir()
    os.chdir(str(scale))
    write_inputs(scale)
    machines = [lab.Machine(number, disk_gb=8) for number in (1, 2, 3)]
    first, times = machines[0], []
    try:
        lab.create_cluster(machines, has_private_network=False)
        first.import_image(IMAGE, "image.tar")
        os.environ["PRYVD_CONTAINER_ENGINE"] = f"{first.folder}/engine.sock"
        first.pryvd("compose", "up", "-d", "--yes")
        core = {"component": "core", "command": ["sh", "-c", f'cp -rn {Path.cwd()}/data "$PRYVD_DATA"; exec sleep 9999']} | QUICK
        first.pryvd("component", "apply", "-", "--yes", text=json.dumps(core))
        first.pryvd("backup", "setup", Path("repository").resolve(), "--schedule", "none")
        for line in lines:
            started = time.monotonic()
            result = lab.attempt(*first.command(*line.split()))
            times.append(None if result.returncode else time.monotonic() - started)
            lab.say(f"{scale:3} {line:48}{time.monotonic() - started:7.2f} s {result.stderr.strip()[-200:] if result.returncode else ''}")
    finally:
        for machine in machines:
            machine.keep_logs()
    os.chdir("..")
    return times


def main() -> int:
    parser = argparse.ArgumentParser('make bench ARGS="survey ..."', description=__doc__)
    parser.add_argument("--scales", type=int, nargs="+", default=[1, 10], help="multiples of the usual size")
    parser.add_argument("--only", default="", help="a pattern that selects the commands, such as 'backup|clone'")
    options = parser.parse_args()
    lab.enter(folder := Path(f"/tmp/pryvd-survey-{time.time_ns() // 1000}"))
    lines = [line for line in re.split(r"; |\n", LINES.strip()) if re.search(options.only, line)]
    rows = list(zip(lines, *(survey(scale, lines) for scale in options.scales)))
    print(f"\n{'seconds at the sizes':48}{''.join(f'{scale:8}' for scale in options.scales)}")
    for line, *times in sorted(rows, key=lambda row: -(row[-1] or 0)):
        print(f"{line:48}{''.join('  failed' if seconds is None else f'{seconds:8.2f}' for seconds in times)}")
    untimed = [name for name in commands_in_help() if not any(f"{line} ".startswith(f"{name} ") for line in lines)]
    print(f"\nNot timed: {', '.join(sorted(untimed))}")
    if not (has_failed := any(None in row for row in rows)):
        shutil.rmtree(folder)
    return int(has_failed)


if __name__ == "__main__":
    sys.exit(main())
