"""The steps of clients.test.ts with RabbitMQ's client."""
import sys

import rabbitmq_amqp_python_client as rmq
from rabbitmq_amqp_python_client.qpid.proton.utils import SendException


class Done(Exception):
    pass


class Printer(rmq.AMQPMessagingHandler):
    def __init__(self, count, describe):
        super().__init__()
        self.count = count
        self.describe = describe

    def on_amqp_message(self, event):
        print(self.describe(rmq.Converter.bytes_to_string(event.message.body), event.message))
        self.delivery_context.accept(event)
        self.count -= 1
        if self.count == 0:
            raise Done()


def consume(queue, handler, options=None):
    address = rmq.AddressHelper.queue_address(queue)
    consumer = connection.consumer(address, message_handler=handler, consumer_options=options)
    try:
        consumer.run()
    except Done:
        consumer.close()


def send(key, body):
    publisher = connection.publisher(rmq.AddressHelper.exchange_address("python", key))
    try:
        state = publisher.publish(rmq.Message(body=body.encode(), application_properties={"colour": "red"})).remote_state
    except SendException as refusal:
        state = refusal.state
    publisher.close()
    return {rmq.OutcomeState.ACCEPTED: "accepted", rmq.OutcomeState.RELEASED: "released"}[state]


environment = rmq.Environment(uri=sys.argv[1])
connection = environment.connection()
connection.dial()
management = connection.management()
management.declare_exchange(rmq.ExchangeSpecification(name="python", exchange_type=rmq.ExchangeType.topic))
management.declare_queue(rmq.QuorumQueueSpecification(name="python"))
management.declare_queue(rmq.StreamSpecification(name="python-stream"))
for name in ["python", "python-stream"]:
    management.bind(rmq.ExchangeToQueueBindingSpecification("python", name, "order.*"))

print("sent", send("order.new", "one"))
print("sent", send("order.new", "two"))
print("unroutable", send("other", "lost"))
consume("python", Printer(2, lambda body, message: f"received {body} {message.application_properties['colour']}"))
consume(
    "python-stream",
    Printer(1, lambda body, message: f"stream {body} {message.annotations['x-stream-offset']}"),
    rmq.StreamConsumerOptions(offset_specification=1),
)
print("left", int(management.queue_info("python").message_count))
environment.close()
