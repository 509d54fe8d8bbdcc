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
from ._types import ExpectationFailed, Json, PolymqError, PolymqWarning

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
        self._address = urlsplit(process.ready["endpoints"]["api"]).netloc
        self._headers = {"Authorization": f"Bearer {token}"} if token else {}
        self.stopped = False

    def call(self, method: str, route: str, request: object = None) -> Json:
        # By now, another test's broker may have the port.
        if self.stopped:
            raise PolymqError("The test broker has been stopped.")
        body = None if request is None else json.dumps(request, allow_nan=False, default=_refuse).encode()
        try:
            with closing(HTTPConnection(self._address, timeout=CALL_SECONDS_MAX)) as connection:
                connection.request(method, f"/api/v1/test/{route}", body, self._headers)
                response = connection.getresponse()
                answer: Json = json.loads(response.read() or "{}")
        except (OSError, HTTPException, ValueError) as error:
            raise PolymqError(f"Polymq does not answer: {error}\n{''.join(self._process.log)}") from None
        if response.status in (HTTPStatus.REQUEST_TIMEOUT, HTTPStatus.CONFLICT):
            raise ExpectationFailed(answer["message"])
        if response.status >= HTTPStatus.MULTIPLE_CHOICES:
            raise PolymqError(answer["message"])
        return answer
