import asyncio
import gzip
import json
import os
from datetime import timedelta
from pathlib import Path

import boto3
import pika
import pytest
from confluent_kafka import Producer

from polymq import Broker, ExpectationFailed, PolymqError, PolymqWarning


@pytest.fixture(scope="session")
def sqs():
    assert os.environ["AWS_ENDPOINT_URL"].startswith("http://127.0.0.1:")
    return boto3.resource("sqs")


@pytest.fixture
def orders(sqs):
    return sqs.get_queue_by_name(QueueName="orders")


@pytest.fixture
def extra(sqs):
    return sqs.create_queue(QueueName="extra")


def place_order(number):
    producer = Producer({"bootstrap.servers": os.environ["KAFKA_BROKERS"]})
    producer.produce("orders", json.dumps({"id": number, "total": 12}))
    producer.flush()


def test_kafka(polymq):
    place_order(7)
    assert polymq.wait_for_message("kafka.orders", body={"id": 7}).json["total"] == 12


def test_sqs(polymq, orders):
    sent = orders.send_message(MessageBody="hello")
    orders.receive_messages()[0].delete()
    assert polymq.wait_for_message(orders.url, event="acked", message_id=sent["MessageId"]).body == "hello"
    polymq.wait_until_idle("sqs.orders", timeout=60)
    polymq.expect_no_message("sqs.orders", count=2, timeout=0)


def test_amqp(polymq):
    with pika.BlockingConnection(pika.URLParameters(os.environ["AMQP_URL"])) as connection:
        connection.channel().basic_publish("", "jobs", "job", pika.BasicProperties(headers={"source": "web"}))
    message = polymq.wait_for_message(attributes={"source": "web"})
    assert (message.channel, message.attributes["source"]) == ("amqp.default.jobs", "web")


def test_values(polymq, orders):
    body = {"id": 2**53 + 1, "note": 'é"\n😀', "gone": None}
    orders.send_message(MessageBody=json.dumps(body))
    assert polymq.wait_for_message(body=body).json == body
    polymq.expect_no_message(body={"id": 2**53}, timeout=0)
    with pytest.raises(PolymqError, match="messageId"):
        polymq.wait_for_message(message_id=None)


def test_clock(polymq, orders):
    before = polymq.clock.now()
    orders.send_message(MessageBody="later", DelaySeconds=900)
    assert orders.receive_messages() == []
    polymq.clock.advance(timedelta(minutes=15))
    assert len(orders.receive_messages()) == 1
    assert polymq.clock.now() - before >= timedelta(minutes=15)
    polymq.reset()
    assert polymq.clock.now() - before < timedelta(minutes=15)


@pytest.mark.polymq(strict_points=["-idle-with-delay-fault"])
def test_faults(polymq):
    # The marker starts a broker for this test, which the session's client does not reach.
    orders = boto3.resource("sqs").get_queue_by_name(QueueName="orders")
    fault = polymq.faults.add("sqs.orders", "delay", delay=900, count=2)
    polymq.faults.add("sqs.orders", "error", operation="ack", probability=0.5, seed=7)
    orders.send_message(MessageBody="held")
    assert orders.receive_messages() == []
    assert polymq.faults.list()[0].applied == 1
    with pytest.warns(PolymqWarning, match="delay fault"):
        polymq.wait_until_idle("sqs.orders")
    polymq.faults.remove(fault.id)
    assert [one.seed for one in polymq.faults.list()] == [7]
    polymq.faults.clear()
    assert polymq.faults.list() == []


def test_consumer(polymq):
    with pika.BlockingConnection(pika.URLParameters(os.environ["AMQP_URL"])) as connection:
        connection.channel().basic_consume("jobs", print)
        asyncio.run(polymq.aio.wait_for_consumer("amqp.default.jobs", count=1))
        polymq.wait_for_consumer("amqp.default.jobs", group="billing", timeout=0.05)


def test_outage(polymq):
    address = pika.URLParameters(os.environ["AMQP_URL"])
    polymq.start_outage()
    with pytest.raises(pika.exceptions.AMQPConnectionError):
        pika.BlockingConnection(address)
    polymq.end_outage()
    pika.BlockingConnection(address).close()


def test_errors(polymq, orders):
    polymq.faults.add("sqs.orders", "error", error="RequestThrottled", partial=True, count=1)
    sent = orders.send_messages(Entries=[{"Id": name, "MessageBody": name} for name in "ab"])
    assert [entry["Code"] for entry in sent["Failed"]] == ["RequestThrottled"]


@pytest.mark.polymq(strict_points=["-clock-after-reset"])
def test_points(polymq):
    before = polymq.clock.now()
    polymq.clock.advance(timedelta(days=1))
    polymq.reset()
    assert polymq.clock.now() - before >= timedelta(days=1)


def test_reset(polymq, sqs, extra):
    extra.send_message(MessageBody="old")
    polymq.reset(keep_resources=True)
    polymq.expect_no_message("sqs.extra", timeout=0)
    polymq.reset()
    assert len(list(sqs.queues.all())) == 1


def test_trace(polymq, orders):
    sent = orders.send_message(MessageBody='{"id": "A-101"}')
    assert polymq.trace("A-101").waiting[0]["resource"] == "sqs.orders"
    assert polymq.trace(fields={"id": "A-101"}).events[0]["messageId"] == sent["MessageId"]


def test_options(polymq, orders):
    orders.send_message(MessageBody="elsewhere")
    config = json.loads(Path("guarded.json").read_text())
    token = "admin~only-for-this-test"
    with Broker(config, imports=["template.yaml"], protocols=["sqs"], strict=False, token=token) as own:
        assert "kafka" not in own.ports
        own.expect_no_message(timeout=0)
        with pytest.raises(PolymqError, match=r"sqs\.imported"):
            own.expect_no_message("sqs.importde", timeout=0)
        before = own.clock.now()
        own.clock.advance(timedelta(days=1))
        own.reset()
        assert own.clock.now() - before >= timedelta(days=1)
    with pytest.raises(PolymqError, match="stopped"):
        own.reset()


def test_fixtures(extra, polymq):
    polymq.expect_no_message(extra.url, timeout=0)


@pytest.mark.polymq(config={"connectors": {"aws": {"queues": ["own"]}}})
def test_marker(polymq):
    polymq.expect_no_message("sqs.own", timeout=0)
    assert os.environ["POLYMQ_API"] == polymq.endpoints["api"]


def test_aio(polymq, orders):
    async def application():
        orders.send_message(MessageBody='{"id": 7}')

    async def scenario():
        running = asyncio.create_task(application())
        with pytest.raises(ExpectationFailed, match="Expected no"):
            await polymq.aio.expect_no_message("sqs.orders", timeout=60)
        await running
        assert (await polymq.aio.wait_for_message("sqs.orders")).json == {"id": 7}
        assert (await polymq.aio.trace(fields={"id": 7})).waiting
        assert "sqs.orders" in await polymq.aio.report()
        fault = await polymq.aio.faults.add("sqs.orders", "duplicate")
        assert await polymq.aio.faults.list() == [fault]
        await polymq.aio.faults.remove(fault.id)
        before = await polymq.aio.clock.now()
        await polymq.aio.clock.advance(3600)
        assert await polymq.aio.clock.now() - before >= timedelta(hours=1)
        await polymq.aio.reset()
        await polymq.aio.wait_until_idle(timeout=60)
        with pytest.raises(asyncio.TimeoutError):
            await asyncio.wait_for(polymq.aio.wait_for_message(timeout=600), 0.01)
        with pytest.warns(PolymqWarning, match=r"await polymq\.aio\.expect_no_message") as caught:
            polymq.expect_no_message(timeout=0)
        assert caught[0].filename == __file__

    asyncio.run(scenario())


def test_decoded(polymq):
    with pika.BlockingConnection(pika.URLParameters(os.environ["AMQP_URL"])) as connection:
        connection.channel().basic_publish("", "jobs", gzip.compress(b'{"id": 7}'))
    assert polymq.wait_for_message(body={"id": 7}).json == {"id": 7}


def test_strict(polymq):
    polymq.expect_no_message("sqs.ordres")


def test_timeout(polymq, orders):
    orders.send_message(MessageBody="other")
    polymq.wait_for_message("sqs.orders", text="wanted", timeout=0.05)


def test_unexpected(polymq, orders):
    orders.send_message(MessageBody="surprise")
    polymq.expect_no_message("sqs.orders")


def test_assertion(polymq, orders):
    orders.send_message(MessageBody="evidence")
    pytest.fail("on purpose")


def test_misconfigured():
    Broker({"conectors": {}})
