import { createHmac } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { ACCEPTED, RELEASED, stateValue } from '../../../src/transport/amqp10/delivery-state.ts';
import { CODES, Composite, composite } from '../../../src/transport/amqp10/types/composite.ts';
import { encodeValue } from '../../../src/transport/amqp10/types/encoder.ts';
import { as, NULL, of, type Value } from '../../../src/transport/amqp10/types/value.ts';
import type { ChannelName } from '../../../src/core/channel-name.ts';
import { PARKED } from '../../../src/core/commit-types.ts';
import { BrokerError, shuttingDown } from '../../../src/core/errors.ts';
import { LocalBroker } from '../../../src/core/local-broker.ts';
import { startServer, useServer } from '../../support/broker/server.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { HAS_TEST_API, Namespace, ownServer } from './namespace.ts';
import { decode, resultOf, text, WirePeer } from './wire-peer.ts';
import {
  BATCH,
  batchOf,
  completion,
  inSession,
  LOCK_LOST,
  numbers,
  queueWith,
  session,
  SESSION_FILTER,
} from './wire-steps.ts';

const declared = { queues: [{ name: 'q' }] };
const server = useServer({
  connectors: ['service-bus'],
  config: { testApi: { enable: HAS_TEST_API }, connectors: { serviceBus: declared } },
});
const namespace = new Namespace(server);
const SESSION_LOCK_LOST = 'com.microsoft:session-lock-lost';

const setUp = (definition?: object, ...messages: Buffer[]) => queueWith(namespace, definition, messages);

describe('links', () => {
  it('take the addresses of all SDKs, and echo them', async () => {
    const { name, peer } = await setUp();
    for (const address of [`/${name}`, `amqps://localhost:5300/${name.toUpperCase()}`, `${name}/`]) {
      const { handle, answer } = await peer.attach('sender', address);
      expect(new Composite(answer.list.value(6)!, 'target').get(0, as.text)).toBe(address);
      expect(answer.list.get(10, as.integer)).toBe(256 * 1024);
      await peer.send(handle, text('a'));
    }
    expect(await peer.peek(`/${name}`)).toHaveLength(3);
    await peer.receiver(`/${name}/%24Transfer/$deadletterqueue`);
    for (const address of ['', '$management', `${name}/$other`, `${name}/$management/$management`])
      await expect(peer.receiver(address)).rejects.toThrow('amqp:not-found');
  });

  it('refuse a malformed message or batch as a whole, and go on', async () => {
    const { name, peer, sender } = await setUp();
    const broken = Buffer.from('005377a105', 'hex');
    expect(resultOf(await peer.send(sender, broken))).toBe('amqp:decode-error');
    expect(resultOf(await peer.send(sender, batchOf([text('lost'), broken]), BATCH))).toBe(
      'amqp:decode-error',
    );
    expect(resultOf(await peer.send(sender, text('no batch'), BATCH))).toBe('amqp:decode-error');
    expect(resultOf(await peer.send(sender, text('lost'), { format: 1 }))).toBe('amqp:not-implemented');
    await peer.send(sender, batchOf([text('a'), text('b')]), BATCH);
    expect(await peer.peek(name)).toEqual(['a', 'b']);
  });

  it('deliver a message whose times lie outside the calendar', async () => {
    const never = of.timestamp(2n ** 63n - 1n);
    const properties = encodeValue(
      composite(CODES.properties, [...Array<Value>(8).fill(NULL), never, never]),
    );
    const scheduled = (at: Value) =>
      text('later', { messageAnnotations: { 'x-opt-scheduled-enqueue-time': at } });
    const { name, peer } = await setUp(
      {},
      text('a', { properties }),
      scheduled(never),
      scheduled(of.timestamp(PARKED)),
    );
    expect((await peer.receive(await peer.receiver(name))).text).toBe('a');
    expect(await peer.peek(name)).toEqual(['a', 'later', 'later']);
    expect(
      (await peer.manage(name, 'cancel-scheduled-message', numbers(of.long(2), of.long(3)))).result,
    ).toBe(200);
  });

  it("repeat the lock token in an annotation, in place of a sender's", async () => {
    const deliveryAnnotations = { 'x-opt-lock-token': of.uuid('00000000-0000-0000-0000-000000000001') };
    const { name, peer } = await setUp({}, text('a', { deliveryAnnotations }));
    const received = await peer.receive(await peer.receiver(name));
    expect(received.deliveryAnnotations.get('x-opt-lock-token')).toEqual(received.lockToken);
  });

  it('give a message that is deleted at once no lock token', async () => {
    const { name, peer } = await setUp({}, text('a'));
    peer.wire.credit(await peer.receiver(name, { senderSettleMode: 1 }), 1);
    const { frames, payload } = await peer.wire.receive();
    expect(frames[0]!.list.required(2, as.binary)).toHaveLength(0);
    expect(decode(payload).deliveryAnnotations.size).toBe(0);
  });

  it('end when a message that was sent settled is refused', async () => {
    const { peer, sender } = await setUp({ requiresSession: true });
    peer.wire.send(sender, text('no session'), { isSettled: true });
    expect(await peer.detached()).toBe('amqp:not-allowed');
  });

  it('confirm each outcome with one of its kind, and do not count a release', async () => {
    const { name, peer } = await setUp({}, text('a'));
    const receiver = await peer.receiver(name);
    expect(await peer.settle((await peer.receive(receiver)).id, RELEASED)).toBe('released');
    const second = await peer.receive(receiver);
    expect(await peer.settle(second.id, { kind: 'modified', deliveryFailed: false })).toBe('modified');
    const third = await peer.receive(receiver);
    expect([second.deliveryCount, third.deliveryCount]).toEqual([0, 1]);
    expect(await peer.settle(third.id, { kind: 'rejected', error: { condition: 'app:bad' } })).toBe(
      'rejected',
    );
    const letter = await peer.receive(await peer.receiver(`${name}/$DeadLetterQueue`));
    expect(letter.properties.get('DeadLetterReason')).toEqual(of.string('app:bad'));
  });

  it('tell the lost lock in a range of settlements from the others', async () => {
    const { name, peer } = await setUp({}, text('a'), text('b'));
    const receiver = await peer.receiver(name);
    const [first, second] = [await peer.receive(receiver), await peer.receive(receiver)];
    expect((await peer.manage(name, 'update-disposition', completion(first.lockToken))).result).toBe(200);
    peer.wire.write('disposition', [
      of.boolean(true),
      of.uint(first.id),
      of.uint(second.id),
      NULL,
      of.described(0x24, of.list([])),
    ]);
    const answers = [await peer.wire.next('disposition'), await peer.wire.next('disposition')];
    expect(answers.map(({ disposition }) => [disposition.first, resultOf(disposition.state)])).toEqual([
      [first.id, LOCK_LOST],
      [second.id, 'accepted'],
    ]);
  });

  it('limit the properties that settlements add', async () => {
    const { name, peer } = await setUp({}, text('a'));
    const receiver = await peer.receiver(name);
    const results = [];
    for (const key of ['a', 'b', 'c']) {
      const annotations = new Map([[key, of.string('x'.repeat(50_000))]]);
      results.push(await peer.settle((await peer.receive(receiver)).id, { kind: 'modified', annotations }));
    }
    expect(results).toEqual(['modified', 'modified', 'amqp:link:message-size-exceeded']);
  });

  it('keep the messages that a receive-and-delete link could not write', async () => {
    const { name, peer } = await setUp({}, text('a'), text('b'), text('c'));
    const slow = await WirePeer.connect(namespace.port, { window: 1 });
    const receiver = await slow.receiver(name, { senderSettleMode: 1 });
    slow.wire.credit(receiver, 3);
    await slow.wire.receive();
    await slow.close(receiver);
    const again = await peer.receiver(name);
    expect([await peer.receive(again), await peer.receive(again)]).toMatchObject([
      { text: 'b', deliveryCount: 0 },
      { text: 'c', deliveryCount: 0 },
    ]);
  });

  it('answer a drain while a receive is waiting, and then take nothing', async () => {
    const { name, peer, sender } = await setUp();
    const receiver = await peer.receiver(name, { senderSettleMode: 1 });
    peer.wire.credit(receiver, 5);
    await peer.peek(name);
    peer.wire.frames.length = 0;
    peer.wire.credit(receiver, 5, true);
    expect((await peer.wire.next('flow')).flow.link).toMatchObject({
      handle: receiver,
      credit: 0,
      deliveryCount: 5,
    });
    await peer.send(sender, text('a'));
    expect(await peer.peek(name)).toEqual(['a']);
  });

  it('go on delivering when the client leaves 50,000 deliveries unsettled', async () => {
    const { name, peer } = await setUp({ lockDuration: 'PT5M' });
    const message = { channel: `servicebus.${name.toLowerCase()}` as ChannelName, body: Buffer.alloc(0) };
    for (const count of [10_000, 10_000, 10_000, 10_000, 10_000, 1])
      await server().broker.send(Array(count).fill(message), { form: 'send' });
    const receiver = await peer.receiver(name);
    const forgotten = new Promise<number>((resolve) => {
      peer.wire.onFrame = (frame) => {
        if (frame.name === 'disposition') resolve(frame.disposition.last);
      };
    });
    peer.wire.credit(receiver, 50_001);
    expect(await forgotten).toBe(0);
    await namespace.api('DELETE', `resources/servicebus-queue/${name.toLowerCase()}`);
  });

  it.runIf(HAS_TEST_API).each(['send', 'receive', 'ack'])(
    'end with their connection at a disconnect fault on %s',
    async (operation) => {
      const { name, peer, sender } = await setUp();
      await namespace.fault(name, 'disconnect', operation);
      const steps = async (): Promise<void> => {
        await peer.send(sender, text('a'));
        await peer.settle((await peer.receive(await peer.receiver(name))).id, ACCEPTED);
      };
      await expect(steps()).rejects.toThrow('The connection ended');
    },
  );
});

describe('sessions', () => {
  it.runIf(HAS_TEST_API).each([
    ['plain', (value: Value) => value],
    ['described', (value: Value) => of.described(0x137_0000_00cn, value)],
  ])("answer a %s filter in its own form, and with .NET's ticks", async (_, form) => {
    const { name, peer } = await setUp({ requiresSession: true }, inSession('a'));
    const now = await namespace.advance(0);
    const { answer } = await peer.attach('receiver', name, session(form(NULL)));
    expect(new Composite(answer.list.value(5)!, 'source').fields(7).get(SESSION_FILTER)).toEqual(
      form(of.string('a')),
    );
    const ticks = as.bigint(answer.list.fields(13).get('com.microsoft:locked-until-utc'))!;
    expect(Number((ticks - 621_355_968_000_000_000n) / 10_000n)).toBeGreaterThanOrEqual(now + 60_000);
  });

  it('refuse an attach that finds none, or that does not fit the queue', async () => {
    const { name, peer } = await setUp({ requiresSession: true });
    const properties = { 'com.microsoft:timeout': of.uint(20) };
    await expect(peer.receiver(name, { ...session(NULL), properties })).rejects.toThrow(
      'com.microsoft:timeout',
    );
    await expect(peer.receiver(name, session(of.int(1)))).rejects.toThrow('argument-error');
    await expect(peer.receiver('q', session(NULL))).rejects.toThrow('amqp:not-allowed');
    const filter = { 'com.microsoft:non-exclusive-session-filter': NULL };
    await expect(peer.receiver(name, { filter })).rejects.toThrow('amqp:not-implemented');
  });

  it('keep their link for two seconds after their lock has expired', async () => {
    const clock = new ManualClock(1_800_000_000_000);
    const queues = [{ name: 's', requiresSession: true, lockDuration: 'PT5S' }];
    const running = await startServer({
      clock,
      connectors: ['service-bus'],
      alone: true,
      config: { connectors: { serviceBus: { queues } } },
    });
    onTestFinished(() => running.stop(0));
    const peer = await WirePeer.connect(running.address('service-bus').port);
    const link = await peer.receiver('s', session(of.string('a')));
    peer.wire.credit(link, 1);
    await peer.peek('s');
    clock.advance(5_000);
    expect((await peer.manage('s', 'get-session-state', {}, { link })).result).toBe(SESSION_LOCK_LOST);
    expect(peer.wire.frames.filter(({ name }) => name === 'detach')).toEqual([]);
    clock.advance(2_000);
    expect(await peer.detached()).toBe(SESSION_LOCK_LOST);
  });

  it('are not taken by an attach that the client has given up', async () => {
    const { name, peer, sender } = await setUp({ requiresSession: true });
    const waiting = peer.wire.attach({ handle: 99, role: 'receiver', address: name, ...session(NULL) });
    await peer.close(99);
    await waiting;
    await peer.send(sender, inSession('a'));
    expect((await peer.receive(await peer.receiver(name, session(of.string('a'))))).text).toBe('a');
  });

  it('are found by the name of their link, and only on their connection', async () => {
    const { name, peer } = await setUp({ requiresSession: true }, inSession('a'), inSession('b'));
    const link = await peer.receiver(name, session(of.string('b')));
    const { lockToken } = await peer.receive(link);
    expect(await peer.peek(name, { link })).toEqual(['b']);
    const other = await WirePeer.connect(namespace.port);
    const stolen = await other.manage(name, 'update-disposition', {
      ...completion(lockToken),
      'session-id': of.string('b'),
    });
    expect(stolen.result).toBe('com.microsoft:session-lock-lost');
    expect((await peer.manage(name, 'update-disposition', completion(lockToken), { link })).result).toBe(200);
    expect(await peer.peek(name)).toEqual(['a']);
  });

  it('are listed page by page, and their state has a limit', async () => {
    const { name, peer } = await setUp(
      { requiresSession: true, maxMessageSizeInKilobytes: 1 },
      inSession('a.1'),
    );
    const link = await peer.receiver(name, session(of.string('b')));
    const setState = (bytes: number) =>
      peer.manage(name, 'set-session-state', { 'session-state': of.binary(Buffer.alloc(bytes)) }, { link });
    expect([(await setState(1_024)).result, (await setState(1_025)).result]).toEqual([
      200,
      'amqp:link:message-size-exceeded',
    ]);
    const list = async (skip: number, after = 253_402_300_800_000) => {
      const request = { 'last-updated-time': of.timestamp(after), skip: of.int(skip), top: of.int(1) };
      const { result, body } = await peer.manage(name, 'get-message-sessions', request);
      return as.items(body.get('sessions-ids'))?.map(as.text).join() ?? result;
    };
    expect([await list(0), await list(1), await list(2), await list(0, 0)]).toEqual(['a.1', 'b', 204, 'b']);
  });
});

describe('the management node', () => {
  it.each<[string, Record<string, Value>, string]>([
    ['unknown', {}, 'amqp:not-implemented'],
    ['peek-message', {}, 'com.microsoft:argument-error'],
    [
      'peek-message',
      { 'from-sequence-number': of.long(0), 'message-count': of.int(-1) },
      'com.microsoft:argument-out-of-range',
    ],
    ['renew-lock', { 'lock-tokens': of.list([of.string('x')]) }, 'com.microsoft:argument-error'],
    ['update-disposition', completion(of.uuid('00000000-0000-0000-0000-000000000000')), LOCK_LOST],
    [
      'receive-by-sequence-number',
      numbers(of.long(2n ** 63n - 1n), of.long(-1)),
      'com.microsoft:message-not-found',
    ],
    [
      'cancel-scheduled-message',
      numbers(...Array<Value>(5_001).fill(of.long(1))),
      'com.microsoft:argument-out-of-range',
    ],
    [
      'schedule-message',
      { messages: of.list([of.stringMap({ message: of.binary(Buffer.of(1)) })]) },
      'amqp:decode-error',
    ],
    ['renew-session-lock', { 'session-id': of.string('a') }, 'amqp:not-allowed'],
  ])('refuses a bad %s (%#), in a reply with the id of its request', async (operation, body, result) => {
    const peer = await WirePeer.connect(namespace.port);
    expect(await peer.manage('q', operation, body)).toMatchObject({ result, correlationId: of.ulong(7) });
  });

  it.runIf(HAS_TEST_API)('deletes active messages in batches', async () => {
    const { name, peer, sender } = await setUp({}, text('locked'), text('a'), text('b'));
    await peer.receive(await peer.receiver(name));
    const cutOff = of.timestamp(await namespace.advance(0));
    await namespace.advance(10);
    await peer.send(sender, text('late'));
    const remove = async (count: number) => {
      const { result, body } = await peer.manage(name, 'batch-delete-messages', {
        'message-count': of.int(count),
        'enqueued-time-utc': cutOff,
      });
      return as.integer(body.get('message-count')) ?? result;
    };
    expect([await remove(1), await remove(10), await remove(10)]).toEqual([1, 1, 204]);
    expect(await peer.peek(name)).toEqual(['locked', 'late']);
  });

  it('deletes a deferred message as it hands it out', async () => {
    const { name, peer } = await setUp({}, text('a'));
    await peer.settle((await peer.receive(await peer.receiver(name))).id, {
      kind: 'modified',
      undeliverableHere: true,
    });
    const { body } = await peer.manage(name, 'receive-by-sequence-number', {
      ...numbers(of.long(1)),
      'receiver-settle-mode': of.ubyte(0),
    });
    expect(decode(as.binary(as.fields(as.items(body.get('messages'))?.[0])?.get('message'))!).text).toBe('a');
    expect(await peer.peek(name)).toEqual([]);
  });
});

describe('a token', () => {
  it('is answered with 404 if its entity is missing', async () => {
    const peer = await WirePeer.connect(namespace.port);
    const statuses = [];
    for (const path of ['', 'Q', 'q/$management', 'q/$DeadLetterQueue', 'absent', 'q/Subscriptions/absent'])
      statuses.push(await peer.putToken(path, 'any'));
    expect(statuses).toEqual([202, 202, 202, 202, 404, 404]);
  });
});

describe('a connection', () => {
  const keys = [
    { name: 'root', key: 'secret' },
    { name: 'sender', key: 'secret', rights: ['Send' as const] },
  ];

  function sign(name: string, expiresAt: number, key = 'secret'): string {
    const [sr, se] = [encodeURIComponent('sb://host/q'), expiresAt / 1000];
    const sig = encodeURIComponent(createHmac('sha256', key).update(`${sr}\n${se}`).digest('base64'));
    return `SharedAccessSignature sr=${sr}&sig=${sig}&se=${se}&skn=${name}`;
  }

  it('can do what its token allows, until that expires', async () => {
    const clock = new ManualClock();
    const { port } = await ownServer({ clock }, keys);
    const [peer, silent] = [await WirePeer.connect(port), await WirePeer.connect(port)];
    await expect(peer.sender('q')).rejects.toThrow('amqp:unauthorized-access');
    expect(await silent.putToken('q', sign('sender', clock.now() + 30_000, 'wrong'))).toBe(401);
    expect(await peer.putToken('q', sign('sender', clock.now() + 30_000))).toBe(202);
    const sender = await peer.sender('q');
    await expect(peer.receiver('q')).rejects.toThrow('amqp:unauthorized-access');
    expect((await peer.manage('q', 'peek-message', {})).result).toBe('amqp:unauthorized-access');
    clock.advance(20_000);
    await silent.wire.ended;
    await peer.putToken('q', sign('sender', clock.now() + 30_000));
    clock.advance(20_000);
    expect(resultOf(await peer.send(sender, text('a')))).toBe('accepted');
    clock.advance(10_000);
    expect(await peer.detached()).toBe('amqp:unauthorized-access');
  });

  it('logs in with a key, and loses its links with its access', async () => {
    const folder = temporaryFolder();
    onTestFinished(() => folder.remove());
    const filePath = join(folder.path, 'policy.json');
    const allow = (Channel: string) =>
      writeFileSync(
        filePath,
        JSON.stringify([{ ClientID: 'root', Channel, Queues: true, Read: true, Write: true }]),
      );
    allow('servicebus\\.q.*');
    const { running, port } = await ownServer(
      { config: { authorization: { enable: true, filePath, autoReload: 0 } } },
      keys,
    );
    const logIn = (key: string) =>
      WirePeer.connect(port, { sasl: { mechanism: 'PLAIN', response: `\0root\0${key}` } });
    await expect(logIn('wrong')).rejects.toThrow('SASL failed');
    const peer = await logIn('secret');
    await expect(peer.sender('missing')).rejects.toThrow('amqp:unauthorized-access');
    await peer.send(await peer.sender('q'), text('a'));
    const { id } = await peer.receive(await peer.receiver('q'));
    expect(await peer.settle(id, { kind: 'rejected' })).toBe('rejected');
    allow('other');
    running.reload();
    expect([await peer.detached(), await peer.detached()]).toEqual(Array(2).fill('amqp:unauthorized-access'));
  });

  it('is closed with a retryable error when the broker stops', async () => {
    const { running, port } = await ownServer({});
    const peer = await WirePeer.connect(port);
    peer.wire.credit(await peer.receiver('q'), 1);
    const closed = peer.wire.next('close');
    await running.stop();
    expect((await closed).error?.condition).toBe('amqp:connection:forced');
  });

  it('stays open at a stop until a consumer on another connection has settled what it holds', async () => {
    const { running, port } = await ownServer({});
    const [reader, writer] = [await WirePeer.connect(port), await WirePeer.connect(port)];
    const sender = await writer.sender('q');
    await writer.send(sender, text('original'));
    const { id } = await reader.receive(await reader.receiver('q'));
    const stopped = running.stop();
    for (const copy of ['a', 'b', 'c'])
      expect(resultOf(await writer.send(sender, text(copy)))).toBe('accepted');
    expect(await reader.settle(id, ACCEPTED)).toBe('accepted');
    await stopped;
  });

  it('refuses a settlement once it closes, and still answers the one that is under way', async () => {
    const { running, port } = await ownServer({});
    const peer = await WirePeer.connect(port);
    const [sender, receiver] = [await peer.sender('q'), await peer.receiver('q')];
    await peer.send(sender, batchOf([text('early'), text('late')]), BATCH);
    const [early, late] = [await peer.receive(receiver), await peer.receive(receiver)];
    const stored = Promise.withResolvers<{ refused: [] }>();
    const settle = vi.spyOn(LocalBroker.prototype, 'settle').mockReturnValueOnce(stored.promise);
    const beginStop = vi.spyOn(LocalBroker.prototype, 'beginStop');
    onTestFinished(() => void vi.restoreAllMocks());
    peer.wire.write('disposition', [of.boolean(true), of.uint(early.id), NULL, NULL, stateValue(ACCEPTED)]);
    await expect.poll(() => settle.mock.calls).toHaveLength(1);
    const stopped = running.stop();
    await expect.poll(() => beginStop.mock.calls.length, { timeout: 10_000 }).toBeGreaterThan(0);
    expect(await peer.settle(late.id, ACCEPTED)).toBe('com.microsoft:server-busy');
    stored.resolve({ refused: [] });
    expect(resultOf((await peer.wire.next('disposition')).disposition.state)).toBe('accepted');
    await stopped;
  });

  // The JavaScript SDK answers a detach by ending its session, and waits for ever if the connection closes before the reply.
  it.each([
    ['before', shuttingDown()],
    ['during', new BrokerError('unavailable', 'No leader')],
  ])('detaches no receiver whose receive fails %s a stop', async (when, error) => {
    const { running, port } = await ownServer({});
    const peer = await WirePeer.connect(port);
    const [sender, receiver] = [await peer.sender('q'), await peer.receiver('q')];
    await peer.send(sender, text('held'));
    await peer.receive(receiver);
    const received = Promise.withResolvers<never>();
    const receive = vi.spyOn(LocalBroker.prototype, 'receive').mockReturnValueOnce(received.promise);
    onTestFinished(() => receive.mockRestore());
    peer.wire.credit(receiver, 1);
    await expect.poll(() => receive.mock.calls).toHaveLength(1);
    const stopped = when === 'during' ? running.stop() : undefined;
    await peer.send(sender, text('a'));
    received.reject(error);
    await (stopped ?? running.stop());
    await peer.wire.ended;
    expect(peer.wire.frames.map(({ name }) => name).filter((name) => name !== 'flow')).toEqual(['close']);
  });
});
