"""Takes the steps of sdks.test.ts with Microsoft's SDK for Python, and prints what each one sees."""

import asyncio
import os
import traceback
import urllib.request
from datetime import UTC, datetime, timedelta

from azure.core.exceptions import AzureError
from azure.servicebus import NEXT_AVAILABLE_SESSION, ServiceBusClient, ServiceBusMessage, TransportType, aio
from azure.servicebus.management import ServiceBusAdministrationClient, SqlRuleAction, SqlRuleFilter

CA, PORT = os.environ["CA_FILE"], os.environ["PORT"]
EMULATOR = ";UseDevelopmentEmulator=true"


def connection_string(port=PORT, name="root", key="secret"):
    return f"Endpoint=sb://localhost:{port};SharedAccessKeyName={name};SharedAccessKey={key}"


def connect(text, **options):
    return ServiceBusClient.from_connection_string(text, retry_total=0, connection_verify=CA, **options)


def secure(port, transport):
    """With TLS, this SDK ignores the port of the connection string and takes only that of a custom endpoint."""
    return connect(connection_string(port), transport_type=transport, custom_endpoint_address=f"localhost:{port}")


client = connect(connection_string() + EMULATOR)
admin = ServiceBusAdministrationClient.from_connection_string(connection_string(), connection_verify=CA)


def step(run):
    try:
        seen = " ".join(map(str, run(run.__name__)))
    except Exception:
        seen = repr(traceback.format_exc())
    print(f"{run.__name__}: {seen}", flush=True)


def advance_clock(seconds):
    body = f'{{"advanceMs": {seconds * 1000}}}'.encode()
    request = urllib.request.Request(os.environ["CLOCK_URL"], body, {"content-type": "application/json"})
    urllib.request.urlopen(request).close()


def send(queue, *bodies, through=client, **fields):
    with through.get_queue_sender(queue) as sender:
        sender.send_messages([ServiceBusMessage(body, **fields) for body in bodies])


def take(receiver):
    return receiver.receive_messages(max_wait_time=60)[0]


def text(message, name):
    return message.application_properties[name.encode()].decode()


def refusal(action):
    try:
        action()
    except AzureError as error:
        return type(error).__name__
    return "accepted"


@step
def batch(queue):
    admin.create_queue(queue)
    with client.get_queue_sender(queue) as sender, client.get_queue_receiver(queue) as receiver:
        sender.send_messages(ServiceBusMessage("a", subject="first", application_properties={"count": 7}))
        messages = sender.create_message_batch()
        for body in "bc":
            messages.add_message(ServiceBusMessage(body))
        sender.send_messages(messages)
        first = receiver.peek_messages()[0]
        yield from (first.subject, first.application_properties[b"count"])
        for _ in range(3):
            message = take(receiver)
            receiver.complete_message(message)
            yield f"{message}{message.sequence_number}"
        yield len(receiver.peek_messages(sequence_number=1))


@step
def settle(queue):
    admin.create_queue(queue)
    send(queue, "a")
    with client.get_queue_receiver(queue) as receiver:
        receiver.abandon_message(take(receiver))
        message = take(receiver)
        yield message.delivery_count
        receiver.renew_message_lock(message)
        receiver.defer_message(message)
        yield receiver.peek_messages(sequence_number=1)[0].state.name.lower()
        [message] = receiver.receive_deferred_messages(message.sequence_number)
        receiver.dead_letter_message(message, reason="why", error_description="how")
    with client.get_queue_receiver(queue, sub_queue="deadletter", receive_mode="receiveanddelete") as receiver:
        message = take(receiver)
        yield from (message, message.dead_letter_reason, message.dead_letter_error_description)


@step
def sessions(queue):
    admin.create_queue(queue, requires_session=True)
    send(queue, "a", "b", session_id="one")
    with client.get_queue_receiver(queue, session_id=NEXT_AVAILABLE_SESSION) as receiver:
        yield receiver.session.session_id
        receiver.session.renew_lock()
        receiver.session.set_state("state")
        receiver.complete_message(take(receiver))
    with client.get_queue_receiver(queue, session_id="one") as receiver:
        yield from (receiver.session.get_state().decode(), take(receiver))


@step
def rules(topic):
    admin.create_topic(topic)
    admin.create_subscription(topic, "large")
    admin.delete_rule(topic, "large", "$Default")
    admin.create_rule(topic, "large", "over", filter=SqlRuleFilter("count > 5"), action=SqlRuleAction("SET size = 'L'"))
    yield from (f"{rule.name}:{rule.filter.sql_expression}" for rule in admin.list_rules(topic, "large"))
    with client.get_topic_sender(topic) as sender, client.get_subscription_receiver(topic, "large") as receiver:
        sender.send_messages([ServiceBusMessage(str(n), application_properties={"count": n}) for n in (1, 9)])
        message = take(receiver)
        yield from (message, text(message, "size"))


@step
def administration(queue):
    admin.update_queue(admin.create_queue(queue), max_delivery_count=4)
    send(queue, "a", "b")
    yield from (admin.get_queue(queue).max_delivery_count, admin.get_queue_runtime_properties(queue).active_message_count)
    yield sum(listed.name == queue for listed in admin.list_queues())
    yield refusal(lambda: admin.create_queue(queue))
    admin.delete_queue(queue)
    yield refusal(lambda: admin.get_queue(queue))


@step
def transports(queue):
    admin.create_queue(queue)
    for name, other in {
        "tls": secure(PORT, TransportType.Amqp),
        "shared-tls": secure(os.environ["AMQP_TLS_PORT"], TransportType.Amqp),
        "shared-plain": connect(connection_string(os.environ["AMQP_PORT"]) + EMULATOR),
        "websocket": secure(PORT, TransportType.AmqpOverWebsocket),
    }.items():
        with other, other.get_queue_receiver(queue) as receiver:
            send(queue, name, through=other)
            message = take(receiver)
            receiver.complete_message(message)
            yield message


@step
def refusals(queue):
    admin.create_queue(queue, requires_session=True)
    admin.update_queue(admin.create_queue("disabled"), status="Disabled")
    yield refusal(lambda: send("missing", "a"))
    yield refusal(lambda: send("disabled", "a"))
    yield refusal(lambda: send(queue, "a" * 300_000, session_id="one"))
    yield refusal(lambda: send(queue, "a", through=connect(connection_string(key="wrong") + EMULATOR)))
    yield refusal(lambda: send(queue, "a", through=connect(connection_string(name="listener") + EMULATOR)))
    with client.get_queue_receiver(queue, session_id="one") as receiver:
        yield refusal(lambda: take(client.get_queue_receiver(queue, session_id="one")))
        yield refusal(lambda: receiver.receive_deferred_messages(99))


@step
def asynchronous(queue):
    async def round_trip():
        async with aio.ServiceBusClient.from_connection_string(connection_string() + EMULATOR) as other:
            async with other.get_queue_sender(queue) as sender, other.get_queue_receiver(queue) as receiver:
                await sender.send_messages(ServiceBusMessage("a"))
                async for message in receiver:
                    await receiver.complete_message(message)
                    return [message]

    admin.create_queue(queue)
    return asyncio.run(round_trip())


@step
def time(queue):
    admin.create_queue(queue)
    later = datetime.now(UTC) + timedelta(minutes=30)
    with client.get_queue_sender(queue) as sender, client.get_queue_receiver(queue) as receiver:
        cancelled, _ = sender.schedule_messages([ServiceBusMessage("a"), ServiceBusMessage("b")], later)
        sender.cancel_scheduled_messages(cancelled)
        yield receiver.peek_messages()[0].state.name.lower()
        advance_clock(1800)
        message = take(receiver)
        yield message
        advance_clock(61)
        yield refusal(lambda: receiver.renew_message_lock(message))


client.close()
