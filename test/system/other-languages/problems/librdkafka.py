"""Arguments: the port and the topic. Each record takes 5 ms."""
import sys
import time

from confluent_kafka import Consumer

port, topic = sys.argv[1:]
consumer = Consumer({"bootstrap.servers": f"127.0.0.1:{port}", "group.id": topic, "auto.offset.reset": "earliest"})
consumer.subscribe([topic])
while True:
    record = consumer.poll(1)
    if record is not None:
        time.sleep(3600 if record.value() == b"hang" else 0.005)
