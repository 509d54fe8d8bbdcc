import signal
import time

import pytest


def test_interrupted(polymq, monkeypatch):
    monkeypatch.setattr(time, "sleep", lambda _: signal.default_int_handler(signal.SIGINT, None))
    pytest.fail("on purpose")
