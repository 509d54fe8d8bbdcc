import { describe, expect, it } from 'vitest';
import { KeepAlive } from './keep-alive.ts';
import { HTTP2_LIMITS } from './limits.ts';

const { keepaliveMs, keepaliveTimeoutMs, handshakeMs } = HTTP2_LIMITS;

/** A keep-alive that ticks once a second. `tickAfter` returns the decision of the last tick. */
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
  it('is pinged, and counts as dead if it does not answer', () => {
    const { tickAfter, keepAlive } = peer();
    expect(tickAfter(keepaliveMs)).toBe('ping');
    expect(tickAfter(keepaliveTimeoutMs)).toBe('nothing');
    expect(tickAfter(1_000)).toBe('dead');
    keepAlive.onActivity();
    expect(tickAfter(1_000)).toBe('nothing');
  });

  it('times out if it does not complete the handshake', () => {
    expect(peer().tickAfter(handshakeMs + 1_000, false)).toBe('handshake-timeout');
  });

  it('does not count as dead after a stall of the process, because its answer is read first', () => {
    const { tickAfter, after, keepAlive } = peer();
    expect(tickAfter(keepaliveMs)).toBe('ping');
    expect(after(10 * keepaliveTimeoutMs)).toBe('nothing');
    keepAlive.onActivity();
    expect(tickAfter(1_000)).toBe('nothing');
  });

  it('counts as dead after a stall if it has not answered', () => {
    const { tickAfter, after } = peer();
    tickAfter(keepaliveMs);
    after(10 * keepaliveTimeoutMs);
    expect(tickAfter(1_000)).toBe('dead');
  });
});
