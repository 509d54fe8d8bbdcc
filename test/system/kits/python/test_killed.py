import os
import signal

# With polymq_autostart, a module can read the variables while it is imported.
BROKERS = os.environ["KAFKA_BROKERS"]


def test_killed(polymq):
    assert polymq.env["KAFKA_BROKERS"] == BROKERS
    print("The broker is", "running", flush=True)
    os.kill(os.getpid(), signal.SIGKILL)
