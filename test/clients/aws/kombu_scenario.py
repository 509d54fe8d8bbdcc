"""Kombu's SQS transport through the life of a queue; prints what each step came to as JSON."""

import json
import sys
from socket import timeout as Timeout

from kombu import Connection

url = sys.argv[1]
out = {}
options = {"is_secure": False, "region": "us-east-1", "wait_time_seconds": 1, "visibility_timeout": 60}
host = url.removeprefix("http://")

with Connection(f"sqs://AKIDEXAMPLE:secret@{host}", transport_options=options) as connection:
    queue = connection.SimpleQueue("kombu")
    queue.put({"n": 1})
    queue.put({"n": 2}, headers={"kind": "second"})
    got = []
    for _ in range(2):
        message = queue.get(timeout=20)
        got.append([message.payload, message.headers.get("kind")])
        message.ack()
    out["bodies"] = sorted(got, key=lambda one: one[0]["n"])
    queue.put({"n": 3})
    message = queue.get(timeout=20)
    message.requeue()
    again = queue.get(timeout=20)
    out["requeued"] = again.payload
    again.reject()
    out["purged"] = queue.clear() >= 0
    try:
        queue.get(timeout=1)
        out["empty"] = False
    except (Timeout, queue.Empty):
        out["empty"] = True
    queue.close()

print(json.dumps(out))
