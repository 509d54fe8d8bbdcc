import asyncio
import json
import warnings
from collections.abc import Mapping
from contextlib import closing
from datetime import timedelta
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException
from typing import Any
from urllib.parse import urlsplit

from ._process import Process
from ._types import ExpectationFailed, Fault, Json, Message, PolymqError, PolymqWarning, Trace

__tracebackhide__ = True

# Longer than the longest wait that the broker accepts.
CALL_SECONDS_MAX = 660


def to_request(arguments: Mapping[str, Any]) -> Json:
    """Renames keyword arguments to the API's fields. The broker checks them, and refuses a None."""
    request: Json = {}
    for name, value in arguments.items():
        if name in ("timeout", "delay", "advance"):
            duration = value if isinstance(value, timedelta) else timedelta(seconds=value)
            request[f"{name}Ms"] = round(duration.total_seconds() * 1000)
        else:
            request["messageId" if name == "message_id" else name] = value
    return request


def to_query(channel: str, conditions: Mapping[str, object]) -> Json:
    return to_request(conditions if channel == "*" else {"channel": channel, **conditions})


def to_search(id_or_text: str | None, search: Mapping[str, object]) -> object:
    if id_or_text is not None and search:
        raise TypeError("trace takes a string or conditions. To combine them, pass the string as text=")
    return search if id_or_text is None else id_or_text


def to_message(found: Json) -> Message:
    return Message(
        channel=found["channel"],
        event=found["event"],
        message_id=found["messageId"],
        body=found.get("body"),
        json=found.get("json"),
        attributes=found.get("attributes", {}),
        raw=found,
    )


def to_trace(found: Json) -> Trace:
    return Trace(*(found.get(name, []) for name in ("events", "waiting", "messages", "warnings")))


def to_fault(fault: Json) -> Fault:
    return Fault(fault["id"], fault["channel"], fault["kind"], fault["applied"], fault.get("seed"))


def emit_warnings(answer: Json) -> Json:
    for text in answer.get("warnings", []):
        warnings.warn(text, PolymqWarning, stacklevel=3)
    return answer


def _refuse(value: object) -> None:
    raise TypeError(f"Cannot match {type(value).__name__}. Give JSON values, and binary keys in Base64")


class Api:
    """Calls the test API. Unlike urllib, http.client uses no proxy."""

    def __init__(self, process: Process, token: str | None) -> None:
        self._process = process
        self._address = urlsplit(process.ready["endpoints"]["api"])
        self._headers = {"Authorization": f"Bearer {token}"} if token else {}
        self.stopped = False

    def call(self, method: str, route: str, request: object = None) -> Json:
        body = self._encode(request)
        try:
            with closing(HTTPConnection(self._address.netloc, timeout=CALL_SECONDS_MAX)) as connection:
                connection.request(method, f"/api/v1/test/{route}", body or None, self._headers)
                response = connection.getresponse()
                return _read_answer(response.status, response.read())
        except (OSError, HTTPException, ValueError) as error:
            raise self._no_answer(error) from None

    async def call_async(self, method: str, route: str, request: object = None) -> Json:
        """Uses no thread, so cancelling the task also ends the wait in the broker."""
        body = self._encode(request)
        headers = {"Host": self._address.netloc, "Content-Length": len(body), **self._headers}
        # An answer in HTTP/1.0 has no chunks, and ends with its connection.
        lines = [f"{method} /api/v1/test/{route} HTTP/1.0", *(f"{k}: {v}" for k, v in headers.items())]
        try:
            reader, writer = await asyncio.open_connection(self._address.hostname, self._address.port)
            with closing(writer):
                writer.write("\r\n".join([*lines, "", ""]).encode() + body)
                async with asyncio.timeout(CALL_SECONDS_MAX):
                    response = await reader.read()
            head, separator, content = response.partition(b"\r\n\r\n")
            if not separator:
                raise ConnectionError("the connection was closed")
            return _read_answer(int(head.split()[1]), content)
        except (OSError, ValueError) as error:
            raise self._no_answer(error) from None

    def _encode(self, request: object) -> bytes:
        # By now, another test's broker may have the port.
        if self.stopped:
            raise PolymqError("The test broker has been stopped.")
        return b"" if request is None else json.dumps(request, allow_nan=False, default=_refuse).encode()

    def _no_answer(self, error: Exception) -> PolymqError:
        return PolymqError(f"Polymq does not answer: {error}\n{''.join(self._process.log)}")


def _read_answer(status: int, content: bytes) -> Json:
    answer: Json = json.loads(content or "{}")
    if status in (HTTPStatus.REQUEST_TIMEOUT, HTTPStatus.CONFLICT):
        raise ExpectationFailed(answer["message"])
    if status >= HTTPStatus.MULTIPLE_CHOICES:
        raise PolymqError(answer["message"])
    return answer
