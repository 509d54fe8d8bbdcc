import { describe, expect, it, onTestFinished } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { ACCEPTED } from '../../../src/transport/amqp10/delivery-state.ts';
import { as, NULL, of } from '../../../src/transport/amqp10/types/value.ts';
import { useServer } from '../../support/broker/server.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { HAS_TEST_API, Namespace, ownServer } from './namespace.ts';
import { resultOf, text, WirePeer } from './wire-peer.ts';
import {
  BATCH,
  batchOf,
  completion,
  inSession,
  LIMIT,
  LOCK_LOST,
  numbers,
  queueWith,
  session,
} from './wire-steps.ts';

const namespace = new Namespace(
  useServer({
    connectors: ['service-bus'],
    config: { testApi: { enable: HAS_TEST_API }, connectors: { serviceBus: { maxMessageKilobytes: 16 } } },
  }),
);
const setUp = (definition?: object, ...messages: Buffer[]) => queueWith(namespace, definition, messages);

describe('a transaction', () => {
  it.each([false, true])('settles and sends together or not at all (rolled back: %s)', async (fail) => {
    const { name, peer, sender } = await setUp({}, text('old'));
    const { id, lockToken } = await peer.receive(await peer.receiver(name));
    await peer.coordinator();
    const transaction = await peer.declare();
    expect(await peer.settle(id, ACCEPTED, transaction)).toBe('transactional accepted');
    expect(resultOf(await peer.send(sender, text('new'), { transaction }))).toBe('transactional accepted');
    expect(await peer.peek(name)).toEqual(['old']);
    expect(await peer.discharge(transaction, { fail })).toBe('accepted');
    expect(await peer.peek(name)).toEqual([fail ? 'old' : 'new']);
    expect((await peer.manage(name, 'update-disposition', completion(lockToken))).result).toBe(
      fail ? 200 : LOCK_LOST,
    );
    expect(await peer.discharge(transaction)).toBe('amqp:transaction:unknown-id');
  });

  it('leaves a delivery unsettled until its commit, so that it can be settled again after a rollback', async () => {
    const { name, peer } = await setUp({ requiresSession: true }, inSession('s', 'a'), inSession('s', 'b'));
    const link = await peer.receiver(name, session(of.string('s')));
    const [a, b] = [await peer.receive(link), await peer.receive(link)];
    await peer.coordinator();
    const first = await peer.declare();
    for (const { id } of [a, b]) await peer.settle(id, ACCEPTED, first);
    await peer.discharge(first, { fail: true });
    expect(await peer.settle(a.id, ACCEPTED)).toBe('accepted');
    const second = await peer.declare();
    expect(await peer.settle(b.id, ACCEPTED, second)).toBe('transactional accepted');
    expect([peer.settledByCommits, await peer.peek(name)]).toEqual([[], ['b']]);
    await peer.discharge(second);
    expect([peer.settledByCommits, await peer.peek(name)]).toEqual([[b.id], []]);
  });

  it('schedules a message whose number still cancels it after a restart', async () => {
    const folder = temporaryFolder();
    onTestFinished(() => folder.remove());
    const before = await ownServer({ folder: folder.path });
    const first = await WirePeer.connect(before.port);
    await first.coordinator();
    const transaction = await first.declare();
    const messageAnnotations = { 'x-opt-scheduled-enqueue-time': of.timestamp(Date.UTC(9000, 0)) };
    const entries = ['a', 'b'].map((body) =>
      of.stringMap({ message: of.binary(text(body, { messageAnnotations })) }),
    );
    const { body } = await first.manage(
      'q',
      'schedule-message',
      { messages: of.list(entries) },
      { transaction },
    );
    await first.discharge(transaction);
    await before.running.stop(0);

    const peer = await WirePeer.connect((await ownServer({ folder: folder.path })).port);
    const second = numbers(as.items(body.get('sequence-numbers'))![1]!);
    const cancel = async () => (await peer.manage('q', 'cancel-scheduled-message', second)).result;
    expect([await cancel(), await cancel()]).toEqual([200, 'com.microsoft:message-not-found']);
    expect(await peer.peek('q')).toEqual(['a']);
  });

  it.runIf(HAS_TEST_API)('sends nothing if a lock expires before its commit', async () => {
    const { name, peer, sender } = await setUp({}, text('old'));
    const { id } = await peer.receive(await peer.receiver(name));
    await peer.coordinator();
    const transaction = await peer.declare();
    await peer.send(sender, text('new'), { transaction });
    await peer.settle(id, ACCEPTED, transaction);
    await namespace.advance(61_000);
    expect(await peer.discharge(transaction)).toBe(LOCK_LOST);
    expect(await peer.peek(name)).toEqual(['old']);
  });

  it.each([
    ['is refused', false, false, []],
    ['works with send-via', true, false, ['new']],
    ['works across entities', false, true, ['new']],
  ])('that sends to a second entity %s', async (_, isVia, spansEntities, arrived) => {
    const { name, peer } = await setUp({}, text('old'));
    const topic = await namespace.create('topic');
    const subscription = await namespace.create('subscription', { topic });
    await peer.coordinator({ spansEntities });
    const sender = await (isVia
      ? peer.sender(name, { 'com.microsoft:transfer-destination-address': of.string(topic) })
      : peer.sender(topic));
    const transaction = await peer.declare();
    await peer.settle((await peer.receive(await peer.receiver(name))).id, ACCEPTED, transaction);
    const result = resultOf(await peer.send(sender, text('new'), { transaction }));
    expect(result).toBe(arrived.length > 0 ? 'transactional accepted' : 'transactional amqp:not-allowed');
    expect(await peer.discharge(transaction)).toBe(arrived.length > 0 ? 'accepted' : 'amqp:not-allowed');
    expect([await peer.peek(name), await peer.peek(`${topic}/Subscriptions/${subscription}`)]).toEqual([
      arrived.length > 0 ? [] : ['old'],
      arrived,
    ]);
  });

  it.each([
    ['has no session id', text('new'), {}, 'amqp:not-allowed'],
    ['is too large', inSession('s', 'x'.repeat(20_000)), {}, 'amqp:link:message-size-exceeded'],
    ['is one too many', batchOf(Array(100).fill(inSession('s', 'new'))), BATCH, LIMIT],
  ])('stores nothing if one of its messages %s', async (_, message, options, condition) => {
    const { name, peer, sender } = await setUp({ requiresSession: true });
    await peer.coordinator();
    const transaction = await peer.declare();
    await peer.send(sender, inSession('s', 'first'), { transaction });
    const sent = await peer.send(sender, message, { transaction, ...options });
    expect(resultOf(sent)).toBe(`transactional ${condition}`);
    expect(await peer.discharge(transaction)).toBe(condition);
    expect(await peer.peek(name)).toEqual([]);
  });

  it("covers a session's state, and settlements through the management node", async () => {
    const { name, peer } = await setUp({ requiresSession: true }, inSession('a'));
    const link = await peer.receiver(name, session(of.string('a')));
    const { lockToken } = await peer.receive(link);
    await peer.coordinator();
    const transaction = await peer.declare();
    const state = of.binary(Buffer.from('done'));
    await peer.manage(name, 'set-session-state', { 'session-state': state }, { link, transaction });
    await peer.manage(
      name,
      'update-disposition',
      { ...completion(lockToken), 'disposition-status': of.string('suspended') },
      { link, transaction },
    );
    const seen = async () => [
      (await peer.manage(name, 'get-session-state', {}, { link })).body.get('session-state'),
      await peer.peek(`${name}/$DeadLetterQueue`),
    ];
    expect(await seen()).toEqual([NULL, []]);
    await peer.discharge(transaction);
    expect(await seen()).toEqual([state, ['a']]);
  });

  it.runIf(HAS_TEST_API)('schedules a message, whose number cancels it afterwards', async () => {
    const { name, peer } = await setUp();
    await peer.coordinator();
    const at = of.timestamp((await namespace.advance(0)) + 600_000);
    const message = of.binary(text('later', { messageAnnotations: { 'x-opt-scheduled-enqueue-time': at } }));
    const first = await peer.declare();
    const { body } = await peer.manage(
      name,
      'schedule-message',
      { messages: of.list([of.stringMap({ message })]) },
      { transaction: first },
    );
    expect(await peer.peek(name)).toEqual([]);
    await peer.discharge(first);
    const second = await peer.declare();
    await peer.manage(name, 'cancel-scheduled-message', body, { transaction: second });
    expect(await peer.peek(name)).toEqual(['later']);
    await peer.discharge(second);
    expect(await peer.peek(name)).toEqual([]);
  });

  it('holds 100 messages, and ends with its coordinator', async () => {
    const { name, peer, sender } = await setUp();
    const coordinator = await peer.coordinator({ spansEntities: true });
    const transaction = await peer.declare();
    const send = async (count: number) =>
      resultOf(await peer.send(sender, batchOf(Array(count).fill(text('a'))), { transaction, ...BATCH }));
    expect([await send(100), await send(1)]).toEqual(['transactional accepted', `transactional ${LIMIT}`]);
    await peer.close(coordinator);
    expect(await send(1)).toBe('transactional amqp:transaction:unknown-id');
    expect(await peer.peek(name)).toEqual([]);
  });

  it('is one of at most 1,000, and is rolled back after two minutes', async () => {
    const clock = new ManualClock();
    const peer = await WirePeer.connect((await ownServer({ clock })).port);
    await peer.coordinator();
    const first = await peer.declare();
    for (let i = 1; i < 1_000; i++) await peer.declare();
    await expect(peer.declare()).rejects.toThrow(LIMIT);
    for (let i = 0; i < 2; i++) {
      clock.advance(60_000);
      // A silent connection would be closed.
      await peer.putToken('q', 'any');
    }
    expect(await peer.discharge(first)).toBe('amqp:transaction:unknown-id');
    expect(await peer.discharge(await peer.declare())).toBe('accepted');
  });
});
