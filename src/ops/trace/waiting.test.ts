import { describe, expect, it } from 'vitest';
import { message, named, Partitions } from '../../../test/support/core/peer-brokers.ts';
import { OpenGate, PolicyGate, type Client } from '../../core/access/gatekeeper.ts';
import { AccessPolicy } from '../../core/access/policy.ts';
import { BrokerError } from '../../core/errors.ts';
import { PLAIN_VIEW, type MessageEvent } from '../../core/ports/observer.ts';
import type { ConsumeRequest, QueueSettings, ReceiveRequest } from '../../core/queue-types.ts';
import { waitingOf } from './waiting.ts';
import { NO_HOST } from '../../core/access/resource.ts';

const channel = named('q');
const connection = { id: 'test-1', address: '192.0.2.7:4000', name: 'billing-1', library: 'client/1.0' };
const GROUPS = { subChannelMarks: ['.g.'] };

async function queue(
  settings: Partial<QueueSettings> = {},
  options: Parameters<typeof Partitions.open>[0] = {},
) {
  const p = await Partitions.open(options);
  const events: MessageEvent[] = [];
  const detach = p.events.attach((event) => events.push({ ...event }));
  await p.queue('q', 1, settings);
  const broker = p.at(1);
  const administrator = new OpenGate(broker).clientOf('anybody', NO_HOST);
  const who = { channel, consumer: 'worker', connection };
  return {
    p,
    broker,
    events,
    detach,
    administrator,
    send: (to: string, ...ids: string[]) =>
      broker.send(
        ids.map((id) => message(to, id, { id })),
        { form: 'send' },
      ),
    receive: (more: Partial<ReceiveRequest> = {}) =>
      broker.receive({
        ...who,
        max: 1,
        waitMs: 0,
        dispatchMode: { kind: 'lease', leaseMs: 90_000 },
        ...more,
      }),
    consume: (more: Partial<ConsumeRequest> = {}) =>
      broker.consume({
        ...who,
        credit: 1,
        dispatchMode: { kind: 'lease', leaseMs: 0 },
        onDeliveries: () => undefined,
        onCancel: () => undefined,
        ...more,
      }),
    why: async (id: string, client: Client = administrator) =>
      (await waitingOf(events, client)).find(({ messageId }) => messageId === id),
    receivers: async () => (await broker.inspect({ channel, withReceivers: true })).receivers,
  };
}

describe('why a message waits', () => {
  it("does not take a lease from before a restart for a new consumer's", async () => {
    const q = await queue();
    await q.send('q', 'a');
    await q.receive();
    expect(await q.receivers()).toMatchObject([{ unacknowledged: 1 }]);
    await q.p.leader(1).broker.checkpoint();
    await q.p.restart(1);
    const broker = q.p.at(1);
    const dispatchMode = { kind: 'lease', leaseMs: 1000 } as const;
    await broker.receive({ channel, consumer: 'other', connection, max: 1, waitMs: 0, dispatchMode });
    const { receivers } = await broker.inspect({ channel, withReceivers: true });
    expect(receivers).toMatchObject([{ consumer: 'other', unacknowledged: 0 }]);
  });

  it("explains a locked group and a parked message in the protocol's terms", async () => {
    const q = await queue(GROUPS);
    const groupIdOf = (encoded: string): string => encoded.toUpperCase();
    q.p.events.describe(() => true, { ...PLAIN_VIEW, groupTerm: 'lane', parkedTerm: 'shelved', groupIdOf });
    await q.send('q.g.a', 'first', 'second', 'third');
    const lock = await q.broker.groupLocks.acquire({
      channel,
      lockMs: 60_000,
      waitMs: 0,
      consumer: 'worker',
      connection,
    });
    const [token] = await q.receive({ lock, max: 2 });
    await q.broker.commit({ settlements: [{ token: token!, outcome: 'park' }] });
    expect(q.events.at(-1)).toMatchObject({
      event: 'nacked',
      reason: expect.stringMatching(/^shelved, so only/),
    });
    expect(await q.why('first')).toMatchObject({
      code: 'parked',
      sentence: 'it is shelved, and only a receive by its sequence number gets it',
      isStuck: false,
    });
    expect(await q.why('second')).toMatchObject({ code: 'in-flight', until: lock?.endsAt });
    expect(await q.why('third')).toMatchObject({
      code: 'group-locked',
      sentence: expect.stringContaining(
        'it waits for the lock on lane A, held by worker (billing-1 at 192.0.2.7:4000) until ',
      ),
      until: lock?.endsAt,
    });
    q.p.clock.advance(61_000);
    expect(q.events.at(-1)).toMatchObject({
      event: 'lease-expired',
      messageId: 'second',
      reason: 'the lock on its lane ended without an acknowledgement',
    });
  });

  it('names the message that blocks its group, and who has held that for how long', async () => {
    const q = await queue(GROUPS);
    await q.send('q.g.a', 'first', 'second');
    await q.send('q.g.b', 'other');
    await q.receive();
    q.p.clock.advance(40_000);
    expect(await q.why('second')).toMatchObject({
      resource: 'q',
      code: 'group-blocked',
      sentence: expect.stringContaining(
        'its message group is blocked by message first, which worker (billing-1 at 192.0.2.7:4000) has held for 40 seconds',
      ),
      blockingMessageId: 'first',
      consumer: 'worker',
      connection,
      until: q.p.clock.now() + 50_000,
      isStuck: true,
    });
    expect(await q.why('first')).toMatchObject({ code: 'in-flight', isStuck: true });
    expect(await q.why('other')).toMatchObject({ code: 'not-polled' });
  });

  it('tells a delay from a back-off, which also blocks the group', async () => {
    const q = await queue(GROUPS);
    await q.send('q.g.a', 'first', 'second');
    await q.broker.send([message('q', '', { id: 'late', policy: { delayMs: 60_000 } })], { form: 'send' });
    await q.broker.settle({
      tokens: await q.receive(),
      settlement: { kind: 'nack', cause: 'failed', to: 'origin', delayMs: 5000 },
    });
    const now = q.p.clock.now();
    expect(await q.why('late')).toMatchObject({ code: 'delayed', until: now + 60_000, isStuck: false });
    expect(await q.why('first')).toMatchObject({ code: 'back-off', until: now + 5000 });
    expect(await q.why('second')).toMatchObject({
      code: 'group-blocked',
      blockingMessageId: 'first',
      until: now + 5000,
    });
  });

  it.each(['consume', 'receive'] as const)('names the selector of a %s', async (how) => {
    const q = await queue();
    await q.send('q', 'a');
    await q[how]({ selector: () => false });
    expect((await q.why('a'))?.sentence).toMatch(/^it is ready, but worker .* has a selector/);
  });

  it('follows a queue from no consumer to polls, their limit and their end', async () => {
    const q = await queue();
    await q.send('q', 'a', 'b', 'c');
    expect(await q.why('c')).toMatchObject({ code: 'no-consumer', ahead: 2, isStuck: false });
    await q.receive();
    expect(await q.why('c')).toMatchObject({ code: 'in-line', ahead: 1, isStuck: false });
    expect(await q.why('a')).toMatchObject({ code: 'in-flight', isStuck: false });
    await q.receive({ inFlightMax: 1 });
    expect(await q.why('c')).toMatchObject({ code: 'in-flight-limit' });
    q.p.clock.advance(31_000);
    expect(await q.why('c')).toMatchObject({ code: 'not-polled', consumer: 'worker', isStuck: true });
  });

  it('follows a consumer from its prefetch limit to a pause and its end', async () => {
    const q = await queue();
    let pause: { reason: string } | undefined;
    const profile = { prefetch: 2, pause: () => pause };
    await q.send('q', 'a', 'b', 'c');
    const consumer = q.consume({ credit: 2, profile });
    await q.p.pass();
    expect((await q.why('c'))?.sentence).toContain('is at its prefetch limit of 2 unacknowledged messages');
    pause = { reason: 'it rests' };
    consumer.cancel();
    expect(await q.why('c')).toMatchObject({ code: 'paused', sentence: expect.stringContaining('it rests') });
    expect(await q.receivers()).toMatchObject([{ prefetch: 2, unacknowledged: 2, paused: 'it rests' }]);
    pause = undefined;
    const again = q.consume({ credit: 0, profile });
    expect(await q.receivers()).toMatchObject([{ unacknowledged: 2, paused: undefined }]);
    again.cancel();
    expect(await q.why('c')).toMatchObject({ code: 'no-consumer', consumer: 'worker' });
  });

  it('says that a dead letter waits for its target', async () => {
    const q = await queue({
      deadLetter: { target: { route: 'to:x' }, reasons: ['rejected'], atLeastOnce: true },
    });
    q.broker.registerRouter('to', () => []);
    await q.send('q', 'a');
    await q.broker.settle({ tokens: await q.receive(), settlement: { kind: 'reject' } });
    await q.p.pass(100);
    expect(await q.why('a')).toMatchObject({ code: 'dead-letter-held', isStuck: true });
  });

  it('says that an acknowledgement waits for an earlier one, and nothing once both have left', async () => {
    const q = await queue(GROUPS);
    await q.send('q.g.a', 'first', 'second');
    const [first, second] = await q.receive({ max: 2, groupBatches: true });
    const ack = { settlement: { kind: 'ack' }, inOrder: 'wait' } as const;
    await q.broker.settle({ tokens: [second!], ...ack });
    expect(await q.why('second')).toMatchObject({ code: 'ack-waits', blockingMessageId: 'first' });
    await q.broker.settle({ tokens: [first!], ...ack });
    expect(await waitingOf(q.events, q.administrator)).toEqual([]);
  });

  it('finds a copy in a queue whose events are reported on its topic', async () => {
    const q = await queue();
    q.p.events.describe((name) => name.startsWith('topic.'), {
      ...PLAIN_VIEW,
      resourceOf: () => named('topic'),
    });
    await q.p.queue('topic.s.1', 1);
    await q.send('topic.s.1', 'a');
    expect(await q.why('a')).toMatchObject({ resource: 'topic', code: 'no-consumer' });
  });

  it('hides connections from all but administrators, and queues from those who may not read them', async () => {
    const q = await queue(GROUPS);
    await q.send('q.g.a', 'first', 'second');
    await q.receive();
    const rules = [{ clientId: 'reader', channel: 'q', kinds: ['queue'], accesses: ['read'] }] as const;
    const gate = new PolicyGate(q.broker, new AccessPolicy(rules), undefined, 'off');
    const seen = await waitingOf(q.events, gate.clientOf('reader', NO_HOST));
    expect(seen.map(({ consumer }) => consumer)).toEqual(['worker', 'worker']);
    expect(JSON.stringify(seen)).not.toMatch(/192\.0|billing|test-1|client\//);
    expect(await waitingOf(q.events, gate.clientOf('stranger', NO_HOST))).toEqual([]);
  });

  it('admits it when a message cannot be identified, or its queue cannot answer', async () => {
    const q = await queue({}, { peekBytesMax: 0 });
    await q.send('q', 'a');
    await q.p.restart(1);
    expect(await q.why('a', new OpenGate(q.p.at(1)).clientOf('', NO_HOST))).toMatchObject({
      code: 'unknown',
      isStuck: false,
    });
    const broker = { inspect: () => Promise.reject(new BrokerError('precondition', 'Upgrade that node')) };
    const client = { may: () => true, broker } as unknown as Client;
    expect((await q.why('a', client))?.sentence).toContain('Upgrade that node');
  });
});

describe('a waiting message counts as stuck', () => {
  it('after 30 seconds without a consumer, which begin again when one leaves or its delay ends', async () => {
    const q = await queue();
    await q.send('q', 'a');
    await q.broker.send([message('q', '', { id: 'late', policy: { delayMs: 20_000 } })], { form: 'send' });
    q.p.clock.advance(29_000);
    expect(await q.why('a')).toMatchObject({ code: 'no-consumer', isStuck: false });
    q.p.clock.advance(1000);
    expect(await q.why('a')).toMatchObject({ code: 'no-consumer', isStuck: true });
    expect(await q.why('late')).toMatchObject({ code: 'no-consumer', isStuck: false });
    q.consume({ credit: 0 }).cancel();
    expect(await q.why('a')).toMatchObject({ code: 'no-consumer', isStuck: false });
  });

  it('not when it has just arrived in a queue that is polled rarely', async () => {
    const q = await queue();
    await q.receive();
    q.p.clock.advance(60_000);
    await q.send('q', 'a');
    expect(await q.why('a')).toMatchObject({ code: 'not-polled', isStuck: false });
  });

  it('not in a group that moves, however long the backlog, but behind a message that keeps coming back', async () => {
    const q = await queue(GROUPS);
    await q.send('q.g.a', 'first', 'second');
    q.p.clock.advance(600_000);
    const tokens = await q.receive();
    expect(await q.why('second')).toMatchObject({ code: 'group-blocked', isStuck: false });
    await q.broker.settle({
      tokens,
      settlement: { kind: 'nack', cause: 'failed', to: 'origin', delayMs: 0 },
    });
    await q.receive();
    await q.send('q.g.a', 'new');
    expect(await q.why('second')).toMatchObject({ blockingMessageId: 'first', isStuck: true });
    expect(await q.why('new')).toMatchObject({ blockingMessageId: 'first', isStuck: false });
  });
});

describe('a queue that has never had a consumer', () => {
  it.each([
    ['sqs.reprots', 'sqs.reports', true],
    ['reprots', 'reports', true],
    ['sqs.@1/eu-west-1/reports', 'sqs.reports', true],
    ['amqp.default.eu', 'amqp.default.us', false],
    ['sqs.reports-dlq', 'sqs.reports', false],
  ])('such as %s points to the consumer of %s: %s', async (sentTo, consumed, isNamed) => {
    const q = await queue();
    for (const name of [sentTo, consumed]) await q.p.queue(name, 1);
    await q.send(sentTo, 'a');
    expect((await q.why('a'))?.sentence).not.toContain('similar');
    q.consume({ channel: named(consumed) });
    expect((await q.why('a'))?.sentence.endsWith(`; ${consumed} has a similar name and a consumer`)).toBe(
      isNamed,
    );
    const rules = [{ clientId: 'reader', channel: sentTo, kinds: ['queue'], accesses: ['read'] }] as const;
    const reader = new PolicyGate(q.broker, new AccessPolicy(rules), undefined, 'off').clientOf(
      'reader',
      NO_HOST,
    );
    expect((await q.why('a', reader))?.sentence).not.toContain('similar');
  });
});

describe("a queue's receivers", () => {
  it('have their own counts without tracing', async () => {
    const q = await queue();
    q.detach();
    await q.send('q', 'a', 'b', 'c', 'd', 'e', 'f');
    const [one] = await q.receive({ max: 3 });
    await q.receive({ connection: { ...connection, id: 'test-2' } });
    q.consume({ credit: 5 });
    await q.broker.settle({ tokens: [one!], settlement: { kind: 'ack' } });
    await q.p.pass();
    expect(await q.receivers()).toMatchObject([
      { kind: 'consumer', prefetch: 5, unacknowledged: 2 },
      { kind: 'poller', connection: { id: 'test-1' }, unacknowledged: 2 },
      { kind: 'poller', connection: { id: 'test-2' }, unacknowledged: 1 },
    ]);
  });

  it('are limited in number, and idle pollers drop out', async () => {
    const q = await queue();
    for (let i = 0; i < 150; i++) await q.receive({ connection: { ...connection, id: `test-${i}` } });
    expect((await q.receivers()).map((one) => one.connection?.id)).toEqual(
      Array.from({ length: 100 }, (_, i) => `test-${i + 50}`),
    );
    q.p.clock.advance(30_000);
    expect(await q.receivers()).toEqual([]);
  });
});
