"""A customer who orders over HTTPS at a steady rate and never repeats a request."""

import concurrent.futures
import ctypes
import dataclasses
import http.client
import itertools
import json
import pathlib
import socket
import ssl
import threading
import time

import lab
from story.provider import HOST_NAME, Provider

INTERVAL = 0.25
CONNECT_TIMEOUT = 1
ANSWER_TIMEOUT = 10
CLONE_NEWNET = 0x40000000


@dataclasses.dataclass(frozen=True)
class Order:
    item: str
    sent: float
    answered: float
    # Empty if the shop confirmed the order.
    error: str


class RequestFailed(lab.Failed):
    """The shop did not answer with status 200."""


def longest_outage(orders: list[Order]) -> float:
    """The longest time in seconds in which no order was confirmed. It includes the time for which requests hung."""
    times = [order.sent for order in orders[:1] + orders[-1:]] + [order.answered for order in orders if not order.error]
    return max((later - earlier for earlier, later in itertools.pairwise(sorted(times))), default=0)


def enter_network(namespace: str) -> None:
    """Moves the calling thread into a network namespace."""
    with open(f"/run/netns/{namespace}") as file:
        if ctypes.CDLL(None, use_errno=True).setns(file.fileno(), CLONE_NEWNET) != 0:
            raise OSError(ctypes.get_errno(), f"cannot enter the network {namespace}")


class Customer:
    def __init__(self, provider: Provider, namespace: str, authority: pathlib.Path) -> None:
        self._provider = provider
        self._tls = ssl.create_default_context(cafile=authority)
        self._pool = concurrent.futures.ThreadPoolExecutor(64, initializer=enter_network, initargs=(namespace,))
        self._orders: list[concurrent.futures.Future[Order]] = []
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._keep_ordering)

    def start(self) -> None:
        self._thread.start()

    def close(self) -> None:
        self._stop.set()
        if self._thread.is_alive():
            self._thread.join()
        self._pool.shutdown()

    def orders(self) -> list[Order]:
        """Waits for the outcome of all orders that were sent so far."""
        return [order.result() for order in list(self._orders)]

    def look(self, address: str) -> dict:
        """Returns the shop's version and its list of orders, as one machine serves them."""
        return self._pool.submit(self._request, [address], "GET", None).result()

    def certificate(self, address: str) -> bytes:
        """Returns the certificate that one machine presents for the shop."""
        def fetch() -> bytes:
            try:
                with socket.create_connection((address, 443), ANSWER_TIMEOUT) as connection, self._tls.wrap_socket(connection, server_hostname=HOST_NAME) as secured:
                    return secured.getpeercert(binary_form=True)
            except OSError as failure:
                raise RequestFailed(f"{address}: {failure}") from failure

        return self._pool.submit(fetch).result()

    def _keep_ordering(self) -> None:
        while not self._stop.wait(INTERVAL):
            self._orders.append(self._pool.submit(self._order, len(self._orders)))

    def _order(self, number: int) -> Order:
        addresses = self._provider.addresses
        first = number % len(addresses)
        item, sent, error = f"item-{number}", time.time(), ""
        try:
            self._request(addresses[first:] + addresses[:first], "POST", item)
        except RequestFailed as failure:
            error = str(failure)
        return Order(item, sent, time.time(), error)

    def _request(self, addresses: list[str], method: str, body: str | None) -> dict:
        """Like a browser, tries the next address only if it cannot connect."""
        for address in addresses:
            try:
                connection = socket.create_connection((address, 443), CONNECT_TIMEOUT)
            except OSError:
                continue
            try:
                return self._exchange(connection, method, body)
            except (OSError, http.client.HTTPException) as failure:
                raise RequestFailed(f"{address}: {failure}") from failure
        raise RequestFailed(f"cannot connect to {', '.join(sorted(addresses))}")

    def _exchange(self, connection: socket.socket, method: str, body: str | None) -> dict:
        connection.settimeout(ANSWER_TIMEOUT)
        with connection, self._tls.wrap_socket(connection, server_hostname=HOST_NAME) as secured:
            client = http.client.HTTPConnection(HOST_NAME)
            client.sock = secured
            client.request(method, "/orders", body)
            with client.getresponse() as response:
                answer = response.read()
            if response.status != 200:
                raise http.client.HTTPException(f"status {response.status}: {answer[:150]!r}")
            return json.loads(answer)
