import { randomUUID } from 'node:crypto';
import { NativeClient } from '../../support/clients/native-client.js';
import { Downstream, type ReceivedEvent } from '../../support/clients/native-shapes.js';
import type { Received } from '../compare.js';
import { fromBytes, outcomeOf, toBytes } from '../script.js';
import type { World } from '../world/world.js';
import { fromTable, oneByOne, toTable, toText, type Client } from './client.js';

function open(world: World): NativeClient {
  const client = new NativeClient(`127.0.0.1:${world.broker.port('native-grpc')}`);
  world.onClose(() => client.close());
  return client;
}

/** The native API reports most errors inside a successful answer. */
async function checked<T extends { readonly Error: string }>(call: Promise<T>): Promise<T> {
  const result = await call;
  if (result.Error !== '') throw new Error(result.Error);
  return result;
}

/** Through an alias, the headers of an AMQP message are in its metadata. */
function decode({ Body, Tags, Metadata }: Pick<ReceivedEvent, 'Body' | 'Tags' | 'Metadata'>): Received {
  const headers = Metadata.startsWith('{"amqp_headers":') ? JSON.parse(Metadata).amqp_headers : {};
  const texts = Object.entries(headers).map(([name, value]) => [name, String(value)]);
  return { body: fromBytes(Body), attributes: fromTable({ ...Tags, ...Object.fromEntries(texts) }) };
}

export const nativeClient: Client = {
  send: (world, { to, messages }) =>
    oneByOne(messages, (message) => {
      const client = world.shared(open);
      const content = {
        Channel: world.model.channel(to),
        Body: toBytes(message.body),
        Tags: toTable(message, toText),
      };
      if (world.model.kind(to).role === 'log') return checked(client.sendEvent({ ...content, Store: true }));
      const { maxDeliveries = 0, deadLetter = '' } = world.model.get(to);
      const Policy = {
        MaxReceiveCount: maxDeliveries,
        MaxReceiveQueue: deadLetter,
        DelaySeconds: (message.delayMinutes ?? 0) * 60,
        ExpirationSeconds: (message.ttlMinutes ?? 0) * 60,
      };
      return checked(client.send({ ...content, Policy }));
    }),

  async receive(world, { from, outcomes, count, received }) {
    const stream = world.shared(open).downstream();
    world.onClose(() => stream.cancel());
    const held: [transaction: string, sequence: string][] = [];
    await world.until('messages', async () => {
      const { Messages, TransactionId } = await checked(
        stream.get(world.model.channel(from.name), { MaxItems: count, WaitTimeout: 1 }),
      );
      for (const message of Messages) {
        held.push([TransactionId, message.Attributes.Sequence]);
        received.push(decode(message));
      }
      return received.length >= count;
    });
    for (const [i, [transaction, sequence]] of held.entries()) {
      const outcome = outcomeOf(outcomes, received[i]!);
      const type = outcome === 'ack' ? Downstream.ackRange : Downstream.nackRange;
      if (outcome !== 'cut') await checked(stream.settle(type, transaction, { SequenceRange: [sequence] }));
    }
    stream.cancel();
  },

  async read(world, { name }) {
    const { logs } = await world.broker.api<{ logs: { channel: string; events: number }[] }>(
      'GET',
      `/logs?prefix=${name}`,
    );
    const count = logs.find(({ channel }) => channel === name)?.events ?? 0;
    // A subscription that reached the broker late would create a log that the next step has deleted.
    if (count === 0) return [];
    const subscription = world.shared(open).subscribe({ Channel: name, ClientID: randomUUID() });
    await world
      .until(`the events of ${name}`, () => subscription.events.length >= count)
      .finally(() => subscription.cancel());
    return subscription.events.map(decode);
  },
};

export const adminClient: Client = {
  send: ({ broker, model }, { to, messages }) =>
    oneByOne(messages, (message) => {
      const path =
        model.kind(to).role === 'log'
          ? `/logs/${model.channel(to)}/events`
          : `/queues/${model.channel(to)}/messages`;
      const encoded = {
        body: toBytes(message.body).toString('base64'),
        bodyEncoding: 'base64',
        tags: toTable(message, toText),
      };
      return broker.api('POST', path, { messages: [encoded] });
    }),

  async read({ broker, model }, { name }) {
    type Event = { sequence: number; body: string; bodyEncoding: string };
    const all: Event[] = [];
    for (;;) {
      const from = (all.at(-1)?.sequence ?? 0) + 1;
      const { events } = await broker.api<{ events: Event[] }>(
        'GET',
        `/logs/${model.channel(name)}/events?from=${from}&max=100`,
      );
      if (events.length === 0)
        return all.map(({ body, bodyEncoding }) => ({
          body: fromBytes(Buffer.from(body, bodyEncoding === 'base64' ? 'base64' : 'utf8')),
        }));
      all.push(...events);
    }
  },
};
