import type { Delivery } from '../../support/uniform-clients/client.ts';
import { eventsStore, native } from '../../support/uniform-clients/native.ts';
import { mapValues } from '../../support/uniform-clients/parts.ts';
import type { Received } from '../compare.ts';
import { fromBytes, toBytes } from '../script.ts';
import { oneByOne, type Client } from './client.ts';
import { decode, encode } from './messages.ts';
import { takeFromLog, translate } from './translate.ts';

/** Through an alias, the headers of an AMQP message are in its metadata. */
function decodeNative(delivery: Delivery): Received {
  const { attributes, metadata = '' } = delivery;
  const headers = metadata.startsWith('{"amqp_headers":') ? JSON.parse(metadata).amqp_headers : {};
  return decode({ ...delivery, attributes: { ...attributes, ...mapValues(headers, String) } });
}

const logs = translate({ protocol: eventsStore, nameOf: (name, model) => model.channel(name) });
const queues = translate({
  protocol: native,
  nameOf: (name, model) => model.channel(name),
  encode: (message, { deadLetter: name = '', maxDeliveries = 0 }) => ({
    ...encode(message),
    deadLetter: { name, maxDeliveries },
  }),
  decode: decodeNative,
});

export const nativeClient: Client = {
  ...queues,
  send: (world, send) => (world.model.kind(send.to).role === 'log' ? logs : queues).send(world, send),
  async read(world, { name }) {
    const listed = await world.broker.api<{ logs: { channel: string; events: number }[] }>(
      'GET',
      `/logs?prefix=${name}`,
    );
    const count = listed.logs.find(({ channel }) => channel === name)?.events ?? 0;
    // A subscription that reached the broker late would create a log that the next step has deleted.
    if (count === 0) return [];
    return world.use(eventsStore, async (client) =>
      (await takeFromLog(world, client, name, count)).map(decodeNative),
    );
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
        tags: encode(message).attributes,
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
