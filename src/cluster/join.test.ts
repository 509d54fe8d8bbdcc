import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { ManualClock } from '../base/clock.ts';
import { silentLog } from '../base/log.ts';
import { BrokerError } from '../core/errors.ts';
import { joinWithRetries, NatsUnreachable } from './join.ts';

/** Fails with each error in turn, and then joins. Returns the result and the pauses between the attempts. */
async function joinAfter(errors: readonly Error[], waitsForNats: boolean) {
  const clock = new ManualClock();
  const times: number[] = [];
  const join = (): Promise<string> => {
    const error = errors[times.push(clock.now()) - 1];
    return error === undefined ? Promise.resolve('joined') : Promise.reject(error);
  };
  const options = { isPatient: false, waitsForNats, isCancelled: () => false, clock, log: silentLog };
  const ended = joinWithRetries(join, options).catch((error: unknown) => (error as Error).message);
  while ((await Promise.race([ended, nextTurn()])) === undefined) clock.advance(500);
  return { result: await ended, pauses: times.slice(1).map((time, i) => time - times[i]!) };
}

const refused = new NatsUnreachable('connection refused', {});

describe('joining a cluster', () => {
  it('waits without limit, and backs off, while NATS or JetStream is not there', async () => {
    const errors = [refused, refused, ...Array<Error>(150).fill(new Error('JetStream is unavailable'))];
    const { result, pauses } = await joinAfter(errors, true);
    expect(result).toBe('joined');
    expect(pauses.slice(0, 3)).toEqual([500, 1000, 2000]);
    expect(new Set(pauses.slice(3))).toEqual(new Set([4000]));
  });

  it('stops waiting when a server refuses the settings', async () => {
    const errors = [refused, new BrokerError('precondition', 'Authorization Violation')];
    expect(await joinAfter(errors, true)).toEqual({ result: 'Authorization Violation', pauses: [500] });
  });

  it("reports an unreachable NATS at once to a library's caller", async () => {
    expect(await joinAfter([refused], false)).toEqual({ result: 'connection refused', pauses: [] });
  });
});
