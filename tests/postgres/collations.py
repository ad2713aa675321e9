"""Images whose C libraries sort text differently."""

import os
from pathlib import Path

from lab import attempt, run, until
from shop import Shop

ROWS = 5000
FOUND = "select count(*) from person a where (select true from person b where b.name = a.name)"


def import_image(shop: Shop, name: str, order: str, version: str) -> str:
    """The C library of the image claims this version, and its en_US sorts as the locale 'order' does."""
    libc = next(path for path in run("tar", "-tf", "image.tar").split() if path.endswith("/libc.so.6"))
    own = (os.confstr("CS_GNU_LIBC_VERSION") or "").split()[1]
    for folder in (Path(name, libc).parent, Path(name, "usr/lib/locale")):
        folder.mkdir(parents=True, exist_ok=True)
    run("localedef", "-i", order, "-f", "UTF-8", f"{name}/usr/lib/locale/en_US.utf8")
    Path(name, libc).write_bytes(Path("/", libc).read_bytes().replace(f" {own}\0".encode(), f" {version}\0".encode()))
    Path(name, libc).chmod(0o755)
    run("sh", "-ec", f"cp image.tar {name}.tar; tar --delete -f {name}.tar {libc}; tar -rf {name}.tar -C {name} {libc} ./usr/lib/locale")
    settings = ["ENV LANG=en_US.utf8", "ENV PG_MAJOR=15", f"ENV PGDATA={shop.values['volume']}"]
    shop.any.import_image(f"localhost/{name}:1", f"{name}.tar", *settings, 'ENTRYPOINT ["docker-entrypoint.sh"]', 'CMD ["postgres"]')
    return f"localhost/{name}:1"


def create_with_old_library(shop: Shop) -> None:
    shop.apply(image=import_image(shop, "old", "C", "2.24"))
    shop.settle()
    shop.query(f"""create table person (name text primary key); insert into person
        select case when n % 2 = 0 then upper(md5(n::text)) else md5(n::text) end from generate_series(1, {ROWS}) n; analyze""")


def use_image(shop: Shop, image: str, version: str) -> None:
    assert "indexes are rebuilt" in shop.apply(image=image)
    shop.settle()
    assert shop.query(FOUND) == [(ROWS,)]
    assert shop.query("select distinct datcollversion from pg_database where datallowconn") == [(version,)]


def change_library(shop: Shop) -> None:
    """The indexes find every row with the new image, and again after the return to the old one."""
    use_image(shop, import_image(shop, "new", "en_US", "2.99"), "2.99")
    use_image(shop, "localhost/old:1", "2.24")


def fail_to_rebuild(shop: Shop) -> None:
    """An index that cannot be rebuilt raises an alert, whose advice ends it."""
    shop.query("""create table pairs (name text); insert into pairs values ('a'), ('a');
        create unique index late on pairs (name) where name < 'B'""")
    shop.apply(image=import_image(shop, "newer", "en_US", "2.98"))
    until("the alert", lambda: shop.has_alert("collation_changed"), 90, 2)
    assert 'could not create unique index "late"' in attempt(*shop.any.command("logs", "shop/db")).stdout
    shop.query("delete from pairs")
    shop.any.pryvd("component", "restart", "shop/db", "--yes")
    shop.settle()
    assert shop.query(FOUND) == [(ROWS,)]
    until("the end of the alert", lambda: not shop.has_alert("collation_changed"))


ALL = [create_with_old_library, change_library, fail_to_rebuild]
