// Fills the sources of the route benchmark. Each function resolves when all messages are confirmed.
import type { ConfirmChannel } from 'amqplib';
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { connectAsync } from 'mqtt';

const BODY = Buffer.alloc(1024, 'x');
/** The messages that are sent before their confirmations are awaited. */
const CHUNK = 500;

export interface Backlog {
  readonly name: string;
  readonly messages: number;
  /** 0: the messages have no key. */
  readonly keys: number;
}

/** The key of each message. */
function* chunksOf({ messages, keys }: Backlog): Generator<readonly (string | undefined)[]> {
  for (let sent = 0; sent < messages; sent += CHUNK)
    yield Array.from({ length: Math.min(CHUNK, messages - sent) }, (_, i) =>
      keys === 0 ? undefined : `k${(sent + i) % keys}`,
    );
}

export async function fillAmqp(channel: ConfirmChannel, backlog: Backlog): Promise<void> {
  const exchange = `${backlog.name}-entry`;
  await channel.assertQueue(backlog.name);
  await channel.assertExchange(exchange, 'fanout');
  await channel.bindQueue(backlog.name, exchange, '');
  for (const keys of chunksOf(backlog)) {
    for (const key of keys) channel.publish(exchange, key ?? '', BODY, { persistent: true });
    await channel.waitForConfirms();
  }
}

export async function fillKafka(port: number, backlog: Backlog): Promise<void> {
  const kafka = new Kafka({ brokers: [`127.0.0.1:${port}`], logLevel: logLevel.NOTHING });
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  for (const keys of chunksOf(backlog))
    await producer.send({
      topic: backlog.name,
      messages: keys.map((key) => ({ key: key ?? null, value: BODY })),
    });
  await producer.disconnect();
}

/** The key of an MQTT message is its topic, so it always has one. */
export async function fillMqtt(port: number, backlog: Backlog): Promise<void> {
  const client = await connectAsync(`mqtt://127.0.0.1:${port}`);
  for (const keys of chunksOf(backlog))
    await Promise.all(
      keys.map((key) => client.publishAsync(`${backlog.name}/${key ?? ''}`, BODY, { qos: 1 })),
    );
  await client.endAsync();
}
