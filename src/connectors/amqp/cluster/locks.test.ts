import { expect, it } from 'vitest';
import { BrokerError } from '../../../core/errors.js';
import { CONTROLLER_FENCE, LOCAL_PLACEMENT } from '../../../core/ports/placement.js';
import { ClusterLocks } from './locks.js';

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
