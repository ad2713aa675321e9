"""Command sequences in the style of applications' manuals, on stand-in projects."""

import json
import random
import time
from typing import Any

from registry import HOST, LOGIN, Registry
from sides import Pair, docker, lab

Project = dict[str, Any]


def service(name: str, tag: str, volume: str, **more: object) -> Project:
    settings = {"image": f"{HOST}/app:{tag}", "command": f"serve {name}", "restart": "always", "volumes": [f"{volume}:/data"]}
    return settings | {"environment": {"SETTING": f"${{{name.upper()}:-}}"}} | more


def install(pair: Pair, files: str = "files", tag: str = "${TAG:-1}", **more: Project) -> Project:
    """Writes a project with a database and a web server. The tag with the project's name moves with each release."""
    Registry.publish(pair.pryvd.project, "first")
    services = {"db": service("db", "1", "rows"), "web": service("web", tag, files, depends_on=["db"])}
    project = {"services": services | more, "volumes": {"rows": {}, "files": {}}, "x-pryvd": {"update": {"healthy_for": "0s"}}}
    pair.write("compose.yaml", project)
    return project


def mastodon(pair: Pair) -> None:
    """Sets up before the first start, and migrates with the new image while the old one still serves."""
    install(pair, sidekiq=service("sidekiq", "${TAG:-1}", "files", env_file=".env.production"))
    pair.run("compose up -d", code=1)
    pair.write(".env.production", "SECRET_KEY_BASE=0123456789abcdef\n")
    pair.run("compose run --rm web migrate setup")
    pair.run("compose up -d")
    pair.write(".env", "TAG=2\n")
    pair.run("compose run --rm -e SETTING=pre-deployment web migrate")
    pair.run("compose up -d")
    pair.prints("compose exec -T -e A=b -w /data sidekiq sh -c 'echo $A $SECRET_KEY_BASE; cat migrations'")
    pair.run("compose run --rm --no-deps web sh -c 'exit 7'", code=7)


def hooks(pair: Pair) -> None:
    """Saves its state before each stop, and keeps no output."""
    steps = {key: [{"command": ["sh", "-c", f"echo {key} >/data/{key}"]}] for key in ("post_start", "pre_stop")}
    install(pair, worker=service("worker", "1", "files", logging={"driver": "none"}, **steps))
    pair.run("compose up -d")
    pair.run("compose stop worker")
    pair.run("compose up -d")
    pair.prints("compose exec -T worker cat /data/post_start /data/pre_stop")


def protective_keys(pair: Pair) -> None:
    """The owners of secrets and configs, an empty volume on a folder of the image, and a placement."""
    owner = {"uid": "1234", "gid": "2345", "mode": 0o440}
    worker = service("worker", "1", "files", secrets=[{"source": "token"} | owner], configs=[{"source": "site", "gid": "7"}])
    worker["volumes"].append("empty:/samples:nocopy")
    worker["deploy"] = {"placement": {"constraints": [f"node.hostname == {pair.pryvd.running[0].name}"]}}
    project = install(pair, worker=worker)
    project["services"]["web"]["volumes"].append("filled:/samples")
    project["volumes"] |= {"empty": {}, "filled": {}}
    project |= {"secrets": {"token": {"environment": "TOKEN"}}, "configs": {"site": {"content": "plain"}}}
    pair.write("compose.yaml", project)
    pair.write(".env", "TOKEN=made-up\n")
    pair.run("compose up -d")
    pair.prints("compose exec -T worker busybox stat -c '%u:%g %a' /run/secrets/token /site")
    for name in ("worker", "web"):
        pair.prints(f"compose exec -T {name} ls -a /samples")
    worker["deploy"]["placement"]["constraints"] = ["node.labels.region == mars"]
    pair.write("compose.yaml", project)
    pair.only_pryvd("compose -p elsewhere up -d", code=1, says="region")


def synapse(pair: Pair) -> None:
    """Generates its configuration into a mounted folder, and upgrades under a moving tag."""
    install(pair, files="./files", tag="synapse")
    _, generated = pair.run("compose run --rm --no-deps -e NAME=a.example web sh -c 'echo $NAME >/data/homeserver.yaml'")
    assert "pryvd data pull ./files" in generated.stderr, generated
    pair.run("compose up -d")
    pair.prints("compose cp web:/data/homeserver.yaml copy >&2 && cat copy")
    Registry.publish("synapse", "second")
    pair.run("compose up -d")
    pair.run("compose pull")
    pair.run("compose up -d")


def zulip(pair: Pair) -> None:
    """Upgrades and restores while the project is down."""
    install(pair)
    pair.run("compose pull && compose up web --wait")
    pair.run("compose exec -T db sh -c 'echo message >/data/table' && compose exec -T db cat /data/table >dump")
    pair.run("compose down")
    pair.write(".env", "TAG=2\n")
    pair.prints("compose run --rm --no-deps -u 1234 --entrypoint sh web -c 'echo $RELEASE $ENTERED; id -u'")
    pair.run("compose run --rm -T web sh -c 'migrate && cat >/data/restored' <dump")
    pair.run("compose up -d")


def ghost(pair: Pair) -> None:
    """Has tools and optional services in profiles."""
    tool = {"image": f"{HOST}/app:2", "profiles": ["setup"], "volumes": ["files:/data"], "depends_on": ["db"]}
    install(pair, login=tool, analytics=service("analytics", "1", "files", profiles=["analytics"]))
    pair.run("compose run --rm login")
    pair.forget_own_files()
    pair.run("compose --profile analytics up -d")
    pair.write(".env", "WEB=changed\nANALYTICS=changed\n")
    pair.run("compose up -d")
    pair.prints("compose run --rm --no-deps -v rows:/rows login ls /rows")
    pair.prints("compose exec -T web rm /bin/id && compose up -d --force-recreate web >&2 && compose exec -T web id -u")


def plausible(pair: Pair) -> None:
    """Moves its database to a new volume while the application is stopped."""
    project = install(pair)
    pair.run("compose up -d && compose exec -T db sh -c 'echo visit >/data/table'")
    pair.run("compose stop web && compose cp db:/data/table dump")
    pair.prints("compose ps --services")
    pair.run("compose stop db")
    project["services"]["db"] = service("db", "2", "rows2")
    project["volumes"]["rows2"] = {}
    pair.write("compose.yaml", project)
    _, renamed = pair.run("compose up -d db")
    assert "db will start with an empty /data" in renamed.stderr, renamed
    pair.run("compose cp dump db:/data/table && compose start web")
    pair.run("compose down -v $YES && compose up -d")


def immich(pair: Pair) -> None:
    """Restores its database into an empty volume. The photos in a mounted folder must survive that."""
    install(pair, files="./library")
    pair.run("compose up -d && compose exec -T web sh -c 'echo wedding >/data/photo'")
    pair.run("compose exec -T db sh -c 'echo album >/data/table; echo >/data/damage; cat /data/table' >dump")
    pair.only_pryvd("compose down -v", code=2, says="--yes")
    pair.only_pryvd("compose down -v --yes && pryvd component rollback immich --yes && compose up -d")
    pair.compare()
    pair.run("compose down -v $YES")
    pair.run("compose create && compose start db")
    pair.run("compose exec -T db sh -c 'cat >/data/table' <dump && compose up -d")


def profiles(pair: Pair) -> None:
    """'down -v' leaves the volumes of inactive profiles."""
    project = install(pair, saver=service("saver", "1", "dumps", profiles=["tools"]))
    project["volumes"]["dumps"] = {}
    pair.write("compose.yaml", project)
    pair.run("compose up -d && compose run --rm -T saver sh -c 'echo rows >/data/dump'")
    pair.run("compose down -v $YES && compose up -d")
    pair.prints("compose run --rm -T -v profiles_dumps:/from web cat /from/dump")


def files(pair: Pair) -> None:
    """Every way to choose, name and combine files."""
    for number, path in enumerate(["compose.yaml", "docker-compose.override.yml", "live.yaml", "other/live.yaml"]):
        image = f"${{COMPOSE_PROJECT_NAME}}/{number}:x${{A:-}}-${{B:-}}"
        pair.write(path, {"services": {f"s{number}": {"image": image}, "tool": {"image": f"tool{number}", "profiles": ["tools"]}}})
    pair.write("included.yaml", {"name": "named", "include": ["other/live.yaml"]})
    pair.write("volumes.yaml", {"volumes": {"more": {}}})
    pair.write(".env", "A=top\n")
    pair.write("other/.env", "A=other\nB=other$A\n")
    pair.write("live.env", "COMPOSE_FILE=live.yaml:compose.yaml\nCOMPOSE_PROFILES=tools\nCOMPOSE_PROJECT_NAME=live\n")
    for start in (
        "compose",
        "compose -f compose.yaml",
        "compose -f other/live.yaml -f live.yaml -f volumes.yaml --profile tools",
        "compose -f included.yaml",
        "compose -f - <live.yaml",
        "compose -p chosen --env-file other/.env --env-file .env",
        "compose --env-file live.env",
        "compose --project-directory other",
        "cd other; compose",
        "export COMPOSE_FILE=other/live.yaml; compose",
        "export COMPOSE_DISABLE_ENV_FILE=1; compose",
        "cp live.env .env; compose",
    ):
        pair.prints(f"{start} config --images | sort")
    pair.run("compose --env-file missing config", code=1)
    pair.write("live.yaml", {"services": {"web": {"image": "web", "volume": ["/data"]}}})
    pair.run("compose up -d", code=1)


def kept(pair: Pair) -> None:
    """Each comparison writes into the containers, so it shows which commands keep their own files."""
    install(pair)
    pair.run("compose up -d")
    for line in ("restart", "stop web", "start web", "stop", "up -d", "up -d --force-recreate web", "down web", "up -d", "down", "up -d"):
        pair.run(f"compose {line}")
    pair.run("compose stop web && compose up -d --force-recreate web")
    pair.run("WEB=changed compose up -d")


def shuffled(pair: Pair) -> None:
    """Random commands and edits. 'start' and 'restart' are compared only while docker compose has the containers."""
    names = ["db", "web", "worker"]
    install(pair, tag="shuffled", worker=service("worker", "shuffled", "files"))
    pair.run("compose up -d")
    settings: dict[str, int] = {}
    has_containers = True
    for step in range(15):
        name = random.choice(names)
        some = random.choice([name, name, ""])
        if random.random() < 0.4:
            settings[random.choice(names).upper()] = step
            pair.write(".env", "".join(f"{key}={value}\n" for key, value in settings.items()))
        Registry.publish("shuffled", f"step{step}")
        commands = [f"up -d {some}", f"up -d --no-deps {name}", f"up -d --no-recreate {some}", f"stop {some}", f"stop {name}", f"pull {some}"]
        commands = [command for command in commands if has_containers or "--no-recreate" not in command]
        commands += ["down", f"run --rm {name} sh -c 'echo $RELEASE $SETTING >>/data/runs'"]
        command = random.choice(commands + [f"start {some}", f"restart {some}"] * has_containers)
        pair.run(f"compose {command}")
        has_containers = command == "up -d " or (has_containers and command != "down")
    pair.run("compose up -d")


def failover(pair: Pair) -> None:
    """A stopped service stays stopped on another node, and no node's own tags change the image."""
    project = install(pair, tag="failover", worker=service("worker", "1", "files"))
    project["x-pryvd"]["standby"] = "continuous"
    pair.write("compose.yaml", project)
    pair.run("compose up -d")
    Registry.publish("failover", "second")
    for _ in range(2):
        pair.pryvd.machines.append(pair.pryvd.machines.pop(0))
        lab.run(*docker(pair.pryvd.running[0]), "pull", f"{HOST}/app:failover")
        pair.run("compose up -d")
    pair.run("compose stop worker && compose run --rm web sh -c 'migrate before && busybox sync'")
    pair.forget_own_files()
    pair.pryvd.cut_home()
    pair.compare(seconds=120)
    pair.run("compose pull web && compose run --rm web migrate after")
    pair.run("compose up -d")


def safeguards(pair: Pair) -> None:
    """What pryvd adds to docker compose, or does differently."""
    cron = service("cron", "1", "files", restart="no") | {"x-pryvd": {"schedule": "0 3 29 2 *"}}
    project = install(pair, cron=cron)
    project["services"]["web"] |= {"restart": "on-failure", "ports": ["8080:80"]}
    pair.write("compose.yaml", project)

    def expect(*services: str) -> None:
        lab.until(f"exactly {services} run", lambda: set(pair.pryvd.containers()) == set(services))

    pair.only_pryvd("pryvd up --yes && pryvd exec cron true && pryvd component trigger safeguards/cron --detach")
    expect("db", "web", "cron")
    pair.only_pryvd("pryvd stop cron && compose logs --tail 5 web db && pryvd exec web sh -c '(sleep 1; kill 1) >&- 2>&- &'")
    lab.until("web has exited", lambda: "done" in pair.pryvd.shell("pryvd ps web").stdout)
    expect("db")
    pair.only_pryvd("pryvd up --yes", says="+ start web")
    expect("db", "web")

    Registry.is_down = True
    pair.only_pryvd("pryvd up --yes --pull", code=1, says="pulling from the registry failed")
    Registry.is_down = False

    pair.write(".env", "TAG=2\n")
    pair.only_pryvd("compose stop && compose create && pryvd exec web sh -c 'echo release $RELEASE'", says="release 2")

    pair.write("other.yaml", {"services": {"postgres": service("postgres", "1", "./rows")}})
    pair.only_pryvd("compose -p db -f other.yaml create && pryvd stop db", code=2, says="safeguards/db")

    node = pair.pryvd.running[0]
    photos = f"{node.data}/photos"
    node.shell(f"mkdir {photos}; echo wedding >{photos}/first")
    project["services"]["web"]["volumes"].append(f"{photos}:/photos")
    pair.write("compose.yaml", project)
    pair.only_pryvd("compose up -d", code=1, says="node_folders")
    project["x-pryvd"] |= {"node_folders": [photos], "constraints": [{"tag": "node", "is": [node.name]}]}
    del project["services"]["web"]["ports"]
    pair.write("compose.yaml", project)
    pair.only_pryvd("compose -p album run --rm --no-deps web cat /photos/first", says="wedding")


def regret(pair: Pair) -> None:
    """'down -v' can be undone after the next deploy, and later deploys keep the data that came back."""
    install(pair)
    wipe = "compose up -d && compose exec -T db sh -c 'echo order >/data/table' && compose down -v --yes && compose up -d"
    check = "DB=changed compose up -d && compose exec -T db cat /data/table"
    pair.only_pryvd(f"{wipe} && compose exec -T db cat /data/table", code=1, says="pryvd data restore")
    copies = json.loads(pair.pryvd.shell("pryvd data list regret -o json").stdout)["copies"]
    (retired,) = (copy["id"] for copy in copies if copy["role"] == "retired")
    pair.only_pryvd(f"pryvd data restore {retired} --yes && {check}", says="order\n")

    install(pair, files="./files")
    pair.write(".env", "COMPOSE_PROJECT_NAME=mixed\n")
    pair.only_pryvd(f"{wipe} && compose exec -T db cat /data/table", code=1, says="No such file")
    pair.only_pryvd(f"pryvd component rollback mixed --yes && {check}", says="order\n")


def streams(pair: Pair) -> None:
    """Terminals, large pipes and lost connections."""
    install(pair)
    pair.run("compose up -d")
    pair.write("prompt", "until [ \"$(busybox stty size)\" = '31 97' ]; do sleep 0.1; done; read name; echo \"hello $name\"; exit 3")
    for command in ("run --rm", "exec"):
        typist = "echo ann; until [ -e ended ]; do sleep 0.1; done; rm ended"
        results = pair.run(f"""({typist}) | terminal 'compose {command} web sh -c "$(cat prompt)"; code=$?; touch ended; exit $code'""", code=3)
        assert all("hello ann" in result.stdout for result in results), results
        pair.prints(f"seq -s, 500000 | compose {command} -T web cat | cksum")
    pair.prints("compose run --rm -T -w /data -e 'A=${B}' web sh -c 'echo ${A} $PWD; echo hidden >&2'")

    session = "compose run --rm -T web sh -c 'echo started; sleep 1000' >output &"
    pair.only_pryvd(f"{session} until grep -q started output; do sleep 0.1; done; kill -9 $(pgrep -P $!) $!")
    pair.compare()


def bare(pair: Pair) -> None:
    """The command of 'run' is process 1, and needs no other program in its image."""
    Registry.publish("shell-less", "1", programs="cat")
    install(pair, tool={"image": f"{HOST}/app:shell-less", "profiles": ["tools"], "entrypoint": "cat", "tty": True})
    pair.prints("compose run --rm -T tool /proc/1/cmdline")
    pair.prints("compose run --rm -T --entrypoint '' tool busybox echo plain")
    pair.only_pryvd("! compose run --rm --entrypoint missing tool", says="not found")
    pair.compare()


def options(pair: Pair) -> None:
    """The options and keys that scripts for docker compose use."""
    stubborn = service("worker", "1", "files", command="sleep 1000", stop_grace_period="100s")
    project = install(pair, worker=stubborn, mailer=service("mailer", "1", "files", deploy={"replicas": 0}))
    project["services"]["web"] |= {"container_name": "front", "ports": ["8081:80"]}
    pair.write("compose.yaml", project)
    pair.write(".env", "DRY_RUN=yes\n")
    pair.run("compose --ansi never --progress plain up -d db && compose restart")
    pair.run("compose up -d")
    pair.prints("compose run --rm -T -e DRY_RUN web sh -c 'echo $DRY_RUN'")
    pair.only_pryvd("compose exec -T front true && compose logs front && compose cp front:/data/web.starts . && pryvd exec front true")
    for result in pair.run("compose ps --format json web"):
        assert {"URL": "0.0.0.0", "TargetPort": 80, "PublishedPort": 8081, "Protocol": "tcp"} in json.loads(result.stdout)["Publishers"], result
    started = time.monotonic()
    pair.run("compose restart -t 1 worker && compose stop -t 1 worker && compose start worker && compose stop db")
    pair.only_pryvd("compose cp .env db:/dump", code=1, says="would not be in a volume")
    pair.only_pryvd(f"{lab.PRYVD} $TO compose stop --timeout 60 db", says="-t is the time")
    pair.run("compose down -t 1")
    assert time.monotonic() - started < 90, "-t was not applied"

    project["services"] = {name: project["services"][name] for name in ("db", "web")}
    project["services"]["db"]["healthcheck"] = {"test": ["CMD", "ls", "/missing"], "interval": "1s", "retries": 2}
    project["services"]["web"]["depends_on"] = {"db": {"condition": "service_healthy"}}
    pair.write("compose.yaml", project)
    pair.only_pryvd("compose down -v --yes")
    started = time.monotonic()
    pair.only_pryvd("compose up -d", code=1, says="because db is unhealthy")
    assert time.monotonic() - started < 25, "the deploy waited longer than the health check allows"


def scaled(pair: Pair) -> None:
    """The two programs name copies differently, so only their number is compared."""
    install(pair)
    for option, count in (("--scale web=3", 3), ("--scale web=2", 2), ("", 1)):
        for side in (pair.docker, pair.pryvd):
            result = side.shell(f"compose up -d {option} && compose exec -T --index {count} web true")
            assert result.returncode == 0, result
            lab.until(f"{count} copies run", lambda: side.count("web") == count)
    pair.compare()


def built(pair: Pair) -> None:
    """An image is built when it is missing or when the user asks. Each build has its own id, so only its content is compared."""
    pair.use_laptop_engine()
    pair.write("app/Dockerfile", f"FROM {HOST}/app:1\nARG EDITION=plain\nENV EDITION=$EDITION\nCOPY source /\n")
    web = service("web", "1", "./files", build="app")
    del web["image"]
    pair.write("compose.yaml", {"services": {"web": web}, "x-pryvd": {"update": {"healthy_for": "0s"}}})
    for side in (pair.docker, pair.pryvd):
        for line, expected in (
            ("echo 1 >app/source; compose up -d; compose exec", "1 plain"),
            ("echo 2 >app/source; compose up -d; compose exec", "1 plain"),
            ("compose build --build-arg EDITION=gold; compose exec", "1 plain"),
            ("compose run --rm", "2 gold"),
            ("compose up -d; compose exec", "2 gold"),
            ("echo 3 >app/source; compose up -d --build; compose exec", "3 plain"),
            ("rm app/source; compose up -d --build && exit 1; compose exec", "3 plain"),
        ):
            result = side.shell(f"set -e; {line} -T web sh -c 'echo $(cat /source) $EDITION'")
            assert result.stdout.endswith(f"{expected}\n"), result


def login(pair: Pair) -> None:
    """Only the laptop has a login for the registry."""
    install(pair, tag="login")
    Registry.publish("login", "private")
    pair.use_laptop_engine()
    Registry.needs_login = True
    pair.only_pryvd("compose up -d", code=1, says="registry_login")
    user, password = LOGIN.split(":")
    lab.run(*docker(pair.docker.machines[0]), "login", "-u", user, "--password-stdin", HOST, text=password)
    pair.only_pryvd("compose up -d")
    pair.run("compose up -d")
    Registry.publish("login", "private again")
    pair.only_pryvd("compose pull && compose up -d && compose exec -T web sh -c 'echo $RELEASE'", says="private again")
    Registry.needs_login = False


def roles(pair: Pair) -> None:
    """A one-off container needs the rights of a deploy, and is audited."""
    install(pair, tool=service("tool", "1", "files", profiles=["tools"], privileged=True))
    pair.use_laptop_engine()
    pair.only_pryvd("pryvd namespace create staging")
    for role in ("deploy", "view"):
        pair.only_pryvd(f"pryvd access grant {role}er --role {role} --namespace staging >{role}.key")
        pair.only_pryvd(f"TO=; pryvd context add {role} {pair.pryvd.running[0].address} --credential-file {role}.key")
    deployer, viewer = "TO='--context deploy'; compose", "TO='--context view'; compose"
    pair.only_pryvd(f"{deployer} run --rm -e SETTING=hush web migrate audited && compose up -d && compose stop web && compose start web")
    pair.only_pryvd(f"{deployer} run --rm tool true || echo refused", says="privileged")
    pair.only_pryvd(f"{viewer} ps", says="web")
    for command in ("run --rm --no-deps web true", "exec web true", "stop web", "pull", "down -v --yes"):
        pair.only_pryvd(f"{viewer} {command}", code=1, says="role")
    lab.until("the run is audited", lambda: "migrate audited" in pair.pryvd.shell("pryvd audit --who deployer -o json").stdout)
    assert "hush" not in pair.pryvd.shell("pryvd audit -o json").stdout


ALL = (files, mastodon, hooks, protective_keys, synapse, zulip, ghost, plausible, immich, profiles, kept, shuffled, regret, streams, bare, options, scaled, built, login, roles, safeguards, failover)
