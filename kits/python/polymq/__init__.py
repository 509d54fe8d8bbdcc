"""A private Polymq broker for tests. With pytest, use the `polymq` fixture."""

from ._broker import Broker, Clock, Faults
from ._types import ExpectationFailed, Fault, Message, PolymqError, PolymqWarning, Trace

__all__ = [
    "Broker",
    "Clock",
    "ExpectationFailed",
    "Fault",
    "Faults",
    "Message",
    "PolymqError",
    "PolymqWarning",
    "Trace",
]
