"""The calls of a broker for asyncio. Get them from its attribute `aio`."""

from collections.abc import Sequence
from datetime import UTC, datetime
from typing import Literal, Unpack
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
    Search,
    Trace,
)

__tracebackhide__ = True


class AsyncBroker:
    """The calls of `Broker` as coroutines. The application's tasks keep running while they wait."""

    def __init__(self, api: Api, process: Process) -> None:
        self._api = api
        self._process = process
        self.clock = AsyncClock(api)
        self.faults = AsyncFaults(api)

    async def wait_for_message(self, channel: str = "*", **conditions: Unpack[Conditions]) -> Message:
        return to_message(await self._api.call_async("POST", "wait", to_query(channel, conditions)))

    async def expect_no_message(self, channel: str = "*", **conditions: Unpack[Conditions]) -> None:
        emit_warnings(await self._api.call_async("POST", "expect-no-message", to_query(channel, conditions)))

    async def wait_until_idle(self, channel: str = "*", **conditions: Unpack[IdleConditions]) -> None:
        emit_warnings(await self._api.call_async("POST", "idle", to_query(channel, conditions)))

    async def wait_for_consumer(self, channel: str, **conditions: Unpack[ConsumerConditions]) -> None:
        await self._api.call_async("POST", "consumer", to_request({"channel": channel, **conditions}))

    async def start_outage(self, mode: Literal["refuse", "hang"] = "refuse") -> None:
        await self._api.call_async("POST", "outage", {"mode": mode})

    async def end_outage(self) -> None:
        await self._api.call_async("DELETE", "outage")

    async def trace(self, id_or_text: str | None = None, /, **search: Unpack[Search]) -> Trace:
        return to_trace(await self._api.call_async("POST", "trace", to_search(id_or_text, search)))

    async def report(self) -> str:
        try:
            return "".join([(await self._api.call_async("GET", "report"))["text"], *self._process.log])
        except PolymqError as error:
            return str(error)

    async def reset(self, *, keep_resources: bool = False) -> None:
        emit_warnings(await self._api.call_async("POST", "reset", {"keepResources": keep_resources}))
        self._process.log.clear()


class AsyncClock:
    """The time that delays, visibility timeouts and TTLs follow."""

    def __init__(self, api: Api) -> None:
        self._api = api

    async def advance(self, seconds: Duration) -> None:
        await self._api.call_async("POST", "clock", to_request({"advance": seconds}))

    async def now(self) -> datetime:
        return datetime.fromtimestamp((await self._api.call_async("GET", "clock"))["now"] / 1000, UTC)


class AsyncFaults:
    """Injects duplicates, delays, errors and disconnects."""

    def __init__(self, api: Api) -> None:
        self._api = api

    async def add(self, channel: str, kind: str, **options: Unpack[FaultOptions]) -> Fault:
        request = to_request({"channel": channel, "kind": kind, **options})
        return to_fault(await self._api.call_async("POST", "faults", request))

    async def list(self) -> Sequence[Fault]:
        return [to_fault(fault) for fault in (await self._api.call_async("GET", "faults"))["faults"]]

    async def remove(self, fault_id: str) -> None:
        await self._api.call_async("DELETE", f"faults/{quote(fault_id, safe='')}")

    async def clear(self) -> None:
        await self._api.call_async("DELETE", "faults")
