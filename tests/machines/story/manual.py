"""The operator's commands, read from the tutorial and the guides. Run this file to print them.

They are read on import, so a page that has lost a command fails the story before any machine boots.
"""

import pathlib
import re
import shlex

DOCS = pathlib.Path(__file__).resolve().parents[3] / "docs"


def command(page: str, containing: str, without: str | None = None) -> tuple[str, ...]:
    """Returns the arguments of the first pryvd command in the page's sh blocks that contains the text.

    `without` is an example value at the end of the command, in whose place the story appends its own.
    """
    blocks = re.findall(r"^```sh\n(.*?)^```", (DOCS / page).read_text(), re.M | re.S)
    for line in "".join(blocks).splitlines():
        words = shlex.split(line, comments=True) if line.startswith("pryvd ") else []
        if f" {containing}" in " ".join(words):
            if without is not None and words.pop() != without:
                raise LookupError(f"docs/{page}: the story expects '{line}' to end with '{without}'")
            return tuple(words[1:])
    raise LookupError(f"docs/{page} has no command with '{containing}'")


def job_steps(page: str) -> list[str]:
    """Returns the shell commands of the CI job on the page."""
    steps = re.findall(r"^ +- run: (pryvd .*)", (DOCS / page).read_text(), re.M)
    if not steps:
        raise LookupError(f"docs/{page} has no CI job")
    return steps


CREATE = command("reference/installation.md", "cluster create")
ENABLE_HTTPS = command("guides/domains.md", "https enable")
FIRST_DEPLOY = command("tutorial.md", "up")
# The previous release has no 'up'.
APPLY = command("reference/updates.md", "component apply")
SET_UP_BACKUPS = command("guides/backups.md", "backup setup", without="/mnt/nas/backups")
SET_DRINK = command("guides/postgres.md", "set drink", without="tea")
GET_DRINK = command("guides/postgres.md", "get drink")
UPGRADE = command("guides/upgrading.md", "cluster upgrade")
DEPLOY = command("guides/deploying.md", "up")
REHEARSE = command("guides/deploying.md", "--rehearse")
REBOOT = command("guides/machines.md", "--reboot")
CREATE_STAGING = command("guides/staging.md", "namespace create")
DEPLOY_STAGING = command("guides/staging.md", "up")
GRANT_PREVIEWS = command("guides/staging.md", "access grant")
SHARE_PASSWORD = command("guides/staging.md", "var generate")
PREVIEW_JOB = job_steps("guides/staging.md")
GRANT = command("guides/access.md", "access grant ci")
AUDIT = command("guides/access.md", "audit --who ci")
REVOKE = command("guides/access.md", "access revoke ci")
ROTATE_KEYS = command("guides/keys.md", "--new-recovery-key")
BACK_UP = command("guides/backups.md", "backup create")
RESTORE_AT = command("guides/restoring.md", "restore shop --at", without="10 minutes ago")
REPLACE = command("guides/lost-machine.md", "node add", without="root@n3")
DRAIN = command("guides/machines.md", "node drain", without="n2")
UNDRAIN = command("guides/machines.md", "node restore", without="n2")
ENABLE_DNS = command("guides/domains.md", "dns enable")
FAILOVER_DRILL = command("guides/failover.md", "--drill")
DRILL = command("guides/lost-cluster.md", "--drill")
RESTORE_CLUSTER = command("guides/lost-cluster.md", "cluster restore")

if __name__ == "__main__":
    for name, value in list(globals().items()):
        if isinstance(value, tuple):
            print(f"{name:16} pryvd {shlex.join(value)}")
