"""Arguments: the port, the queue, and either `work` or an order, how many tasks to send and their countdown."""
import sys
import time

from celery import Celery

port, queue, order, *rest = sys.argv[1:]
app = Celery("shop", broker=f"amqp://guest:guest@127.0.0.1:{port}//")
app.conf.task_default_queue = queue


@app.task(name="handle")
def handle(body):
    if body == "hang":
        time.sleep(3600)


if order == "work":
    app.worker_main(["worker", "--concurrency=2", "--loglevel=ERROR"])
else:
    count, countdown = map(int, rest)
    for _ in range(count):
        handle.apply_async([order], countdown=countdown or None)
