import asyncio
import json
import os
import warnings
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Literal, Self, Unpack
from urllib.parse import quote

from ._api import Api, emit_warnings, to_fault, to_message, to_query, to_request, to_search, to_trace
from ._process import Process
from ._types import (
    Conditions,
    ConsumerConditions,
    Duration,
    Fault,
    FaultOptions,
    IdleConditions,
    Message,
    PolymqError,
    PolymqWarning,
    Search,
    Trace,
)
from .aio import AsyncBroker

__tracebackhide__ = True


class Broker:
    """Starts a broker in memory, on free loopback ports. Use it in a `with` block, or call `stop`.

    `config` is a dict in the shape of polymq.yaml, or the path of such a file. `imports` are files that
    declare resources, such as Terraform's. `token` is an administrator's, if authentication is on.
    `strict_points` adds or removes points: "NAME" enforces one, and "-NAME" turns one off.
    `standard_ports` opens the usual ports, such as 5672, in place of free ones.
    """

    def __init__(
        self,
        config: Mapping[str, object] | str | os.PathLike[str] | None = None,
        *,
        imports: Sequence[str | os.PathLike[str]] = (),
        protocols: Sequence[str] = (),
        strict: bool = True,
        strict_points: Sequence[str] = (),
        standard_ports: bool = False,
        token: str | None = None,
    ) -> None:
        if any(isinstance(names, str) for names in (imports, protocols, strict_points)):
            raise TypeError("strict_points, imports and protocols must be lists, not strings")
        flags = [f"--import={os.fspath(path)}" for path in imports]
        if protocols:
            flags.append(f"--only={','.join(protocols)}")
        if strict:
            flags.append("--strict")
        if strict_points:
            flags.append(f"--strict-points={','.join(strict_points)}")
        if standard_ports:
            flags.append("--standard-ports")
        with TemporaryDirectory(prefix="polymq-") as folder:
            if isinstance(config, Mapping):
                file = Path(folder, "config.json")
                file.write_text(json.dumps(dict(config)), encoding="utf-8")
                config = file
            if config is not None:
                flags.append(f"--config={os.fspath(config)}")
            self._process = Process(flags)
        self._api = Api(self._process, token)
        self.env: dict[str, str] = self._process.ready["env"]
        self.endpoints: dict[str, str] = self._process.ready["endpoints"]
        self.ports: dict[str, int] = self._process.ready["ports"]
        self.clock = Clock(self._api)
        self.faults = Faults(self._api)
        self.aio = AsyncBroker(self._api, self._process)

    def wait_for_message(self, channel: str = "*", **conditions: Unpack[Conditions]) -> Message:
        """Returns the first match since the last reset, or waits for one. It consumes nothing."""
        _warn_in_event_loop("wait_for_message")
        return to_message(self._api.call("POST", "wait", to_query(channel, conditions)))

    def expect_no_message(self, channel: str = "*", **conditions: Unpack[Conditions]) -> None:
        """Fails if a message has matched since the last reset, or matches within the timeout."""
        _warn_in_event_loop("expect_no_message")
        emit_warnings(self._api.call("POST", "expect-no-message", to_query(channel, conditions)))

    def wait_until_idle(self, channel: str = "*", **conditions: Unpack[IdleConditions]) -> None:
        """Waits until no message is ready or in flight, and no consumer group lags."""
        _warn_in_event_loop("wait_until_idle")
        emit_warnings(self._api.call("POST", "idle", to_query(channel, conditions)))

    def wait_for_consumer(self, channel: str, **conditions: Unpack[ConsumerConditions]) -> None:
        """Waits until a client is subscribed or polls. A Kafka group must be fetching its partitions."""
        _warn_in_event_loop("wait_for_consumer")
        self._api.call("POST", "consumer", to_request({"channel": channel, **conditions}))

    def start_outage(self, mode: Literal["refuse", "hang"] = "refuse") -> None:
        """Closes all clients' connections or leaves them unanswered, until `end_outage` or a reset."""
        self._api.call("POST", "outage", {"mode": mode})

    def end_outage(self) -> None:
        """Ends the outage. The ports serve again, on the same addresses."""
        self._api.call("DELETE", "outage")

    def trace(self, id_or_text: str | None = None, /, **search: Unpack[Search]) -> Trace:
        """Finds messages by an id, a word or the conditions of a search, and says what happened to them."""
        return to_trace(self._api.call("POST", "trace", to_search(id_or_text, search)))

    def report(self) -> str:
        """The trace and the broker's warnings since the last reset, or why they are not available."""
        try:
            return "".join([self._api.call("GET", "report")["text"], *self._process.log])
        except PolymqError as error:
            return str(error)

    def reset(self, *, keep_resources: bool = False) -> None:
        """Removes messages, traces, faults and, without `keep_resources`, all undeclared resources."""
        emit_warnings(self._api.call("POST", "reset", {"keepResources": keep_resources}))
        self._process.log.clear()

    def keep_open(self) -> None:
        """With POLYMQ_KEEP_OPEN_SECONDS, the first call prints the link to the traces and waits that long."""
        self._process.keep_open()

    def stop(self) -> None:
        """Stops the broker. Calling it again does nothing."""
        self._api.stopped = True
        self._process.stop()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, _type: object, error: BaseException | None, _traceback: object) -> None:
        try:
            if isinstance(error, Exception):
                self.keep_open()
        finally:
            self.stop()


class Clock:
    """The time that delays, visibility timeouts and TTLs follow."""

    def __init__(self, api: Api) -> None:
        self._api = api

    def advance(self, seconds: Duration) -> None:
        """Moves the clock forward, and returns when everything that fell due has happened."""
        self._api.call("POST", "clock", to_request({"advance": seconds}))

    def now(self) -> datetime:
        return datetime.fromtimestamp(self._api.call("GET", "clock")["now"] / 1000, UTC)


class Faults:
    """Injects duplicates, delays, errors and disconnects."""

    def __init__(self, api: Api) -> None:
        self._api = api

    def add(self, channel: str, kind: str, **options: Unpack[FaultOptions]) -> Fault:
        """Without `count` and `probability`, the fault applies every time."""
        request = to_request({"channel": channel, "kind": kind, **options})
        return to_fault(self._api.call("POST", "faults", request))

    def list(self) -> Sequence[Fault]:
        return [to_fault(fault) for fault in self._api.call("GET", "faults")["faults"]]

    def remove(self, fault_id: str) -> None:
        self._api.call("DELETE", f"faults/{quote(fault_id, safe='')}")

    def clear(self) -> None:
        self._api.call("DELETE", "faults")


def _warn_in_event_loop(name: str) -> None:
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return
    warnings.warn(
        f"{name} blocks the running event loop, so your application cannot run while it waits. "
        f"Use `await polymq.aio.{name}(...)`.",
        PolymqWarning,
        stacklevel=3,
    )
