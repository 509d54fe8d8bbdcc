import { describe, expect, it } from 'vitest';
import { KeepAlive } from './keep-alive.js';
import { HTTP2_LIMITS } from './limits.js';

const { keepaliveMs, keepaliveTimeoutMs, handshakeMs } = HTTP2_LIMITS;

/** A peer, looked at once a second; gives what is to be done at the last look. */
function peer(): {
  keepAlive: KeepAlive;
  tickAfter: (ms: number, hasSettings?: boolean) => string;
  after: (ms: number) => string;
} {
  let now = 0;
  const keepAlive = new KeepAlive(HTTP2_LIMITS, now);
  const after = (ms: number): string => keepAlive.tick((now += ms), true);
  const tickAfter = (ms: number, hasSettings = true): string => {
    let last = 'nothing';
    for (let spent = 0; spent < ms; spent += 1_000) last = keepAlive.tick((now += 1_000), hasSettings);
    return last;
  };
  return { keepAlive, tickAfter, after };
}

describe('a silent peer', () => {
  it('is asked, and gone when it does not answer', () => {
    const { tickAfter, keepAlive } = peer();
    expect(tickAfter(keepaliveMs)).toBe('ping');
    expect(tickAfter(keepaliveTimeoutMs)).toBe('nothing');
    expect(tickAfter(1_000)).toBe('dead');
    keepAlive.onActivity();
    expect(tickAfter(1_000)).toBe('nothing');
  });

  it('is late when its handshake is', () => {
    expect(peer().tickAfter(handshakeMs + 1_000, false)).toBe('handshake-timeout');
  });

  it('is not gone because the process stood still: its answer is read first', () => {
    const { tickAfter, after, keepAlive } = peer();
    expect(tickAfter(keepaliveMs)).toBe('ping');
    expect(after(10 * keepaliveTimeoutMs)).toBe('nothing');
    keepAlive.onActivity();
    expect(tickAfter(1_000)).toBe('nothing');
  });

  it('is gone all the same when there is none', () => {
    const { tickAfter, after } = peer();
    tickAfter(keepaliveMs);
    after(10 * keepaliveTimeoutMs);
    expect(tickAfter(1_000)).toBe('dead');
  });
});
