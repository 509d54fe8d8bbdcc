import { expect, it } from 'vitest';
import { nextTurn } from '../../../base/turn.ts';
import { BrokerError } from '../../../core/errors.ts';
import { CONTROLLER_FENCE, LOCAL_PLACEMENT } from '../../../core/ports/placement.ts';
import { ClusterLocks } from './locks.ts';

it("takes the locks again from the next leader if the former one's fence is refused", async () => {
  const steps: unknown[] = [];
  const leaders = ['former', 'next'];
  const locks = new ClusterLocks({
    ...LOCAL_PLACEMENT,
    owns: () => false,
    open: async () => ({
      leader: leaders.shift()!,
      write: async () => undefined,
      read: async () => Uint8Array.of(1),
      end: () => undefined,
      abort: () => void steps.push('released'),
    }),
  });
  await locks.run({ exclusive: ['orders'] }, async (fence) => {
    steps.push(...fence);
    if (leaders.length > 0) throw new BrokerError('unavailable', 'Another leader', { errorCode: 'fenced' });
  });
  const fenceOf = (key: string) => ({ do: 'remove', kind: CONTROLLER_FENCE, key });
  expect(steps).toEqual([fenceOf('former'), 'released', fenceOf('next'), 'released']);
});

it("grants a lock only when an earlier holder's change is confirmed, and frees it if that fails", async () => {
  const confirmations = [Promise.withResolvers<undefined>(), Promise.withResolvers<undefined>()];
  const waiting = [...confirmations];
  const locks = new ClusterLocks({ ...LOCAL_PLACEMENT, confirmed: () => waiting.shift()!.promise });
  const ran: string[] = [];
  const run = (name: string) => locks.run({ exclusive: ['orders'] }, async () => void ran.push(name));
  const [first, second] = [run('first'), run('second')];
  await nextTurn();
  confirmations[0]!.reject(new BrokerError('unavailable', 'The leader has stopped'));
  await expect(first).rejects.toMatchObject({ kind: 'unavailable' });
  await nextTurn();
  expect(ran).toEqual([]);
  confirmations[1]!.resolve(undefined);
  await second;
  expect(ran).toEqual(['second']);
});
