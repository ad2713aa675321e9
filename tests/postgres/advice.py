"""Each step loses the database in another way, and runs the command that pryvd advises. run.py then compares the rows."""

import re
import shlex

import psycopg2
from archive import pass_second, utc
from backups import newest, set_up_backups
from lab import Machine, attempt, say, until
from shop import Shop

DATABASE = "shop.db/0"


def home_of(shop: Shop) -> Machine:
    [node] = [item["node"] for item in until("a leader answers", shop.instances) if item["id"] == DATABASE]
    return next(machine for machine in shop.machines if machine.name == node)


def folder_of(machine: Machine) -> str:
    return f"{machine.data}/pryvd/homes/{DATABASE}"


def output_of(shop: Shop, *words: str) -> str:
    result = attempt(*shop.any.command(*words, seconds=30))
    return " ".join((result.stdout + result.stderr).split())


def follow(shop: Shop, source: str, beginning: str, *options: str, **placeholders: str) -> None:
    """Runs the command in the output of `source` that has this beginning."""
    pattern = f"'pryvd ({beginning}[^']*)'"
    command = until(f"the advice '{beginning}'", lambda: re.search(pattern, output_of(shop, *source.split())), 150, 1)[1]
    for name, value in placeholders.items():
        command = command.replace(name, value)
    say(f"  pryvd {command}")
    shop.any.pryvd(*shlex.split(command), *options)


def follow_explain(shop: Shop, beginning: str, *options: str, **placeholders: str) -> None:
    follow(shop, f"component explain {DATABASE}", beginning, *options, **placeholders)


def archive_all(shop: Shop) -> int:
    """Stops the writers, and returns a second at which the archive has all of their commits."""
    shop.history.await_commits()
    shop.history.writing.clear()
    pass_second()
    second = pass_second()
    until("the archive has all commits", lambda: newest(shop, "archive") > second, 150)
    until("the jobs end", lambda: "running" not in shop.any.pryvd("job", "list"), 150, 1)
    return second


def take_folder_away(shop: Shop) -> str:
    machine = home_of(shop)
    shop.any.pryvd("component", "stop", "shop", "--yes")
    machine.shell(f"rm -rf {machine.data}/elsewhere; mv {folder_of(machine)} {machine.data}/elsewhere")
    # The command waits for an instance that cannot become healthy.
    attempt(*shop.any.command("component", "start", "shop", seconds=5))
    return f"{machine.data}/elsewhere"


def replace_machine(shop: Shop, machine: Machine) -> None:
    machine.erase()
    machine.power_on()
    machine.join(next(other for other in shop.machines if other != machine))
    shop.history.writing.set()


def lose_machine(shop: Shop) -> Machine:
    machine = home_of(shop)
    machine.cut_power()
    follow(shop, "status", "node decommission", "--yes")
    return machine


def create_alone(shop: Shop) -> None:
    shop.others = "x-pryvd: { home: move }\n"
    shop.apply(line="archive: true")
    set_up_backups(shop)


def restore_lost_folder(shop: Shop) -> None:
    archive_all(shop)
    take_folder_away(shop)
    follow_explain(shop, "backup restore", "--yes")
    shop.history.writing.set()


def adopt_lost_folder(shop: Shop) -> None:
    folder = take_folder_away(shop)
    follow_explain(shop, "component adopt", "--yes", FOLDER=folder)


def put_folder_back(shop: Shop) -> None:
    folder, machine = take_folder_away(shop), home_of(shop)
    until("the advice", lambda: "Restore the folder" in output_of(shop, "component", "explain", DATABASE))
    machine.shell(f"mv -T {folder} {folder_of(machine)}")


def forget_lost_folder(shop: Shop) -> None:
    """The database starts empty, and its archive still has the rows."""

    def is_empty() -> bool:
        try:
            return shop.query("select count(*) from orders") == [(0,)]
        except (OSError, psycopg2.Error):
            return False

    second = archive_all(shop)
    take_folder_away(shop)
    follow_explain(shop, "component forget-data", "--yes")
    until("an empty database", is_empty)
    shop.any.pryvd("component", "restore", "shop/db", "--at", utc(second), "--yes")
    shop.history.writing.set()


def restore_all_lost(shop: Shop) -> None:
    archive_all(shop)
    machine = lose_machine(shop)
    follow(shop, "status", "backup restore", "--yes")
    replace_machine(shop, machine)


def restore_on_other_node(shop: Shop) -> None:
    archive_all(shop)
    machine = lose_machine(shop)
    follow_explain(shop, "backup restore", "--yes")
    replace_machine(shop, machine)


def adopt_moved_copy(shop: Shop) -> None:
    archive_all(shop)
    target = next(machine for machine in shop.machines if machine != home_of(shop))
    shop.any.pryvd("component", "move", DATABASE, "--to", target.name, "--yes")
    machine = lose_machine(shop)
    follow_explain(shop, r"component adopt \S+ --from n", "--yes")
    replace_machine(shop, machine)


def prefer_archive_to_moved_copy(shop: Shop) -> None:
    """The archive has the commits since the move, which the copy on the previous node lacks."""
    archive_all(shop)
    target = next(machine for machine in shop.machines if machine != home_of(shop))
    shop.any.pryvd("component", "move", DATABASE, "--to", target.name, "--yes")
    shop.history.writing.set()
    restore_all_lost(shop)


def fail_over_to_standby(shop: Shop) -> None:
    others, shop.others = shop.others, "x-pryvd: { home: move, standby: 5s }\n"
    shop.apply()
    second = archive_all(shop)

    def is_synced() -> bool:
        [standby] = [item.get("standby", {}) for item in shop.instances() if item["id"] == DATABASE]
        return int(standby.get("moment_ms", standby.get("momentMs", 0))) > second * 1000

    until("the standby has all commits", is_synced)
    machine = lose_machine(shop)
    follow_explain(shop, "failover", "--yes", "--machine-off")
    replace_machine(shop, machine)
    shop.others = others
    shop.apply()


def restore_over_old_disk(shop: Shop) -> None:
    """The machine returns to an image of its disk, which lacks commits that the archive has."""
    machine = home_of(shop)
    image = machine.save_disk()
    # After a change of the leader, only the count of starts reveals so young an image.
    machine.cut_power()
    machine.power_on()
    shop.settle()
    shop.history.await_commits()
    shop.any.pryvd("backup", "create")
    archive_all(shop)
    machine.cut_power()
    image.replace(machine.disk)
    machine.power_on()
    follow_explain(shop, "backup restore", "--yes")
    shop.history.writing.set()


def restore_damaged_page(shop: Shop) -> None:
    # The seconds between an earlier restore and the end of its backup are a gap in the archive.
    archive_all(shop)
    shop.history.writing.set()
    shop.query("create table prices as select generate_series(1, 1000) as price")
    shop.query("select count(*) from prices")
    shop.query("checkpoint")
    second = archive_all(shop)
    [(file,)] = shop.query("select current_setting('data_directory') || '/' || pg_relation_filepath('prices')")
    shop.any.pryvd("exec", "-T", "shop/db", "dd", f"of={file}", "bs=1", "seek=6000", "conv=notrunc", text="damage")
    assert attempt(*shop.any.command("backup", "create", "shop/db")).returncode
    follow(shop, "alert list", "restore", "--yes", TIME=utc(second))
    assert shop.query("select sum(price) from prices") == [(500_500,)]
    shop.history.writing.set()


def undo_restore(shop: Shop) -> None:
    """A restore from a named backup says what it leaves out, and how it is undone."""
    # The archive must get commits after the last backup.
    archive_all(shop)
    shop.history.writing.set()
    archive_all(shop)
    backup = re.findall(r"^([0-9a-f]{8}) ", shop.any.pryvd("backup", "list", DATABASE), re.MULTILINE)[0]
    result = attempt(*shop.any.command("backup", "restore", DATABASE, "--from", backup, "--yes"))
    assert result.returncode == 0 and "leaves out the commits" in result.stderr, result
    assert shop.query("select count(*) from orders")[0][0] < len(shop.history.acknowledged)
    shop.any.pryvd(*re.findall(r"'pryvd (restore --from \w+)'", result.stderr)[0].split(), "--yes")
    shop.history.writing.set()


ALL = [create_alone, restore_lost_folder, adopt_lost_folder, put_folder_back, forget_lost_folder, restore_all_lost, restore_on_other_node,
       adopt_moved_copy, prefer_archive_to_moved_copy, fail_over_to_standby, restore_over_old_disk,
       restore_damaged_page, undo_restore]
