from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import timedelta
from typing import Any, Literal, TypedDict

type Duration = float | timedelta
"""A number stands for seconds."""

type Json = dict[str, Any]
type Pairs = Mapping[str, str | float | bool]


class PolymqError(Exception):
    """The broker did not start, has stopped, or refused a call."""


class ExpectationFailed(AssertionError):
    """A wait timed out, or a message arrived that should not have."""


class PolymqWarning(UserWarning):
    """A likely mistake, which strict mode would have refused."""


class IdleConditions(TypedDict, total=False):
    timeout: Duration


class Conditions(IdleConditions, total=False):
    event: str
    message_id: str
    body: object
    text: str
    attributes: Pairs
    count: int


class ConsumerConditions(IdleConditions, total=False):
    group: str
    count: int


class Search(TypedDict, total=False):
    text: str
    fields: Pairs
    attributes: Pairs
    problems: bool
    channel: str


class FaultOptions(TypedDict, total=False):
    count: int
    probability: float
    seed: int
    operation: Literal["send", "receive", "ack"]
    delay: Duration
    error: str
    partial: bool


@dataclass(frozen=True)
class Message:
    """The event that matched, with its message. `raw` has all fields, such as `decoded` and `reason`."""

    channel: str
    event: str
    message_id: str
    body: str | None
    json: Any
    attributes: dict[str, str]
    raw: Json = field(repr=False)


@dataclass(frozen=True)
class Trace:
    """`events` and `waiting` are empty unless exactly one message was found."""

    events: list[Json]
    waiting: list[Json]
    messages: list[Json]
    warnings: list[str]


@dataclass(frozen=True)
class Fault:
    """An active fault. `applied` says how often it has applied."""

    id: str
    channel: str
    kind: str
    applied: int
    seed: int | None
