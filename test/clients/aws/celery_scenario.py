"""A Celery worker over SQS, in a process of its own; prints the results of its tasks as JSON."""

import json
import subprocess
import sys

from celery import Celery, chain

host = sys.argv[1].removeprefix("http://")
app = Celery("scenario", broker=f"sqs://AKIDEXAMPLE:secret@{host}")
app.conf.update(
    task_acks_late=True,
    task_default_queue="celery-scenario",
    broker_transport_options={"is_secure": False, "region": "us-east-1", "wait_time_seconds": 1},
)


@app.task(name="flaky", bind=True, max_retries=2)
def flaky(self, x):
    if self.request.retries < 1:
        raise self.retry(countdown=0.2)
    return x * 2


@app.task(name="report")
def report(x):
    print(x, file=sys.__stdout__, flush=True)


if sys.argv[2:] == ["worker"]:
    app.worker_main(["--quiet", "worker", "--pool=solo", "--loglevel=ERROR"])
else:
    for x in range(3):
        chain(flaky.s(x), report.s())()
    with subprocess.Popen([sys.executable, *sys.argv, "worker"], stdout=subprocess.PIPE) as worker:
        try:
            print(json.dumps(sorted(int(worker.stdout.readline()) for _ in range(3))))
        finally:
            worker.kill()
