"""customers.py CERTIFICATE RATE: sends RATE requests a second to shop.example. A failed request is not repeated.

Every second request is a POST that orders an item. Each line of the input lists the addresses to send requests to, and the program
exits when its input closes. It prints one line for each request: SECONDS, METHOD, ITEM, STATUS and TEXT, with tabs.
"""

import asyncio
import collections
import itertools
import ssl
import sys
import threading
import time

HOST = "shop.example"
TIMEOUT_SECONDS = 30

tls = ssl.create_default_context(cafile=sys.argv[1])
addresses = sys.stdin.readline().split()
idle = collections.defaultdict(list)


def read_addresses():
    global addresses
    for line in sys.stdin:
        addresses = line.split()


async def exchange(address, method, body):
    idle[address] = [connection for connection in idle[address] if not connection[0].at_eof()]
    is_reused = bool(idle[address])
    if is_reused:
        reader, writer = idle[address].pop()
    else:
        reader, writer = await asyncio.open_connection(address, 443, ssl=tls, server_hostname=HOST)
    writer.write(f"{method} /orders HTTP/1.1\r\nHost: {HOST}\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
    try:
        head = (await reader.readuntil(b"\r\n\r\n")).decode()
    except (ConnectionError, asyncio.IncompleteReadError):
        writer.close()
        if not is_reused:
            raise
        # The proxy closes idle connections when it reloads. A browser then sends the request on a new connection, too.
        idle[address].clear()
        return await exchange(address, method, body)
    text = await reader.readexactly(int(head.split("Content-Length: ")[1].split()[0]))
    idle[address].append((reader, writer))
    return head.split()[1], text.decode()


async def request(number):
    method, item = ("POST", f"item-{number}") if number % 2 else ("GET", "")
    address = addresses[number // 2 % len(addresses)]
    started = time.monotonic()
    try:
        status, text = await asyncio.wait_for(exchange(address, method, item), TIMEOUT_SECONDS)
    except (OSError, EOFError, IndexError) as error:
        status, text = "0", repr(error)
    if status != "200":
        text = f"at {time.strftime('%T')} from {address}: {' '.join(text.split())[:150]}"
    print(f"{time.monotonic() - started:.3f}", method, item, status, text, sep="\t", flush=True)


async def main():
    reader = threading.Thread(target=read_addresses)
    reader.start()
    started = time.monotonic()
    async with asyncio.TaskGroup() as requests:
        for number in itertools.takewhile(lambda _: reader.is_alive(), itertools.count()):
            # Requests that are overdue start together, so that a busy machine does not lower the rate.
            if (delay := started + number / int(sys.argv[2]) - time.monotonic()) > 0:
                await asyncio.sleep(delay)
            requests.create_task(request(number))


asyncio.run(main())
