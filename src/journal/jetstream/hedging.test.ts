import { describe, expect, it, vi } from 'vitest';
import { finish, turn } from '../../../test/support/harness/finish.ts';
import { ManualClock } from '../../base/clock.ts';
import { avoidingSilentReplicas, hedged } from './hedging.ts';
import type { StoredMessage } from './stream.ts';

const MESSAGE: StoredMessage = { seq: 1, subject: 's', payload: Buffer.alloc(1) };
const silence = (): Promise<never> => new Promise(() => undefined);

function rig() {
  const clock = new ManualClock();
  const answerIn = (ms: number) => () =>
    new Promise<StoredMessage>((resolve) => clock.after(ms, () => resolve(MESSAGE)));
  const fromAny = vi.fn(answerIn(1));
  const fromLeader = vi.fn(answerIn(1));
  const get = avoidingSilentReplicas({ clock, ping: answerIn(1) }, fromAny, fromLeader);
  return { clock, answerIn, fromAny, fromLeader, read: () => finish(clock, get(1)) };
}

describe('a read', () => {
  it('is not repeated while its answer is queued on a slow link', async () => {
    const { clock, answerIn } = rig();
    const ask = vi.fn(answerIn(1_000));
    await finish(clock, hedged({ clock, ping: answerIn(900) }, ask));
    expect(ask).toHaveBeenCalledOnce();
  });

  it("goes to the stream's leader for a while after a direct get was lost", async () => {
    const { clock, fromAny, fromLeader, read } = rig();
    fromAny.mockImplementationOnce(silence);
    for (let i = 0; i < 10; i++) expect(await read()).toBe(MESSAGE);
    expect(fromAny).toHaveBeenCalledOnce();
    clock.advance(5_000);
    await read();
    expect(fromLeader).toHaveBeenCalledTimes(10);
  });

  it('makes no detour after a direct get that was only slow', async () => {
    const { clock, answerIn, fromAny, fromLeader, read } = rig();
    fromAny.mockImplementationOnce(answerIn(300));
    await read();
    clock.advance(300);
    await turn(clock);
    await read();
    expect(fromLeader).toHaveBeenCalledOnce();
  });

  it('succeeds while the silent server is the leader', async () => {
    const { fromAny, fromLeader, read } = rig();
    fromAny.mockImplementationOnce(silence);
    fromLeader.mockImplementation(silence);
    for (let i = 0; i < 2; i++) expect(await read()).toBe(MESSAGE);
  });
});
