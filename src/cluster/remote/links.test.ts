import { describe, expect, it, vi } from 'vitest';
import { LinkedWorld, quiet, type LinkedNode } from '../../../test/support/cluster/linked-nodes.ts';
import { BrokerError } from '../../core/errors.ts';
import { NotHere } from '../partitions/partition.ts';
import type { LinkLimits } from './limits.ts';

const MIB = 1 << 20;
const bytes = (text: string): Buffer => Buffer.from(text);
const failureOf = (call: Promise<unknown>): Promise<unknown> => call.catch((caught: unknown) => caught);

function pair(limits: Partial<LinkLimits> = {}) {
  const world = new LinkedWorld();
  const a = world.node('a', limits);
  const b = world.node('b', limits);
  b.links.serve('echo', async (body) => body);
  const call = async (service: string, text = '', signal?: AbortSignal): Promise<string> =>
    Buffer.from(await a.links.call(b, service, bytes(text), signal)).toString();
  return { world, a, b, call };
}

/** Registers a service that answers when its signal is aborted. Returns the signals of its calls. */
function serveWaits(node: LinkedNode): AbortSignal[] {
  const signals: AbortSignal[] = [];
  node.links.serve('wait', async (_, signal) => {
    signals.push(signal);
    if (!signal.aborted) await new Promise((resolve) => signal.addEventListener('abort', resolve));
    return bytes('gave up');
  });
  return signals;
}

function expectBroken(failure: unknown): void {
  expect(failure).toMatchObject({ kind: 'unavailable' });
  expect(failure).not.toBeInstanceOf(NotHere);
}

describe('calls over links', () => {
  it('are sent in order over one stream, with the calls of one tick in one chunk', async () => {
    const { a, b, call } = pair();
    const seen: string[] = [];
    b.links.serve('note', async (body) => {
      seen.push(Buffer.from(body).toString());
      return body;
    });
    await call('echo');
    await quiet();
    a.chunks.length = b.chunks.length = 0;
    const texts = Array.from({ length: 500 }, (_, i) => `call ${i}`);
    expect(await Promise.all(texts.map((text) => call('note', text)))).toEqual(texts);
    expect(seen).toEqual(texts);
    expect([a.streams.length, a.chunks.length, b.chunks.length]).toEqual([1, 1, 1]);
  });

  it('carry large bodies in parts, between small ones', async () => {
    const { a, b } = pair();
    const large = Buffer.alloc(40 * MIB + 3, 'seventeen letters');
    const bodies = [bytes('before'), large, bytes(''), large.subarray(5, 4 * MIB), bytes('behind')];
    const answers = await Promise.all(bodies.map((body) => a.links.call(b, 'echo', body)));
    expect(answers.map((answer, i) => Buffer.compare(answer, bodies[i] as Buffer))).toEqual([0, 0, 0, 0, 0]);
    expect(Math.max(...a.chunks, ...b.chunks)).toBeLessThanOrEqual(16 * MIB);
  });

  it('reject with NotHere when the handler did not run', async () => {
    const { world, a, b, call } = pair();
    b.links.serve('gone', () => {
      throw new NotHere('moved on');
    });
    b.links.serve('once', async (body) => body)();
    expect(await failureOf(call('gone'))).toEqual(new NotHere('moved on'));
    expect(await failureOf(call('once'))).toBeInstanceOf(NotHere);
    expect(await failureOf(a.links.call({ id: 'c' }, 'echo', bytes('')))).toBeInstanceOf(NotHere);
    world.node('c').links.serve('echo', async (body) => body);
    expect(await a.links.call({ id: 'c' }, 'echo', bytes('x'))).toHaveLength(1);
  });

  it("keep the kind and message of a handler's error, and log an internal error only on the handler's node", async () => {
    const { b, call } = pair();
    b.links.serve('no', () => Promise.reject(new BrokerError('precondition', 'not like this')));
    b.links.serve('bug', () => Promise.reject(new Error('a secret')));
    await expect(call('no')).rejects.toMatchObject({ kind: 'precondition', message: 'not like this' });
    await expect(call('bug')).rejects.toMatchObject({ kind: 'internal', message: 'Internal error' });
    expect(b.errors).toHaveLength(1);
  });

  it("pass an abort on to the handler, and end with the handler's answer", async () => {
    const { b, call } = pair();
    const signals = serveWaits(b);
    const caller = new AbortController();
    const waiting = call('wait', '', caller.signal);
    await quiet();
    expect(signals[0]?.aborted).toBe(false);
    caller.abort();
    expect(await waiting).toBe('gave up');
    expect(await call('wait', '', caller.signal)).toBe('gave up');
  });

  it('warn once of a link that breaks under them, and not of one that cannot be opened', async () => {
    const { a, b, call } = pair();
    const warn = vi.spyOn(a.log, 'warn');
    serveWaits(b);
    const waiting = [call('wait'), call('wait')].map(failureOf);
    await quiet();
    a.cut();
    await Promise.all(waiting);
    await b.links.close();
    await failureOf(call('echo'));
    expect(warn.mock.calls.map(([message]) => message)).toEqual(['Lost the link to another node']);
  });

  it('reject as unavailable when the link breaks, and the next call opens a new link', async () => {
    const { a, b, call } = pair();
    const signals = serveWaits(b);
    const waiting = failureOf(call('wait'));
    await quiet();
    a.cut();
    expectBroken(await waiting);
    expect(await call('echo', 'again')).toBe('again');
    expect(signals[0]?.aborted).toBe(true);
  });
});

describe('the limits of a link', () => {
  it('reject a call or an answer that is too large, without affecting other calls', async () => {
    const { b, call } = pair({ frameBytesMax: 1000 });
    b.links.serve('more', async () => Buffer.alloc(1001));
    const calls = [call('echo', 'a'), call('echo', 'x'.repeat(1001)), call('more'), call('echo', 'b')];
    const limit = { kind: 'limit' };
    expect(await Promise.all(calls.map(failureOf))).toMatchObject(['a', limit, limit, 'b']);
  });

  it('reject a call when too many are pending', async () => {
    const { call } = pair({ sessionsMax: 2 });
    const calls = ['a', 'b', 'c'].map((text) => failureOf(call('echo', text)));
    expect(await Promise.all(calls)).toMatchObject(['a', 'b', { kind: 'unavailable' }]);
    expect(await call('echo', 'd')).toBe('d');
  });

  it('abort the link to a peer that does not read', async () => {
    const { a, call } = pair({ backlogBytesMax: 1000 });
    await call('echo');
    a.hold();
    const first = failureOf(call('echo', 'x'.repeat(600)));
    await quiet();
    expectBroken(await failureOf(call('echo', 'x'.repeat(600))));
    expectBroken(await first);
  });

  it('abort a link that delivers a malformed frame', async () => {
    const { a, b, call } = pair();
    await call('echo');
    await a.streams[0]?.write(Buffer.from([2, 0, 0, 0, 99, 1]));
    await quiet();
    expect(b.errors).toEqual(['Internal error on the link to another node']);
    expect(await call('echo', 'again')).toBe('again');
  });
});

describe('closing links', () => {
  it('send the answers that are ready, and distinguish unread calls from those that may have run', async () => {
    const { a, b, call } = pair();
    const answer = Promise.withResolvers<Uint8Array>();
    b.links.serve('slow', () => answer.promise);
    serveWaits(b);
    const [ready, seen] = [call('slow'), failureOf(call('wait'))];
    await quiet();
    a.hold();
    const unseen = failureOf(call('echo'));
    answer.resolve(bytes('ready'));
    await b.links.close();
    expect(await ready).toBe('ready');
    expectBroken(await seen);
    expect(await unseen).toBeInstanceOf(NotHere);
    expect(await failureOf(call('echo'))).toBeInstanceOf(NotHere);
    expect(await failureOf(b.links.call(a, 'echo', bytes('')))).toBeInstanceOf(NotHere);
  });

  it('wait no longer than the close timeout', async () => {
    const { world, b, call } = pair({ closeTimeoutMs: 500 });
    b.hold();
    const waiting = failureOf(call('echo'));
    await quiet();
    const closed = b.links.close();
    await quiet();
    world.clock.advance(500);
    await closed;
    expectBroken(await waiting);
  });
});
