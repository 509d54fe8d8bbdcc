// Dry runs, exceptions and the rate limit of redrives, moves and deletions of messages.
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Json } from '../../../../src/ops/api/responses/json.ts';
import { useServer } from '../../../support/broker/server.ts';
import { AdminApi } from '../../../support/protocol-helpers/admin-api.ts';
import { amqp } from '../../../support/uniform-clients/amqp.ts';

const server = useServer({ connectors: ['native', 'amqp', 'aws', 'gcp', 'service-bus'] });
const api = () => new AdminApi(server());
const post = (queue: string, route: string, body: object) =>
  api().call<Json<'SelectionResults'> & Json<'MoveResult'>>('POST', `queues/${queue}/${route}`, body);
const readyIn = async (queue: string) =>
  (await api().call<{ ready: number }>('GET', `queues/${queue}`)).ready;
const refsIn = async (queue: string) =>
  (await api().call<Json<'BrowsePage'>>('GET', `queues/${queue}/browse`)).messages.map(({ ref }) => ref);

async function amqpChannel() {
  const client = await amqp.connect({ port: (listener) => server().address(listener).port });
  onTestFinished(() => client.cut());
  return client.channel;
}

describe('a dry run', () => {
  it('counts all steps of a deletion, without the exceptions, and changes nothing', async () => {
    for (const count of [1000, 200]) await api().send('many', count);
    const selection = { filter: {}, except: (await refsIn('many')).slice(0, 1) };
    const { report, cursor } = await post('many', 'delete-messages', { ...selection, dryRun: true });
    expect([report?.summary, cursor]).toEqual(["This deletes 1199 messages from 'many'.", undefined]);
    expect(await readyIn('many')).toBe(1200);
    const first = await post('many', 'delete-messages', selection);
    await post('many', 'delete-messages', { ...selection, cursor: first.cursor });
    expect(await refsIn('many')).toEqual(selection.except);
  });

  it.each([
    ['redrive', { filter: {} }, 'done'],
    ['move', {}, 'moved'],
  ] as const)('of a %s says how many messages its target has room for', async (route, selection, figure) => {
    const [from, name] = [`source-of-${route}`, `narrow-${route}`];
    await api().create('amqp-queue', { name, arguments: { 'x-max-length': 2 } });
    await api().send(from, 5);
    const body = { ...selection, to: `amqp.default.${name}` };
    const planned = await post(from, route, { ...body, dryRun: true });
    expect(planned.report?.details.join()).toContain('is at its length limit');
    expect([planned[figure], await readyIn(from)]).toEqual([2, 5]);
    expect((await post(from, route, body))[figure]).toBe(2);
  });
});

describe('a move does what its dry run says', () => {
  async function filled(name: string, options = {}) {
    const channel = await amqpChannel();
    await channel.assertQueue(name, options);
    for (let i = 0; i < 5; i++) channel.sendToQueue(name, Buffer.from('x'));
    await expect.poll(() => readyIn(`amqp.default.${name}`), { timeout: 30_000 }).toBe(5);
    return { channel, from: `amqp.default.${name}` };
  }

  it.each([
    ['pubsub-topic', { name: 'projects/p/topics/unread' }],
    ['sns-topic', { name: 'unread' }],
    ['amqp-exchange', { name: 'unread' }],
    ['servicebus-topic', { name: 'unread' }],
  ])('and stops at a %s without subscribers', async (kind, definition) => {
    const { from } = await filled(`to-${kind}`);
    const { channel: to = 'amqp.default.unread' } = await api().create(kind, definition);
    const { moved, report } = await post(from, 'move', { to, dryRun: true });
    expect([moved, report?.details[0]]).toEqual([0, expect.stringContaining('would be lost')]);
    await expect(post(from, 'move', { to })).rejects.toThrow('would be lost');
    expect(await readyIn(from)).toBe(5);
  });

  it("and takes the messages of AMQP's default exchange to an SNS topic", async () => {
    const { from } = await filled('to-sns');
    await api().create('sqs-queue', { name: 'subscribed' });
    await api().create('sns-topic', { name: 'read' });
    await api().create('sns-subscription', { topic: 'read', queue: 'subscribed' });
    for (const dryRun of [true, false])
      expect((await post(from, 'move', { to: 'sns.read', dryRun })).moved).toBe(5);
    expect(await readyIn('sqs.subscribed')).toBe(5);
  });

  it('and leaves a blocked group', async () => {
    const { from, channel } = await filled('blocked', { arguments: { 'x-group-mode': 'ordered' } });
    await channel.get('blocked');
    await api().send('beside-blocked');
    const note = expect.stringContaining('leaves the 4 messages whose group');
    const to = 'beside-blocked';
    expect(await post(from, 'move', { to, dryRun: true })).toMatchObject({
      moved: 0,
      report: { details: [note, expect.any(String)] },
    });
    expect(await post(from, 'move', { to })).toMatchObject({ moved: 0, warnings: [note] });
  });

  it('and refuses a queue with sessions', async () => {
    const { from } = await filled('to-sessions');
    await api().create('servicebus-queue', { name: 'sessions', requiresSession: true });
    for (const dryRun of [true, false])
      await expect(post(from, 'move', { to: 'servicebus.sessions', dryRun })).rejects.toThrow(
        'requires sessions',
      );
    expect(await readyIn(from)).toBe(5);
  });
});

describe('a rate limit', () => {
  it.each([
    ['redrive', { filter: {} }, 'done'],
    ['move', {}, 'moved'],
  ] as const)(
    "makes a step of a %s small, and answers it when the step's time has passed",
    async (route, selection, figure) => {
      const from = `paced-${route}`;
      await api().send(from, 30);
      await api().send('paced-target');
      const startedAt = performance.now();
      expect((await post(from, route, { ...selection, to: 'paced-target', rate: 40 }))[figure]).toBe(10);
      expect(performance.now() - startedAt).toBeGreaterThan(240);
    },
  );

  it('refuses more references than one request can wait for', async () => {
    await api().send('slow', 21);
    await expect(post('slow', 'redrive', { refs: await refsIn('slow'), rate: 1 })).rejects.toThrow(
      'may have 20 references',
    );
  });
});

it('moves messages to an exchange, and stops at one that no binding takes', async () => {
  const channel = await amqpChannel();
  await channel.assertExchange('ev', 'fanout');
  await api().send('to-exchange', 2);
  const move = () => post('to-exchange', 'move', { to: 'amqp.default.ev' });
  await expect(move()).rejects.toThrow('would be lost');
  await channel.assertQueue('behind-ev');
  await channel.bindQueue('behind-ev', 'ev', '');
  expect([(await move()).moved, await readyIn('amqp.default.behind-ev')]).toEqual([2, 2]);
});

it('keeps an edited AMQP number a number, and refuses a value of another type', async () => {
  const channel = await amqpChannel();
  await channel.assertQueue('typed');
  const headers = { amount: 5, qty: 1000, price: 2, large: 1, flag: true };
  channel.sendToQueue('typed', Buffer.from('x'), { headers });
  await expect.poll(() => readyIn('amqp.default.typed')).toBe(1);
  const edit = async (values: Record<string, string>) =>
    post('amqp.default.typed', 'redrive', {
      refs: await refsIn('amqp.default.typed'),
      to: 'amqp.default.typed',
      edit: { setAttributes: Object.entries(values).map(([name, value]) => ({ name, value })) },
    });
  for (const values of [{ amount: 'five' }, { amount: '9'.repeat(20) }, { flag: '1' }])
    await expect(edit(values)).rejects.toThrow(/^400 The header '\w+' has the type/);
  await edit({ amount: '200', qty: '40000', price: '2.5', large: '5000000000' });
  expect(await channel.get('typed')).toMatchObject({
    properties: { headers: { amount: 200, qty: 40_000, price: 2.5, large: 5_000_000_000, flag: true } },
  });
});
