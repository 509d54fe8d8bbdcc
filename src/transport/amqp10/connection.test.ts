import { describe, expect, it } from 'vitest';
import { Rig, settled } from '../../../test/support/amqp10/rig.ts';
import {
  attachFields,
  frameBytes,
  type WireOptions,
} from '../../../test/support/protocol-helpers/amqp10-wire.ts';
import { ACCEPTED, RELEASED, stateValue } from './delivery-state.ts';
import type { Dialect, IncomingLink, LinkEnd } from './dialect.ts';
import { AMQP_HEADER, SASL_HEADER } from './frames/frame-reader.ts';
import type { Limits } from './limits.ts';
import { encodeMessage } from './message/build.ts';
import { readProperties } from './message/read.ts';
import { splitMessage } from './message/sections.ts';
import { REQUEST_LIMITS, RequestNodes, type RequestHandler } from './request-nodes.ts';
import { AmqpError, CONDITIONS } from './types/errors.ts';
import { as, NULL, of } from './types/value.ts';

const hex = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex');
const BYTE = Buffer.of(1);
const [YES, NO] = [of.boolean(true), of.boolean(false)];
const BEGIN = [NULL, of.uint(0), of.uint(9), of.uint(9)];

async function opened(
  limits?: Partial<Limits>,
  options?: WireOptions,
  dialect?: Partial<Dialect>,
): Promise<Rig> {
  const rig = new Rig(limits, dialect);
  await rig.client.open(options);
  return rig;
}

async function conditionOf({ client }: Rig, name: 'close' | 'end' | 'detach'): Promise<string | undefined> {
  return (await client.next(name)).error?.condition;
}

/** The first frame of a message on handle 0, with more to come. */
function beginMessage({ client }: Rig, id: number, payload: Buffer): void {
  client.write('transfer', [of.uint(0), of.uint(id), of.binary(BYTE), NULL, NO, YES], { payload });
}

describe('the handshake', () => {
  it.each([
    [false, AMQP_HEADER],
    [true, SASL_HEADER],
  ])(
    'answers a header that it does not take with its own (SASL required: %s)',
    async (isRequired, header) => {
      const { client } = new Rig({}, { sasl: { mechanisms: [], isRequired, authenticate: () => true } });
      client.raw(isRequired ? AMQP_HEADER : Buffer.from('AMQP\0\0\x09\x01'));
      await client.ended;
      expect(client.frames.map(({ body }) => body)).toEqual([header]);
    },
  );

  it('reads nothing that was sent ahead until the login has succeeded', async () => {
    const verdict = Promise.withResolvers<boolean>();
    const rig = new Rig(
      {},
      { sasl: { mechanisms: ['X'], isRequired: true, authenticate: () => verdict.promise } },
    );
    const open = frameBytes('open', [of.string('c')]);
    rig.client.raw(Buffer.concat([SASL_HEADER, frameBytes('saslInit', [of.symbol('X')]), AMQP_HEADER, open]));
    expect(await rig.names()).toEqual(['protocol', 'saslMechanisms']);
    verdict.resolve(true);
    expect(await rig.names()).toEqual(['saslOutcome', 'protocol', 'open']);
  });

  it('refuses a mechanism that it has not offered', async () => {
    await expect(opened({}, { sasl: { mechanism: 'ANONYMOUS' } })).rejects.toThrow('code 1');
  });

  it('challenges a PLAIN login that has no initial response', async () => {
    const { client } = new Rig();
    client.raw(SASL_HEADER);
    client.write('saslInit', [of.symbol('PLAIN')]);
    await client.next('saslChallenge');
    client.write('saslResponse', [of.binary(BYTE)]);
    expect((await client.next('saslOutcome')).list.get(0, as.integer)).toBe(0);
  });

  it("refuses an open with the dialect's error, or one with limits that are too small", async () => {
    const open = (): never => {
      throw new AmqpError(CONDITIONS.notFound, 'No such host');
    };
    await expect(opened({}, {}, { open })).rejects.toThrow('No such host');
    await expect(opened({}, { frameBytesMax: 511 })).rejects.toThrow('max-frame-size');
    await expect(opened({}, { idleMs: 1 })).rejects.toThrow('idle-time-out');
  });

  it('ends a connection that does not open in time', async () => {
    const rig = new Rig({ handshakeMs: 50 });
    rig.clock.advance(50);
    await rig.client.ended;
    expect(rig.closes).toHaveLength(1);
  });
});

describe('a connection', () => {
  it.each([
    ['a size below the header', hex('00000004'), CONDITIONS.framingError],
    ['a size above the limit', hex('7fffffff'), CONDITIONS.framingError],
    ['a body offset outside the frame', hex('00000008 03 00 0000'), CONDITIONS.framingError],
    ['a SASL frame', frameBytes('saslInit', []), CONDITIONS.framingError],
    ['a body that is no performative', hex('00000009 02 00 0000 40'), CONDITIONS.decodeError],
    ['a missing field', frameBytes('flow', []), CONDITIONS.decodeError],
    ['a field of the wrong type', frameBytes('transfer', [of.string('0')]), CONDITIONS.decodeError],
    ['a second open', frameBytes('open', [of.string('c')]), CONDITIONS.illegalState],
    ['a channel in use', frameBytes('begin', BEGIN), CONDITIONS.illegalState],
    ['a channel without a session', frameBytes('end', [], { channel: 1 }), CONDITIONS.illegalState],
    ['too many sessions', frameBytes('begin', BEGIN, { channel: 1 }), CONDITIONS.resourceLimitExceeded],
    ['a delivery without an id', frameBytes('transfer', [of.uint(0)]), CONDITIONS.invalidField],
    [
      'a handle in use',
      frameBytes('attach', attachFields({ handle: 0, role: 'sender', address: 'a' })),
      CONDITIONS.handleInUse,
    ],
  ])('is closed for %s', async (_what, bytes, condition) => {
    const rig = await opened({ sessionsMax: 1 });
    const { link } = await rig.incoming();
    rig.client.raw(bytes);
    expect(await conditionOf(rig, 'close')).toBe(condition);
    await rig.client.ended;
    expect([link.isEnded, rig.closes.length, rig.logged]).toEqual([true, 1, []]);
  });

  it('ends only the session for an unknown handle, and lets its channel be used again', async () => {
    const rig = await opened();
    rig.client.credit(5, 1);
    rig.client.credit(5, 1);
    expect(await conditionOf(rig, 'end')).toBe(CONDITIONS.unattachedHandle);
    rig.client.write('end', []);
    rig.client.write('begin', BEGIN);
    expect(await rig.names()).toEqual(['begin']);
  });

  it('sends heartbeats, and drops a silent client', async () => {
    const rig = await opened({ idleMs: 1000 }, { idleMs: 400 });
    for (let step = 0; step < 5; step++) {
      rig.clock.advance(200);
      expect(await rig.names()).toEqual(['heartbeat']);
    }
    rig.clock.advance(999);
    expect(rig.connection.isClosed).toBe(false);
    rig.clock.advance(501);
    expect(await conditionOf(rig, 'close')).toBe(CONDITIONS.connectionForced);
    rig.clock.advance(2000);
    expect([rig.stream.destroyed, rig.clock.pending]).toEqual([true, 0]);
  });

  it.each([
    { idleMs: 60_000, expected: ['heartbeat'] },
    { idleMs: 0, expected: [] },
  ])('answers a frame that needs no answer if the client expects empty frames: $idleMs ms', async (given) => {
    const rig = await opened({}, { idleMs: given.idleMs });
    const { deliveries } = await rig.incoming({ window: 10 });
    rig.clock.advance(2);
    expect(await rig.names()).toEqual([]);
    rig.client.send(0, BYTE);
    await settled();
    rig.clock.advance(2);
    expect(await rig.names()).toEqual(given.expected);
    deliveries[0]?.settle(ACCEPTED);
    rig.clock.advance(100);
    expect(await rig.names()).toEqual(['disposition']);
  });

  it('is closed when an answer does not fit the frames of the client', async () => {
    const rig = await opened({}, { frameBytesMax: 512 });
    const link = (await rig.offered({ address: 'a'.repeat(600) })) as IncomingLink;
    expect(link.accept({}, { message: () => undefined })).toBe(false);
    expect(await conditionOf(rig, 'close')).toBe(CONDITIONS.frameSizeTooSmall);
  });

  it('confirms what has arrived before it stops', async () => {
    const rig = await opened();
    const { deliveries } = await rig.incoming({ window: 1 });
    rig.client.send(0, BYTE);
    await settled();
    rig.connection.drain();
    expect(await rig.names()).toEqual([]);
    deliveries[0]?.settle(ACCEPTED);
    expect(await rig.names()).toEqual(['disposition', 'close']);
    expect(rig.closes[0]?.condition).toBe(CONDITIONS.connectionForced);
  });

  it('stops reading from a client that does not read its answers', async () => {
    const rig = await opened();
    rig.client.stream.pause();
    for (let handle = 0; handle < 100; handle++) {
      const link = (await rig.offered({ handle, address: 'a'.repeat(60_000) })) as IncomingLink;
      if (link.request.name === `link-${handle}`) link.accept({}, { message: () => undefined });
    }
    expect(rig.links.length).toBeLessThan(80);
    rig.client.stream.resume();
    await settled();
    expect(rig.links).toHaveLength(100);
  });
});

describe('an attach that is answered later', () => {
  it.each([
    ['client', frameBytes('detach', [of.uint(0), YES]), ['attach', 'detach']],
    ['session', frameBytes('end', []), ['end']],
    ['connection', frameBytes('close', []), ['close']],
  ])('writes nothing once the %s has ended it', async (cause, bytes, answers) => {
    const rig = await opened();
    const link = (await rig.offered()) as IncomingLink;
    const ends: LinkEnd[] = [];
    link.onEnd((end) => ends.push(end));
    rig.client.raw(bytes);
    expect(await rig.names()).toEqual(answers);
    expect(link.accept({}, { message: () => undefined })).toBe(false);
    link.detach();
    expect(await rig.names()).toEqual([]);
    expect(ends).toMatchObject([{ cause }]);
  });

  it('keeps the credit that came before the answer', async () => {
    const rig = await opened();
    const link = await rig.offered({ role: 'receiver' });
    rig.client.credit(0, 3);
    expect(await rig.names()).toEqual([]);
    const credits: unknown[] = [];
    const handler = { flow: () => void credits.push(sender?.credit), disposition: () => undefined };
    const sender = link.direction === 'outgoing' ? link.accept({}, handler) : undefined;
    await settled();
    expect(credits).toEqual([3]);
  });

  it("hides a dialect's own failure from the client", async () => {
    const rig = await opened({}, {}, { attach: () => Promise.reject(new Error('secret')) });
    const { list } = await rig.client.attach({ handle: 0, role: 'sender', address: 'a' });
    expect([list.value(5), list.value(6)]).toEqual([undefined, undefined]);
    const { error } = await rig.client.next('detach');
    expect([error?.condition, error?.description?.includes('secret')]).toEqual([
      CONDITIONS.internalError,
      false,
    ]);
    expect(rig.logged).toHaveLength(1);
  });

  it('is refused above the limit on links, until one is detached', async () => {
    const rig = await opened({ linksMax: 1 });
    await rig.offered();
    await rig.offered({ handle: 1 });
    expect(await conditionOf(rig, 'detach')).toBe(CONDITIONS.resourceLimitExceeded);
    for (const handle of [0, 1]) rig.client.write('detach', [of.uint(handle), YES]);
    await rig.offered({ handle: 1 });
    expect(rig.links.map(({ isEnded }) => isEnded)).toEqual([true, false]);
  });
});

describe('an incoming link', () => {
  it('answers the messages of one tick with one range in one write, and renews credit', async () => {
    const rig = await opened();
    const { deliveries } = await rig.incoming({ window: 10 });
    for (let count = 0; count < 6; count++) rig.client.send(0, BYTE);
    await settled();
    const { writes } = rig.stream;
    for (const delivery of deliveries.slice(0, 5)) delivery.settle(ACCEPTED);
    deliveries[0]?.settle(RELEASED);
    expect((await rig.client.next('disposition')).disposition).toMatchObject({
      first: 0,
      last: 4,
      isSettled: true,
    });
    expect((await rig.client.next('flow')).flow.link).toMatchObject({ deliveryCount: 6, credit: 9 });
    expect([await rig.names(), rig.stream.writes - writes]).toEqual([[], 1]);
  });

  it('ends when the client exceeds its credit', async () => {
    const rig = await opened();
    const { deliveries } = await rig.incoming({ window: 1 });
    for (let count = 0; count < 3; count++) rig.client.send(0, BYTE);
    expect(await conditionOf(rig, 'detach')).toBe(CONDITIONS.transferLimitExceeded);
    deliveries[0]?.settle(ACCEPTED);
    expect([deliveries.length, await rig.names()]).toEqual([1, []]);
  });

  it('forgets an aborted message, and gives back its memory and credit', async () => {
    const rig = await opened({ messageBytesMax: 2 ** 20 });
    const { deliveries } = await rig.incoming({ window: 1 });
    for (let count = 0; count < 2; count++) beginMessage(rig, 0, Buffer.alloc(60_000));
    await settled();
    expect(rig.bodies.heldBytes).toBeGreaterThan(120_000);
    rig.client.write('transfer', [of.uint(0), ...Array.from({ length: 8 }, () => NULL), YES]);
    await rig.client.next('flow');
    rig.client.send(0, BYTE);
    await settled();
    expect([rig.bodies.heldBytes, deliveries.map(({ payload }) => payload)]).toEqual([0, [BYTE]]);
  });

  it('closes a connection whose large message stalls', async () => {
    const rig = await opened({ messageBytesMax: 2 ** 20 });
    await rig.incoming();
    for (let count = 0; count < 2; count++) beginMessage(rig, 0, Buffer.alloc(60_000));
    await settled();
    rig.clock.advance(66_000);
    expect((await rig.client.next('close')).error?.description).toMatch(/too slowly/);
  });

  it('applies the size limit that the connection has now, before a message is complete', async () => {
    const rig = await opened({ messageBytesMax: 10 });
    const { deliveries } = await rig.incoming();
    rig.connection.setLimits({ messageBytesMax: 20 });
    rig.client.send(0, Buffer.alloc(20));
    beginMessage(rig, 1, Buffer.alloc(21));
    expect(await conditionOf(rig, 'detach')).toBe(CONDITIONS.messageSizeExceeded);
    expect(deliveries).toHaveLength(1);
  });

  it('rejects a message that is too large if the dialect prefers that', async () => {
    const rig = await opened();
    const tooLarge = (size: number, max: number) => ({ condition: 'a:b', description: `${size} ${max}` });
    const { deliveries } = await rig.incoming({ tooLarge }, { messageBytesMax: 5 });
    rig.client.send(0, Buffer.alloc(200_000));
    rig.client.send(0, BYTE);
    const { state } = (await rig.client.next('disposition')).disposition;
    expect(state).toMatchObject({ kind: 'rejected', error: { description: '200000 5' } });
    await settled();
    expect(deliveries).toHaveLength(1);
  });

  it('is not read while too many bytes are unsettled, which does not count as silence', async () => {
    const rig = await opened({ unsettledBytesMax: 1000, idleMs: 100 });
    const { deliveries } = await rig.incoming();
    for (let count = 0; count < 2; count++) {
      rig.client.send(0, Buffer.alloc(1000), { isSettled: true });
      await settled();
    }
    rig.clock.advance(1000);
    expect(deliveries).toHaveLength(1);
    deliveries[0]?.settle(ACCEPTED);
    expect([await rig.names(), deliveries.length]).toEqual([[], 2]);
  });
});

describe('an outgoing link', () => {
  it('splits messages at the frame size, keeps to the window, and does not interleave them', async () => {
    const rig = await opened({}, { frameBytesMax: 512, window: 2 });
    const [one, other] = [await rig.outgoing(0), await rig.outgoing(1)];
    for (const handle of [0, 1]) rig.client.credit(handle, 1);
    await settled();
    const pieces = [Buffer.alloc(700, 1), Buffer.alloc(0), Buffer.alloc(700, 2)];
    const delivery = one.sender.send(pieces, { context: 0 });
    other.sender.send(BYTE, { context: 1 });
    await settled();
    expect([rig.client.frames.length, one.sender.isBlocked, delivery?.isSent]).toEqual([2, true, false]);
    rig.client.flow();
    const { frames, payload } = await rig.client.receive();
    expect(payload).toEqual(Buffer.concat(pieces));
    expect(frames.map(({ body }) => body.length).slice(0, 2)).toEqual([504, 504]);
    expect(await rig.client.receive()).toMatchObject({ id: 1, payload: BYTE });
  });

  it('is blocked while the client does not read, and says when that ends', async () => {
    const rig = await opened();
    const { sender, seen } = await rig.outgoing();
    rig.client.credit(0, 1000);
    await settled();
    rig.client.stream.pause();
    let count = 0;
    while (!sender.isBlocked) sender.send(Buffer.alloc(10_000), { context: count++ });
    expect([count < 60, seen.flows]).toEqual([true, 1]);
    rig.client.stream.resume();
    expect(await rig.names()).toHaveLength(count);
    expect([sender.isBlocked, seen.flows]).toEqual([false, 2]);
  });

  it('counts messages on their way against new credit, and answers an echo', async () => {
    const rig = await opened();
    const { sender } = await rig.outgoing();
    rig.client.credit(0, 5);
    await settled();
    for (const context of [0, 1]) sender.send(BYTE, { context });
    rig.client.write('flow', [...[0, 99, 0, 99, 0, 0, 3].map(of.uint), NULL, NO, YES]);
    expect((await rig.client.next('flow')).flow.link).toMatchObject({ deliveryCount: 2, credit: 1 });
  });

  it.each([1, 3])('ends a drain of 3 credits after %i messages', async (count) => {
    const rig = await opened();
    const { sender } = await rig.outgoing();
    rig.client.credit(0, 3, true);
    expect([await rig.names(), sender.isDraining]).toEqual([[], true]);
    for (let context = 0; context < count; context++) sender.send(BYTE, { context });
    sender.finishDrain();
    await settled();
    expect(rig.client.frames.at(-1)?.flow.link).toEqual({
      handle: 0,
      deliveryCount: 3,
      credit: 0,
      drain: true,
    });
    expect([(await rig.names()).length, sender.credit, sender.isDraining]).toEqual([count + 1, 0, false]);
  });

  it('passes on dispositions of any range, and lets the dialect settle second', async () => {
    const rig = await opened({ deliveriesMax: 2 });
    const { sender, seen } = await rig.outgoing();
    rig.client.credit(0, 9);
    await settled();
    for (const context of [7, 8]) sender.send(BYTE, { context });
    expect([await rig.names(), sender.credit]).toEqual([['transfer', 'transfer'], 0]);
    const state = { kind: 'transactional', transactionId: BYTE, outcome: ACCEPTED } as const;
    rig.client.write('disposition', [YES, of.uint(0), of.uint(2 ** 31 - 1), NO, stateValue(state)]);
    await settled();
    expect(seen.dispositions.map(([{ context }, given]) => [context, given])).toEqual([
      [7, state],
      [8, state],
    ]);
    for (const [delivery] of seen.dispositions) delivery.settle(state);
    const { disposition } = await rig.client.next('disposition');
    expect(disposition).toEqual({ isReceiver: false, first: 0, last: 1, isSettled: true, state });
    expect([sender.credit, seen.flows]).toEqual([2, 2]);
  });

  it('hands back what was unsettled or unsent when it ends', async () => {
    const rig = await opened();
    const { sender, seen } = await rig.outgoing();
    rig.client.credit(0, 2);
    await settled();
    const deliveries = [0, 1, 2, 3].map((context) => sender.send(BYTE, { context }));
    deliveries[3]?.settle();
    rig.client.settle(0);
    await settled();
    rig.client.destroy();
    await settled();
    expect(seen.abandoned.map(({ context, isSent }) => [context, isSent])).toEqual([
      [1, true],
      [2, false],
    ]);
    expect(sender.send(BYTE, { context: 4 })).toBeUndefined();
  });
});

describe('a request node', () => {
  async function withNode(handle: RequestHandler, replyAddresses: readonly string[]): Promise<Rig> {
    const nodes = new RequestNodes();
    const rig = await opened({}, {}, { attach: (link) => nodes.attach(link, 'node', handle) });
    await rig.client.attach({ handle: 0, role: 'sender', address: 'node' });
    for (const [index, ownAddress] of replyAddresses.entries())
      await rig.client.attach({ handle: index + 1, role: 'receiver', address: 'node', ownAddress });
    return rig;
  }

  it.each([
    ['a', 1],
    [undefined, 2],
  ])('finds the link for the reply-to %s, and keeps the type of the id', async (replyTo, handle) => {
    const { client } = await withNode(() => ({}), ['a', 'b']);
    client.send(0, encodeMessage({ properties: { messageId: of.ulong(5), replyTo } }));
    await client.next('disposition');
    client.credit(handle, 1);
    const { payload } = await client.receive();
    expect(readProperties(splitMessage(payload).properties).correlationId).toEqual(of.ulong(5));
  });

  it('rejects a request that could get no reply without running it', async () => {
    let runs = 0;
    const { client } = await withNode(() => ({ header: { deliveryCount: runs++ } }), []);
    client.send(0, encodeMessage({ properties: {} }));
    expect([(await client.next('disposition')).disposition.state?.kind, runs]).toEqual(['rejected', 0]);
  });

  it('detaches a reply link on which too much waits', async () => {
    const body = Buffer.alloc(REQUEST_LIMITS.waitingBytesMax);
    const rig = await withNode(() => ({ body }), ['a']);
    for (let count = 0; count < 2; count++) rig.client.send(0, encodeMessage({ properties: {} }));
    expect(await conditionOf(rig, 'detach')).toBe(CONDITIONS.resourceLimitExceeded);
  });
});
