"""user.py write|check gitea|blog: a user of Gitea or WordPress, who records each attempt to write in APP.jsonl.

write   uploads files until it is killed. In Gitea each file belongs to a new issue, and there are commits too.
        It also reads from the database at a steady rate, and records that in APP-visits.jsonl.
check   prints as JSON which of the user's rows, files and commits the application has, and which files do not open.

It runs in the laptop's folder, which has root.pem, APP.login (USER:PASSWORD) and the addresses of the machines in 'addresses'.
"""

import base64
import http.client
import itertools
import json
import pathlib
import socket
import ssl
import subprocess
import sys
import threading
import time
import urllib.parse
from collections.abc import Callable, Iterator
from typing import Any

VERB, APP = sys.argv[1:3]
HOST = {"gitea": "git.example.com", "blog": "blog.example.com"}[APP]
REPOSITORY = "/api/v1/repos/ana/notes"
TLS = ssl.create_default_context(cafile="root.pem")
LOGIN = "Basic " + base64.b64encode(pathlib.Path(f"{APP}.login").read_bytes().strip()).decode()
FAILURES = (OSError, ValueError, http.client.HTTPException)

# In seconds.
UPLOAD_INTERVAL, COMMIT_INTERVAL, VISIT_INTERVAL, CONNECT_TIMEOUT, ANSWER_TIMEOUT = 1, 15, 0.5, 1, 15
# A request to a machine that dies gets no answer. Like the next visitor, the next write does not wait for its timeout.
NEXT_VISITOR = 3

working_address = ""


class ApplicationError(OSError):
    """An answer that the applications give without their database, and that the proxy never gives itself."""


def connect() -> socket.socket:
    """Tries the addresses in turn, as a browser does."""
    global working_address
    for address in sorted(pathlib.Path("addresses").read_text().split(), key=lambda item: item != working_address):
        try:
            connection = socket.create_connection((address, 443), CONNECT_TIMEOUT)
        except OSError:
            continue
        working_address = address
        return connection
    raise OSError("no machine accepts connections")


def request(method: str, path: str, body: bytes | dict | None = None, headers: dict[str, str] | None = None) -> bytes:
    if isinstance(body, dict):
        body, headers = json.dumps(body).encode(), {"Content-Type": "application/json"}
    with connect() as plain:
        plain.settimeout(ANSWER_TIMEOUT)
        connection = http.client.HTTPConnection(HOST)
        connection.sock = TLS.wrap_socket(plain, server_hostname=HOST)
        connection.request(method, path, body, {"Authorization": LOGIN} | (headers or {}))
        answer = connection.getresponse()
        data = answer.read()
        connection.close()
    if answer.status >= 300:
        failure = ApplicationError if answer.status in (401, 500) else OSError
        raise failure(f"{answer.status} {data[:150]!r}")
    return data


def call(method: str, path: str, body: bytes | dict | None = None, headers: dict[str, str] | None = None) -> Any:
    return json.loads(request(method, path, body, headers))


def content_of(name: str) -> bytes:
    return f"{name}\n".encode() * 2000


def attempt(kind: str, name: str, action: Callable[[], Any]) -> Any:
    entry, answer = {"kind": kind, "name": name, "sent": time.time(), "error": ""}, None
    try:
        answer = action()
    except FAILURES as failure:
        entry["error"] = repr(failure)
    with open(f"{APP}-visits.jsonl" if kind == "visit" else f"{APP}.jsonl", "a") as record:
        print(json.dumps(entry | {"answered": time.time()}), file=record)
    return answer


def upload(name: str) -> None:
    if APP == "blog":
        headers = {"Content-Disposition": f"attachment; filename={name}", "Content-Type": "text/plain"}
        attempt("file", name, lambda: call("POST", "/?rest_route=/wp/v2/media", content_of(name), headers))
    elif issue := attempt("row", name, lambda: call("POST", f"{REPOSITORY}/issues", {"title": name})):
        form = b'--x\r\nContent-Disposition: form-data; name="attachment"; filename="%s"\r\n\r\n%s\r\n--x--\r\n' % (name.encode(), content_of(name))
        headers = {"Content-Type": "multipart/form-data; boundary=x"}
        attempt("file", name, lambda: call("POST", f"{REPOSITORY}/issues/{issue['number']}/assets", form, headers))


def commit(name: str) -> None:
    attempt("commit", name, lambda: call("POST", f"{REPOSITORY}/contents/{name}", {"content": base64.b64encode(name.encode()).decode()}))


def repeat(action: Callable[[str], None], interval: float) -> None:
    while True:
        started = time.monotonic()
        visit = threading.Thread(target=action, args=[f"f{time.time_ns() // 10**6}.txt"])
        visit.start()
        visit.join(NEXT_VISITOR)
        time.sleep(max(interval / 4, interval - (time.monotonic() - started)))


def visit_steadily() -> None:
    """No visit waits for an earlier one, so an outage counts with all of its length."""
    path = {"gitea": REPOSITORY, "blog": "/?rest_route=/wp/v2/users/me"}[APP]
    while True:
        threading.Thread(target=attempt, args=("visit", path, lambda: call("GET", path)), daemon=True).start()
        time.sleep(VISIT_INTERVAL)


def pages(path: str, size: int) -> Iterator[dict]:
    for offset in itertools.count(0, size):
        items = call("GET", path.format(size=size, offset=offset))
        yield from items
        if len(items) < size:
            return


def list_issues() -> list[list[str]]:
    """Returns each issue's title, and the name and id of its file. Gitea's API would need minutes for thousands of issues."""
    query = "select issue.name, attachment.name, uuid from issue left join attachment on issue_id = issue.id"
    command = ["pryvd", "exec", "-T", "gitea/db", "--", "psql", "-U", "gitea", "-Atc", query]
    return [line.split("|") for line in subprocess.check_output(command, stdin=subprocess.DEVNULL, text=True).splitlines()]


def opens(name: str, url: str) -> bool:
    try:
        return request("GET", urllib.parse.urlsplit(url).path) == content_of(name)
    except FAILURES:
        return False


def check(since: float) -> dict[str, list[str]]:
    """Only the files that were uploaded since the given time are downloaded."""
    found: dict[str, list[str]] = {"row": [], "commit": []}
    if APP == "blog":
        media = pages("/?rest_route=/wp/v2/media&_fields=source_url&orderby=id&order=asc&per_page={size}&offset={offset}", 100)
        urls = {item["source_url"].split("/")[-1]: item["source_url"] for item in media}
    else:
        issues = list_issues()
        found["row"] = [title for title, _, _ in issues]
        found["commit"] = [item["path"] for item in call("GET", f"{REPOSITORY}/git/trees/main")["tree"]]
        urls = {name: f"/attachments/{uuid}" for _, name, uuid in issues if name}
    broken = [name for name, url in urls.items() if int(name[1:14]) >= since * 1000 and not opens(name, url)]
    return found | {"file": [name for name in urls if name not in broken], "broken": broken}


if VERB == "check":
    print(json.dumps(check(float(sys.argv[3]))))
else:
    threading.Thread(target=visit_steadily, daemon=True).start()
    if APP == "gitea":
        threading.Thread(target=repeat, args=(commit, COMMIT_INTERVAL), daemon=True).start()
    repeat(upload, UPLOAD_INTERVAL)
