"""Uses stomp.py in each version of the protocol, and prints what it saw as JSON. The argument is the port."""

import json
import queue
import sys

import stomp

ADDRESS = [("127.0.0.1", int(sys.argv[1]))]
TIMEOUT = 60


class Client(stomp.ConnectionListener):
    def __init__(self, kind):
        self.messages = queue.Queue()
        self.receipts = queue.Queue()
        self.connection = kind(ADDRESS, auto_decode=False)
        self.connection.set_listener("", self)
        self.connection.connect("guest", "guest", wait=True)

    def on_message(self, frame):
        self.messages.put(frame)

    def on_receipt(self, frame):
        self.receipts.put(frame)

    def confirmed(self, method, *args, **headers):
        getattr(self.connection, method)(*args, receipt="r", **headers)
        self.receipts.get(timeout=TIMEOUT)

    def next(self):
        return self.messages.get(timeout=TIMEOUT)


def scenario(version, kind):
    client = Client(kind)
    connection = client.connection
    jobs, news = f"/queue/jobs-{version}", f"/topic/news-{version}"
    seen = {}

    def settle(method, frame, **more):
        ids = {"1.0": ["message-id"], "1.1": ["message-id", "subscription"], "1.2": ["ack"]}[version]
        getattr(connection, method)(*[frame.headers[name] for name in ids], **more)

    connection.subscribe(jobs, id="jobs", ack="client-individual", headers={"prefetch-count": 1})
    connection.send(jobs, b"\x00\xff", headers={"persistent": "true", "at": "12:30"})
    first = client.next()
    seen["first"] = [list(first.body), first.headers["at"]]
    if version != "1.0":
        settle("nack", first)
        first = client.next()
        seen["redelivered"] = first.headers["redelivered"]

    aborted = connection.begin()
    connection.send(jobs, "never", transaction=aborted)
    connection.abort(aborted)
    committed = connection.begin()
    settle("ack", first, transaction=committed)
    connection.send(jobs, "next", transaction=committed)
    connection.commit(committed)
    seen["committed"] = client.next().body.decode()

    durable = {"durable": "true", "auto-delete": "false"}
    client.confirmed("subscribe", news, id="news", headers=durable)
    client.confirmed("unsubscribe", id="news")
    client.confirmed("send", news, "while away")
    connection.subscribe(news, id="news", headers=durable)
    seen["durable"] = client.next().body.decode()

    service = Client(kind)
    service.connection.subscribe(f"/queue/ask-{version}", id="ask")
    connection.send(f"/queue/ask-{version}", "question", headers={"reply-to": "/temp-queue/answers"})
    service.connection.send(service.next().headers["reply-to"], "answer")
    seen["reply"] = client.next().body.decode()
    for one in (client, service):
        one.connection.disconnect()
    return seen


KINDS = {"1.0": stomp.Connection10, "1.1": stomp.Connection11, "1.2": stomp.Connection12}
print(json.dumps({version: scenario(version, kind) for version, kind in KINDS.items()}))
