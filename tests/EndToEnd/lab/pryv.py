"""A Pryv.io client. It trusts CERTIFICATE and rotates through the addresses in PROXIES, like round-robin DNS.
pryv.py CERTIFICATE PROXIES DOMAIN register USER   registers the user and prints the user's core
                                   write USER FILE  writes until killed; records each acknowledged event in FILE: MILLISECONDS ID TEXT
                                   fill USER FILE N writes N events, and records them in the same way
                                   check USER FILE  fails unless the core has each recorded event exactly once
                                   streams USER     creates the streams sleep, in diary, and money, each with a note and a series
                                   nest USER        moves the stream money into diary
                                   points USER      prints how many points the user's series have
                                   token USER       prints a token with full access to the user's data
                                   read USER TOKEN N prints the responses of the user's host name and of N cores
                                   delete USER KEY  deletes the account, as the admin interface does with the admin's key"""
import concurrent.futures
import http.client
import itertools
import json
import os
import socket
import ssl
import sys
import time

trusted, proxies, domain, command, user, *rest = sys.argv[1:]
tls = ssl.create_default_context(cafile=trusted)
ways = itertools.cycle(proxies.split(","))
password = f"secret of {user}"
WRITES_A_SECOND = 20
BATCH = 100

# Large batches are slow on a busy machine. The sequential writer uses a short timeout so that it retries soon.
SECONDS = 2 if command == "write" else 100


class Connection(http.client.HTTPSConnection):
    """A connection for a host name, made to the address of a proxy."""

    def __init__(self, host, way):
        super().__init__(host, context=tls)
        self.way = way

    def connect(self):
        connection = socket.create_connection((self.way, 443), 2)
        connection.settimeout(SECONDS)
        self.sock = tls.wrap_socket(connection, server_hostname=self.host)


def ask(host, method, path, body=None, token=None):
    """Returns the status and body, or 0 and the error if there is no response."""
    connection = Connection(f"{host}.{domain}", next(ways))
    headers = {"Content-Type": "application/json", "Origin": f"https://{host}.{domain}", **({"Authorization": token} if token else {})}
    try:
        connection.request(method, path, json.dumps(body) if body is not None else None, headers)
        reply = connection.getresponse()
        content = reply.read()
        return reply.status, json.loads(content or b"{}")
    except (OSError, ValueError, http.client.HTTPException) as problem:
        return 0, repr(problem)
    finally:
        connection.close()


def demand(wanted, *question):
    """Retries until the response has the wanted status, and returns its body."""
    for attempt in range(60):
        status, content = ask(*question)
        if status == wanted:
            return content
        time.sleep(0.5)
    sys.exit(f"{question}: {status} {content}")


def register():
    """Any core accepts a registration and assigns the user to the core with the fewest users."""
    new = {"appId": "pryvd-test", "username": user, "password": password, "email": f"{user}@example.com", "invitationToken": "enjoy", "languageCode": "en"}
    for attempt in range(10):
        status, content = ask("reg", "POST", "/users", new)
        # On a busy machine, an earlier attempt may have succeeded after its timeout.
        if status == 201 or "already-exists" in str(content):
            break
        time.sleep(0.5)
    else:
        sys.exit(f"no core takes {user}: {status} {content}")
    print(demand(200, "reg", "GET", f"/reg/cores?username={user}")["core"]["url"].split("//")[1].split(".")[0])


def access():
    """Returns an access token that stays valid when the user moves to another core, unlike a login token."""
    personal = demand(200, user, "POST", "/auth/login", {"username": user, "password": password, "appId": "pryvd-test"})["token"]
    everything = {"name": f"writer {os.getpid()}", "type": "shared", "permissions": [{"streamId": "*", "level": "manage"}]}
    return demand(201, user, "POST", "/accesses", everything, personal)["access"]["token"]


def create_stream(token: str) -> None:
    """Until the hook 'users' has reported a new user, a proxy asks only the cores of its own machine, which may answer 421."""
    deadline = time.monotonic() + 60
    while True:
        status, content = ask(user, "POST", "/streams", {"id": "diary", "name": "Diary"}, token)
        if status == 201 or "already-exists" in str(content):
            return
        print(f"creating the stream of {user}: {status} {content}", file=sys.stderr)
        if status not in (0, 421, 503) or time.monotonic() > deadline:
            sys.exit(1)
        time.sleep(0.5)


def write(file):
    token = access()
    create_stream(token)
    with open(file, "a", buffering=1, encoding="utf-8") as out:
        for number in itertools.count():
            text = f"{os.getpid()}-{number}"
            status, content = ask(user, "POST", "/events", {"streamIds": ["diary"], "type": "note/txt", "content": text}, token)
            if status == 201:
                out.write(f"{time.time_ns() // 1_000_000} {content['event']['id']} {text}\n")
            else:
                print(time.time_ns() // 1_000_000, status, str(content)[:200], flush=True)
            time.sleep(1 / WRITES_A_SECOND)


def fill(file, count):
    token = access()
    create_stream(token)

    def some(first):
        texts = [f"{os.getpid()}-{number}" for number in range(first, min(first + BATCH, int(count)))]
        calls = [{"method": "events.create", "params": {"streamIds": ["diary"], "type": "note/txt", "content": text}} for text in texts]
        return zip(texts, demand(200, user, "POST", "/", calls, token)["results"])

    with open(file, "a", encoding="utf-8") as out, concurrent.futures.ThreadPoolExecutor(4) as pool:
        for text, result in itertools.chain.from_iterable(pool.map(some, range(0, int(count), BATCH))):
            out.write(f"{time.time_ns() // 1_000_000} {result['event']['id']} {text}\n")


def streams() -> None:
    token = access()
    create_stream(token)
    for stream, parent in [("sleep", "diary"), ("money", None)]:
        demand(201, user, "POST", "/streams", {"id": stream, "name": stream, "parentId": parent}, token)
        demand(201, user, "POST", "/events", {"streamIds": [stream], "type": "note/txt", "content": stream}, token)
        series = demand(201, user, "POST", "/events", {"streamIds": [stream], "type": "series:count/generic"}, token)["event"]["id"]
        demand(200, user, "POST", f"/events/{series}/series", {"format": "flatJSON", "fields": ["deltaTime", "value"], "points": [[0, 7]]}, token)


def nest() -> None:
    demand(200, user, "PUT", "/streams/money", {"parentId": "diary"}, access())


def points() -> None:
    token = access()
    series = [event["id"] for event in demand(200, user, "GET", "/events?limit=1000", None, token)["events"] if event["type"].startswith("series:")]
    print(sum(len(demand(200, user, "GET", f"/events/{event}/series", None, token)["points"]) for event in series))


def read(token, cores):
    for host, path in [(user, "/events")] + [(f"core-{core}", f"/{user}/events") for core in range(int(cores))]:
        for attempt in range(60):
            status, content = ask(host, "GET", path, None, token)
            if status and status < 500:
                break
            time.sleep(0.3)
        else:
            sys.exit(f"{host} does not answer: {status} {content}")
        print(host, f"{len(content['events'])} events" if status == 200 else f"status {status}")


def delete(key):
    home = demand(200, "reg", "GET", f"/reg/cores?username={user}")["core"]["url"].split("//")[1].split(".")[0]
    demand(200, home, "DELETE", f"/users/{user}", None, key)


def check(file):
    with open(file, encoding="utf-8") as lines:
        written = dict(line.split()[1:] for line in lines)
    events = demand(200, user, "GET", "/events?limit=1000000&fromTime=0&toTime=9999999999&types[]=note/txt", None, access())["events"]
    found = [event["id"] for event in events]
    texts = {event["id"]: event["content"] for event in events}
    lost = [id for id, text in written.items() if texts.get(id) != text]
    print(f"{user}: {len(written)} events were acknowledged, {len(lost)} are lost, {len(found) - len(texts)} are duplicated")
    sys.exit(1 if lost or len(found) != len(texts) or not written else 0)


{"register": register, "write": write, "fill": fill, "check": check, "token": lambda: print(access()), "read": read, "delete": delete,
 "streams": streams, "nest": nest, "points": points}[command](*rest)
