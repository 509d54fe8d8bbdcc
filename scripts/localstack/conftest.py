"""Lets LocalStack's SQS, SNS, EventBridge and Scheduler tests run against one Polymq on loopback, without LocalStack itself."""
import ast
import importlib.abc
import importlib.machinery
import importlib.util
import json
import logging
import os
import socket
import sys
import types
import typing
from pathlib import Path
from unittest.mock import MagicMock

import boto3
import botocore.auth
import botocore.config
import botocore.credentials
import pytest
from botocore.exceptions import ClientError

BROKER = ("127.0.0.1", int(os.environ["POLYMQ_AWS_PORT"]))
ENDPOINT = "http://%s:%d" % BROKER
ROOT = Path(__file__).parent
CORE = ROOT / "localstack-core"
ACCOUNT, OTHER_ACCOUNT = "000000000000", "000000000002"
# Snapshots mask a message's SenderId wherever it occurs, so the key must not be the account or a common word.
ACCESS_KEY, SECRET_KEY = "POLYMQRECORDEDCASES", "test"
REGION = "us-east-1"
SERVICES = ("events", "scheduler", "sqs", "sqs_query", "sns", "sts")
# LocalStack's modules and fixtures that are taken as they are. Its other modules are replaced by mocks.
MODULES = {
    "localstack.services.sqs.constants",
    "localstack.services.sqs.utils",
    "localstack.testing.aws.eventbus_utils",
    "localstack.testing.pytest.marking",
    "localstack.testing.snapshots.transformer_utility",
    "localstack.utils.aws.arns",
    "localstack.utils.aws.client",
    "localstack.utils.strings",
    "localstack.utils.sync",
    "localstack.utils.xray.trace_header",
}
FIXTURES = """clean_up cleanups create_role_event_bus_source_to_bus_target events_create_event_bus events_put_rule
    get_primary_secondary_client sns_create_topic sns_subscription sqs_as_events_target sqs_create_queue sqs_get_queue_arn
    sns_allow_topic_sqs_queue sns_create_sqs_subscription sns_topic sqs_collect_messages sqs_queue sqs_queue_exists
    sqs_receive_messages_delete sqs_receive_num_messages""".split()
FIXTURES_OF_OTHER_SERVICES = """create_lambda_function create_rest_apigw deploy_cfn_template firehose_create_delivery_stream infrastructure_setup
    kinesis_create_stream lambda_su_role s3_bucket s3_create_bucket s3_empty_bucket wait_for_stream_ready""".split()
# These tests expect other results from LocalStack than from AWS. Polymq must give AWS's.
AS_ON_AWS = ("test_message_retention", "test_marker_serialization_json_protocol")
# By the start of the test's name. The run fails if one of them passes. docs/reference/compatibility.md lists them too.
EXPECTED_FAILURES = {
    "test_inflight_message_requeue": "a message whose visibility timeout expires goes to the tail, as in KubeMQ",
    "test_list_queues_pagination": "expects LocalStack's queue URLs",
    "test_list_queues_multi_region_with_endpoint_strategy": "expects LocalStack's queue URLs",
    "test_endpoint_strategy_with_multi_region[off]": "expects LocalStack's queue URLs",
    "test_put_event_with_too_big_detail": "expects AWS's former size limit",
    "test_put_events_exceed_limit_ten_entries": "the error's text does not repeat the entries",
    "test_api_destinations[auth2]": "an OAuth endpoint must be a URL",
    "test_create_connection_with_auth[auth_params2]": "an OAuth connection is authorized at once",
}

real_connect = socket.socket.connect
real_getaddrinfo = socket.getaddrinfo


def connect_to_broker_only(self, address):
    if tuple(address[:2]) != BROKER:
        raise OSError(f"The tests may connect only to the broker, not to {address}")
    return real_connect(self, address)


def resolve_loopback_only(host, *args, **kwargs):
    if host != BROKER[0]:
        raise OSError(f"The tests may connect only to the broker, not to {host}")
    return real_getaddrinfo(host, *args, **kwargs)


socket.socket.connect = connect_to_broker_only
socket.getaddrinfo = resolve_loopback_only
# The model of SQS's Query protocol, which boto3 no longer has.
os.environ["AWS_DATA_PATH"] = str(CORE / "localstack/aws/data")


class MockModule(types.ModuleType):
    def __getattr__(self, name):
        if name.startswith("__"):
            raise AttributeError(name)
        return MagicMock(name=name)


class Finder(importlib.abc.MetaPathFinder, importlib.abc.Loader):
    def find_spec(self, name, path, target=None):
        if name in MODULES:
            return importlib.util.spec_from_file_location(name, CORE / f"{name.replace('.', '/')}.py")
        is_other_test = name.startswith("tests.aws.") and not any(
            (ROOT / f"{name.replace('.', '/')}{suffix}").exists() for suffix in ("", ".py")
        )
        if is_other_test or name.split(".")[0] in ("localstack", "aws_cdk"):
            return importlib.machinery.ModuleSpec(name, self, is_package=True)
        return None

    def create_module(self, spec):
        return MockModule(spec.name)

    def exec_module(self, module):
        pass


def define(module, **values):
    vars(importlib.import_module(module)).update(values)


sys.meta_path.insert(0, Finder())
sys.path.insert(0, str(ROOT))
define("localstack.config", DEFAULT_ENCODING="utf-8", internal_service_url=lambda: ENDPOINT)
define("localstack.testing.config", TEST_AWS_ACCESS_KEY_ID=ACCESS_KEY, TEST_AWS_SECRET_ACCESS_KEY=SECRET_KEY)
define("localstack.services.sqs.provider", MAX_NUMBER_OF_MESSAGES=10)
define("localstack.utils.net", IP_REGEX=r"(\d{1,3}\.){3}\d{1,3}")
define("localstack.testing.aws.util", is_aws_cloud=lambda: False)
define("localstack.utils.files", load_file=lambda path: Path(path).read_text())
define("localstack.utils.aws", arns=importlib.import_module("localstack.utils.aws.arns"))
define("localstack.utils.testutil", response_arn_matches_partition=lambda client, arn: arn.startswith("arn:aws:"))

from localstack.testing.pytest.marking import Markers
from localstack.utils.aws.client import SigningHttpClient
from localstack.utils.strings import short_uid, short_uid_from_seed, to_str
from localstack.utils.sync import poll_condition, retry

define("localstack.utils.common", short_uid=short_uid, short_uid_from_seed=short_uid_from_seed, poll_condition=poll_condition, retry=retry)
define("localstack.testing.pytest", markers=Markers)
define(
    "localstack.testing.aws.eventbus_utils",
    trigger_scheduled_rule=lambda *args, **kwargs: pytest.skip("needs LocalStack's own route"),
)

from localstack.testing.snapshots.transformer_utility import SNAPSHOT_BASIC_TRANSFORMER, SNAPSHOT_BASIC_TRANSFORMER_NEW, TransformerUtility
from localstack_snapshot.snapshots.transformer import RegexTransformer

pytest_plugins = ["localstack_snapshot.pytest.snapshot"]


def role_arn(name=None, account=ACCOUNT):
    return f"arn:aws:iam::{account}:role/{name or f'role-{short_uid()}'}"


def iam_of(account):
    """Polymq stores a role's ARN without evaluating it, so the tests need only a name for each role."""
    iam = MagicMock()
    iam.create_role = lambda RoleName=None, **_: {"Role": {"RoleName": RoleName, "Arn": role_arn(RoleName, account)}}
    return iam


class Clients:
    made = {}

    def __init__(self, account, region, endpoint_url=ENDPOINT, config=botocore.config.Config(), **_):
        self.account, self.region, self.endpoint_url, self.config = account, region, endpoint_url, config
        self.iam = iam_of(account)

    def __getattr__(self, service):
        if service not in SERVICES:
            pytest.skip(f"needs another service: {service}")
        key = (self.account, self.region, self.endpoint_url, self.config, service)
        if key not in self.made:
            self.made[key] = boto3.client(
                service.replace("_", "-"),
                endpoint_url=self.endpoint_url,
                region_name=self.region,
                aws_access_key_id=ACCESS_KEY if self.account == ACCOUNT else self.account,
                aws_secret_access_key=SECRET_KEY,
                config=botocore.config.Config(retries={"max_attempts": 0}, proxies={}).merge(self.config),
            )
        return self.made[key]


def http_client(service, region=REGION, signer_factory=botocore.auth.SigV4QueryAuth, **_):
    signer = signer_factory(botocore.credentials.Credentials(ACCESS_KEY, SECRET_KEY), service.removesuffix("_query"), region)
    return SigningHttpClient(signer, endpoint_url=ENDPOINT)


def add_fixture(name, make, scope="session"):
    globals()[f"fixture_{name}"] = pytest.fixture(name=name, scope=scope)(make)


def call_safe(function, args=(), kwargs=None):
    try:
        return function(*args, **(kwargs or {}))
    except Exception:
        return None


VALUES = {
    "account_id": ACCOUNT,
    "secondary_account_id": OTHER_ACCOUNT,
    "region_name": REGION,
    "secondary_region_name": "ap-southeast-1",
    "aws_client": Clients(ACCOUNT, REGION),
    "aws_client_factory": lambda region_name=REGION, **options: Clients(ACCOUNT, region_name, **options),
    "aws_http_client_factory": http_client,
    "secondary_aws_client_factory": lambda region_name=REGION, **_: Clients(OTHER_ACCOUNT, region_name),
    "create_iam_role_with_policy": lambda **_: role_arn(),
    "create_role_with_policy": lambda *_, **__: ("role", role_arn("role")),
    "create_role": iam_of(ACCOUNT).create_role,
    "create_policy": MagicMock(),
    "httpserver_listen_address": ("127.0.0.1", 0),
}
VALUES["aws_client_factory"].get_client = lambda service_name, region_name: getattr(Clients(ACCOUNT, region_name), service_name)
for name, value in VALUES.items():
    add_fixture(name, lambda value=value: value)
for name in FIXTURES_OF_OTHER_SERVICES:
    add_fixture(name, lambda name=name: pytest.skip(f"needs another service: {name}"), "function")

# The file of these fixtures imports most of LocalStack, so only their definitions are run.
source = ast.parse((CORE / "localstack/testing/pytest/fixtures.py").read_text())
definitions = [node for node in source.body if isinstance(node, ast.FunctionDef) and node.name in FIXTURES]
scope = {**vars(typing), **globals(), "LOG": logging.getLogger("fixtures")}
exec(compile(ast.Module(definitions, []), "fixtures.py", "exec"), scope)
globals().update({name: scope[name] for name in FIXTURES})


@pytest.fixture
def snapshot(request, _snapshot_session):
    _snapshot_session.transform = TransformerUtility
    for text, replacement in {ACCOUNT: "1" * 12, REGION: "<region>", "arn:aws:": "arn:<partition>:"}.items():
        _snapshot_session.add_transformer(RegexTransformer(text, replacement), priority=2)
    # Strict mode appends the name of its point to AWS's text.
    _snapshot_session.add_transformer(RegexTransformer(r" \(strict point [a-z0-9-]+\)", ""), priority=2)
    basic = SNAPSHOT_BASIC_TRANSFORMER_NEW if request.path.parent.name == "scheduler" else SNAPSHOT_BASIC_TRANSFORMER
    _snapshot_session.add_transformer(basic, priority=2)
    return _snapshot_session


@pytest.fixture(autouse=True)
def as_on_aws(request, monkeypatch):
    if request.node.name.startswith(AS_ON_AWS):
        monkeypatch.setattr(request.module, "is_aws_cloud", lambda: True)


def pytest_collection_modifyitems(items):
    for item in items:
        if item.get_closest_marker("aws_validated") is None:
            item.add_marker(pytest.mark.skip("not validated against AWS"))
        for start, reason in EXPECTED_FAILURES.items():
            if item.name.startswith(start):
                item.add_marker(pytest.mark.xfail(reason=reason, strict=True))
