"""The steps of clients.test.ts, with librdkafka. The argument is the broker's address."""

import sys

from confluent_kafka import AcknowledgeType, Consumer, KafkaError, KafkaException, Producer, ShareConsumer

CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]
RECORDS_PER_CODEC = 20
JOB_DELIVERIES = 4
CONNECTION = {
    "bootstrap.servers": sys.argv[1],
    "security.protocol": "SASL_PLAINTEXT",
    "sasl.mechanism": "SCRAM-SHA-512",
    "sasl.username": "alice",
    "sasl.password": "secret",
}


def produce(partition, codec):
    producer = Producer({**CONNECTION, "compression.type": codec, "enable.idempotence": True})
    for i in range(RECORDS_PER_CODEC):
        producer.produce("codecs", codec * 100, f"key-{i}", partition, headers={"codec": codec})
    producer.flush()


def consume(group, protocol, topic, count):
    consumer = Consumer(
        {
            **CONNECTION,
            "group.id": group,
            "group.protocol": protocol,
            "auto.offset.reset": "earliest",
            "enable.auto.commit": False,
            "isolation.level": "read_committed",
            "check.crcs": True,
            "fetch.wait.max.ms": 50,
        }
    )
    consumer.subscribe([topic])
    for _ in range(count):
        record = consumer.poll()
        if record.error():
            raise KafkaException(record.error())
        headers = [f"{name}={value.decode()}" for name, value in record.headers() or []]
        print(group, record.partition(), record.offset(), record.key().decode(), record.value().decode(), *headers)
    return consumer


def transactional_producer():
    producer = Producer({**CONNECTION, "transactional.id": "life"})
    producer.init_transactions()
    return producer


def begin(producer, value):
    producer.begin_transaction()
    producer.produce("results", value, "key")
    producer.flush()


def transact():
    first = transactional_producer()
    begin(first, "aborted")
    first.abort_transaction()
    begin(first, "fenced")
    second = transactional_producer()
    try:
        first.commit_transaction()
    except KafkaException as error:
        if error.args[0].code() != KafkaError._FENCED:
            raise
        print("fenced")
    consumer = consume("copier", "classic", "codecs", len(CODECS) * RECORDS_PER_CODEC)
    begin(second, "committed")
    second.send_offsets_to_transaction(consumer.position(consumer.assignment()), consumer.consumer_group_metadata())
    second.commit_transaction()
    consumer.close()


def work():
    config = {**CONNECTION, "group.id": "workers", "share.acknowledgement.mode": "explicit", "fetch.wait.max.ms": 50}
    with ShareConsumer(config) as consumer:
        consumer.subscribe(["jobs"])
        left = JOB_DELIVERIES
        while left > 0:
            for record in consumer.poll(0.1):
                job = record.value().decode()
                print("workers", job, record.delivery_count())
                consumer.acknowledge(record, AcknowledgeType["ACCEPT" if record.delivery_count() > 1 else job.upper()])
                left -= 1
            for error in consumer.commit_sync().values():
                if error:
                    raise error


def main():
    for partition, codec in enumerate(CODECS):
        produce(partition, codec)
    for protocol in ["classic", "consumer"]:
        consumer = consume(protocol, protocol, "codecs", len(CODECS) * RECORDS_PER_CODEC)
        consumer.commit(asynchronous=False)
        consumer.close()
    transact()
    consume("reader", "consumer", "results", 1).close()
    work()


main()
