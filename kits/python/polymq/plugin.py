"""The pytest plug-in. Each process has one broker, so every xdist worker has its own."""

from collections.abc import Generator, Iterator
from contextlib import ExitStack
from typing import Any

import pytest

from ._broker import Broker
from ._environment import export_variables
from ._types import PolymqError, PolymqWarning

# A failed start is kept too, so that it is not repeated for every test.
_SHARED = pytest.StashKey[Broker | PolymqError]()
_USED = pytest.StashKey[Broker]()
# Present while the variables of the shared broker are set.
_EXPORTED = pytest.StashKey[ExitStack]()


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addini("polymq_config", "Polymq's configuration file, relative to the root directory")
    parser.addini("polymq_imports", "files that declare resources, such as Terraform's", type="args")
    parser.addini("polymq_protocols", "the protocols to serve (default: all)", type="args")
    parser.addini("polymq_token", "an administrator's token, if authentication is on")
    parser.addini("polymq_strict", "fail on likely mistakes", type="bool", default=True)
    parser.addini("polymq_strict_points", "strict points to add or remove: NAME or -NAME", type="args")
    parser.addini("polymq_standard_ports", "open the usual ports, such as 5672", type="bool", default=False)
    parser.addini("polymq_keep_resources", "keep queues and topics between tests", type="bool", default=False)
    parser.addini("polymq_env_scope", "how long the variables stay set: test or session", default="session")
    parser.addini("polymq_autostart", "start before conftest.py is imported", type="bool", default=False)


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "polymq(**options): give the polymq fixture a broker of its own")
    if (scope := config.getini("polymq_env_scope")) not in ("test", "session"):
        raise pytest.UsageError(f"polymq_env_scope must be test or session, not {scope!r}")


@pytest.hookimpl(tryfirst=True)
def pytest_load_initial_conftests(early_config: pytest.Config) -> None:
    if early_config.getini("polymq_autostart"):
        started = _start_shared(early_config)
        if isinstance(started, PolymqError):
            raise pytest.UsageError(str(started))


def pytest_collection_finish(session: pytest.Session) -> None:
    if session.config.getini("polymq_env_scope") == "test":
        _restore_variables(session.config)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_teardown(item: pytest.Item) -> Generator[None, object, object]:
    try:
        return (yield)
    finally:
        if item.config.getini("polymq_env_scope") == "test":
            _restore_variables(item.config)


def pytest_runtest_setup(item: pytest.Item) -> None:
    """Sets the variables before fixtures of any scope create their clients."""
    names = getattr(item, "fixturenames", ())
    if "polymq_session" in names or ("polymq" in names and item.get_closest_marker("polymq") is None):
        started = _start_shared(item.config)
        if isinstance(started, Broker):
            item.stash[_USED] = started


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    if report.failed and _USED in item.stash:
        report.sections.append(("Polymq", item.stash[_USED].report()))
        try:
            item.stash[_USED].keep_open()
        except KeyboardInterrupt:
            # Raised here, it would drop this report, and the summary would show no failure.
            item.session.shouldstop = "Ctrl-C ended the wait after a failure"
    return report


@pytest.fixture(scope="session")
def polymq_session(pytestconfig: pytest.Config) -> Broker:
    """The broker of this process, without a reset. It is for fixtures that outlive one test."""
    started = _start_shared(pytestconfig)
    if isinstance(started, PolymqError):
        pytest.fail(str(started), pytrace=False)
    return started


@pytest.fixture
def polymq(request: pytest.FixtureRequest) -> Iterator[Broker]:
    """A broker without messages, whose variables are in os.environ."""
    marker = request.node.get_closest_marker("polymq")
    with ExitStack() as stack:
        if marker is None:
            broker: Broker = request.getfixturevalue("polymq_session")
            _export(request.config, broker)
            broker.reset(keep_resources=request.config.getini("polymq_keep_resources"))
        elif marker.args:
            pytest.fail("The polymq marker takes only keyword arguments, such as config=", pytrace=False)
        else:
            if request.config.getini("polymq_autostart"):
                request.node.warn(PolymqWarning("Clients created on import do not reach this test's broker"))
            broker = stack.enter_context(_run_broker(request.config, **marker.kwargs))
            stack.enter_context(export_variables(broker.env))
        request.node.stash[_USED] = broker
        yield broker


@pytest.fixture(autouse=True)
def _polymq_first(request: pytest.FixtureRequest) -> None:
    """Resets before the test's other fixtures, which may create queues and send messages."""
    if "polymq" in request.fixturenames:
        request.getfixturevalue("polymq")


def _start_shared(config: pytest.Config) -> Broker | PolymqError:
    if _SHARED not in config.stash:
        stack = ExitStack()
        stack.callback(_restore_variables, config)
        config.add_cleanup(stack.close)
        try:
            config.stash[_SHARED] = stack.enter_context(_run_broker(config))
        except PolymqError as error:
            config.stash[_SHARED] = error
    started = config.stash[_SHARED]
    if isinstance(started, Broker):
        _export(config, started)
    return started


def _export(config: pytest.Config, broker: Broker) -> None:
    if _EXPORTED not in config.stash:
        config.stash[_EXPORTED] = ExitStack()
        config.stash[_EXPORTED].enter_context(export_variables(broker.env))


def _restore_variables(config: pytest.Config) -> None:
    if _EXPORTED in config.stash:
        config.stash[_EXPORTED].close()
        del config.stash[_EXPORTED]


def _run_broker(settings: pytest.Config, /, **overrides: Any) -> Broker:
    file = settings.getini("polymq_config")
    options = {
        "config": settings.rootpath / file if file else None,
        "imports": [settings.rootpath / path for path in settings.getini("polymq_imports")],
        "protocols": settings.getini("polymq_protocols"),
        "strict": settings.getini("polymq_strict"),
        "strict_points": settings.getini("polymq_strict_points"),
        "standard_ports": settings.getini("polymq_standard_ports"),
        "token": settings.getini("polymq_token"),
    }
    return Broker(**(options | overrides))
