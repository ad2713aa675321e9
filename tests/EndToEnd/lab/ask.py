"""ask.py HOST RATE CA ADDRESS...: requests https://HOST/ RATE times per second, each time on a new connection, until killed.
With WRITE=1 in the environment, every second request is a POST that contains its sequence number.

Prints one line per request: the start time in ms, the duration in ms, and the result. Like a browser, it starts with any of
the addresses and tries the next one if the connection is not accepted within a second.
"""
import itertools
import os
import socket
import ssl
import sys
import threading
import time

host, rate, authority, *addresses = sys.argv[1:]
trusted = ssl.create_default_context(cafile=authority)
# Some systems prefer P-384, with which 100 handshakes per second can use up two cores.
trusted.set_ecdh_curve("prime256v1")


def request(number):
    content = f"visit {number}" if os.environ.get("WRITE") and number % 2 else ""
    return f"{'POST' if content else 'GET'} / HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\nContent-Length: {len(content)}\r\n\r\n{content}".encode()


def answer(number):
    first = number % len(addresses)
    for address in addresses[first:] + addresses[:first]:
        try:
            connection = socket.create_connection((address, 443), timeout=1)
        except OSError:
            continue
        with connection:
            connection.settimeout(20)
            with trusted.wrap_socket(connection, server_hostname=host) as stream:
                stream.sendall(request(number))
                return b"".join(iter(lambda: stream.recv(65536), b"")).split(b"\r\n")[0].decode()
    return "no address accepted the connection"


def ask(number):
    began = time.time()
    try:
        said = answer(number)
    except OSError as failure:
        said = f"{type(failure).__name__}: {failure}"
    sys.stdout.write(f"{began * 1000:.0f} {(time.time() - began) * 1000:.0f} {said}\n")
    sys.stdout.flush()


due = time.monotonic()
for number in itertools.count():
    threading.Thread(target=ask, args=(number,), daemon=True).start()
    due += 1 / float(rate)
    time.sleep(max(0, due - time.monotonic()))
