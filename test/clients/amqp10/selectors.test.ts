import { describe, expect, it, onTestFinished } from 'vitest';
import { silentLog, type Log } from '../../../src/base/log.ts';
import { RELEASED } from '../../../src/transport/amqp10/delivery-state.ts';
import { of, type Value } from '../../../src/transport/amqp10/types/value.ts';
import { useServer } from '../../support/broker/server.ts';
import { data, LinkClient, type Received } from '../../support/protocol-helpers/amqp10-links.ts';

const warnings: unknown[] = [];
const log: Log = { ...silentLog, warn: (_, fields) => void warnings.push(fields), child: () => log };
const queues = [
  { name: 'shared' },
  { name: 'backlog' },
  { name: 'totals' },
  { name: 'sessions', requiresSession: true },
];
const server = useServer({
  connectors: ['amqp', 'service-bus'],
  alone: true,
  log,
  config: { connectors: { serviceBus: { queues } } },
});

const selecting = (text: string) => ({
  filter: new Map([['jms-selector', of.described('apache.org:selector-filter:string', of.string(text))]]),
});
const message = (body: string, value: Value = of.string(body)) => ({
  body: data(body),
  applicationProperties: { value },
});
const texts = (all: Received[]) => all.map(({ text }) => text);

async function connect(listener: string): Promise<LinkClient> {
  const client = await LinkClient.connect(server().address(listener).port);
  onTestFinished(() => client.close());
  return client;
}

describe.each(['amqp', 'service-bus'])('a selector on a queue of %s', (listener) => {
  it('gives waiting receivers their own messages, and leaves the others untouched', async () => {
    const client = await connect(listener);
    const red = (await client.receiver('shared', selecting("value = 'red'"))).grant(10);
    const blue = (await client.receiver('shared', selecting("value LIKE 'bl%'"))).grant(10);
    expect(red.answer?.source?.filter?.has('jms-selector')).toBe(true);
    const sender = await client.sender('shared');
    for (const color of ['green', 'blue', 'black', 'red']) await sender.send(message(color));
    const got = [await blue.next(), await blue.next(), await red.next()];
    expect(texts(got)).toEqual(['blue', 'black', 'red']);
    got[0]!.settle(RELEASED);
    expect((await blue.next()).text).toBe('blue');
    const rest = await (await client.receiver('shared', selecting(''))).drain();
    expect(rest.map(({ text, header }) => [text, header.deliveryCount ?? 0])).toEqual([['green', 0]]);
  });

  it('searches a whole backlog before it ends a drain', async () => {
    const client = await connect(listener);
    const sender = await client.sender('backlog');
    await Promise.all(Array.from({ length: 400 }, () => sender.send('other')));
    await sender.send({ body: data('reply'), properties: { correlationId: of.string('7') } });
    expect(
      texts(await (await client.receiver('backlog', selecting("JMSCorrelationID = '7'"))).drain()),
    ).toEqual(['reply']);
  });

  it("compares .NET's decimals", async () => {
    const client = await connect(listener);
    const value = Buffer.from('0c3c00000000000000000000000c0b61', 'hex');
    await (await client.sender('totals')).send(message('large', { type: 'decimal128', value }));
    expect(texts(await (await client.receiver('totals', selecting('value = 7893.45'))).drain())).toEqual([
      'large',
    ]);
  });

  it('is refused if it is malformed, and an unknown filter is logged', async () => {
    const client = await connect(listener);
    await expect(client.receiver('totals', selecting('value ='))).rejects.toThrow('amqp:invalid-field');
    await client.receiver('totals', { filter: new Map([[`odd-${listener}`, of.string('x')]]) });
    expect(JSON.stringify(warnings)).toContain(`odd-${listener}`);
  });
});

it('filters the copies of a topic', async () => {
  const client = await connect('amqp');
  const receiver = await client.receiver('/topic/colors', selecting("value = 'red'"));
  const sender = await client.sender('/topic/colors');
  for (const color of ['green', 'red']) await sender.send(message(color));
  expect(texts(await receiver.drain())).toEqual(['red']);
});

it('refuses a selector on a session', async () => {
  const { filter } = selecting('value = 1');
  filter.set('com.microsoft:session-filter', of.string('a'));
  await expect((await connect('service-bus')).receiver('sessions', { filter })).rejects.toThrow(
    'not supported with sessions',
  );
});
