"""The libraries for Python. README.md describes what each client does."""

import os
import sys
import threading
import time


def address_of(listener):
    return "127.0.0.1:" + os.environ["PORT_" + listener]


def say(line):
    os.write(1, (line + "\n").encode())


def in_background(work):
    threading.Thread(target=work).start()


def token_of(name, secret):
    return secret if name.endswith("token") else "app~" + secret


def kombu(name, secret, received):
    from kombu import Connection, Exchange, Queue
    from kombu.mixins import ConsumerMixin

    url = f"amqp://app:{secret}@{address_of('amqp')}//"
    exchange = Exchange(name)

    class Worker(ConsumerMixin):
        connection = Connection(url)

        def get_consumers(self, consumer, channel):
            queue = Queue(name, exchange, name, auto_delete=True)
            return [consumer([queue], callbacks=[lambda body, _: received(body)], no_ack=True)]

    in_background(Worker().run)
    producer = Connection(url).Producer(exchange=exchange, routing_key=name)
    return lambda body: producer.publish(body, retry=True)


def paho(name, secret, received):
    from paho.mqtt import client as mqtt

    # The library does not subscribe again, so the session must last.
    client = mqtt.Client(mqtt.CallbackAPIVersion.VERSION2, name, clean_session=False)
    client.username_pw_set("app", secret)
    client.on_message = lambda _client, _data, message: received(message.payload.decode())
    client.connect("127.0.0.1", int(os.environ["PORT_mqtt"]))
    client.subscribe(name, 1)
    client.loop_start()
    return lambda body: client.publish(name, body, 1)


def librdkafka(name, secret, received):
    from confluent_kafka import Consumer, Producer

    settings = {
        "bootstrap.servers": address_of("kafka"),
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": "PLAIN",
        "sasl.username": "app",
        "sasl.password": secret,
    }
    producer = Producer(settings)
    producer.produce(name, "0")
    producer.flush()
    consumer = Consumer({**settings, "group.id": name, "auto.offset.reset": "earliest"})
    consumer.subscribe([name])

    def consume():
        while True:
            message = consumer.poll(1)
            if message is not None and message.error() is None:
                received(message.value().decode())

    in_background(consume)
    return lambda body: (producer.produce(name, body), producer.poll(0))


def kubemqpy(name, secret, received):
    from kubemq.common.cancellation_token import CancellationToken
    from kubemq.pubsub import Client, EventMessage, EventsSubscription

    client = Client(address=address_of("native_grpc"), client_id="app", auth_token=token_of(name, secret))
    subscription = EventsSubscription(
        channel=name,
        on_receive_event_callback=lambda event: received(event.body.decode()),
        on_error_callback=lambda error: say(f"{name}: {error}"),
    )
    client.subscribe_to_events(subscription, CancellationToken())
    return lambda body: client.send_event(EventMessage(channel=name, body=body.encode()))


def pubsubpy(name, secret, received):
    import grpc
    from google.cloud import pubsub_v1
    from google.pubsub_v1.services.publisher.transports import PublisherGrpcTransport
    from google.pubsub_v1.services.subscriber.transports import SubscriberGrpcTransport

    # Unlike an insecure channel, a local one may carry a token.
    token = grpc.access_token_call_credentials(token_of(name, secret))
    credentials = grpc.composite_channel_credentials(grpc.local_channel_credentials(), token)
    channel = grpc.secure_channel(address_of("gcp"), credentials)
    publisher = pubsub_v1.PublisherClient(transport=PublisherGrpcTransport(channel=channel))
    subscriber = pubsub_v1.SubscriberClient(transport=SubscriberGrpcTransport(channel=channel))
    topic = publisher.create_topic(name=f"projects/polymq/topics/{name}").name
    subscription = subscriber.create_subscription(name=f"projects/polymq/subscriptions/{name}", topic=topic).name
    subscriber.subscribe(subscription, lambda message: (message.ack(), received(message.data.decode())))
    return lambda body: publisher.publish(topic, body.encode())


def servicebuspy(name, secret, received):
    from azure.servicebus import ServiceBusClient, ServiceBusMessage

    client = ServiceBusClient.from_connection_string(
        f"Endpoint=sb://{address_of('service_bus')};SharedAccessKeyName=app;SharedAccessKey={secret};UseDevelopmentEmulator=true"
    )
    sender = client.get_queue_sender(name)
    receiver = client.get_queue_receiver(name, receive_mode="receiveanddelete")

    def send(body):
        sender.send_messages(ServiceBusMessage(body))
        for message in receiver.receive_messages(100, max_wait_time=1):
            received(str(message))

    return send


def boto3(name, secret, received):
    import boto3 as library

    sqs = library.client(
        "sqs",
        endpoint_url="http://" + address_of("aws"),
        region_name="us-east-1",
        aws_access_key_id="app",
        aws_secret_access_key=secret,
    )
    url = sqs.create_queue(QueueName=name)["QueueUrl"]

    def send(body):
        sqs.send_message(QueueUrl=url, MessageBody=body)
        for message in sqs.receive_message(QueueUrl=url, MaxNumberOfMessages=10).get("Messages", []):
            received(message["Body"])
            sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])

    return send


def keep_sending(name, send):
    while True:
        try:
            send(str(int(time.time() * 1000)))
        except Exception as error:
            say(f"{name}: {error!r}")
        time.sleep(1)


def start(name):
    library, login = name.split("-")
    send = globals()[library](name, os.environ["SECRET_" + login], lambda body: say(f"received {name} {body}"))
    in_background(lambda: keep_sending(name, send))


for client_name in sys.argv[1:]:
    start(client_name)
threading.Event().wait()
