import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { nextTurn } from '../../base/turn.ts';
import { BrokerError } from '../../core/errors.ts';
import { LOCAL_PLACEMENT, type Placement } from '../../core/ports/placement.ts';
import { ResourceService } from './resource-service.ts';
import type { ResourceServiceParts } from './types.ts';

/** A read on a node that does not lead the controller, five seconds after it began. It fails if it runs on that node. */
async function slowRead() {
  const clock = new ManualClock();
  const leader = Promise.withResolvers<Uint8Array>();
  const call = vi.fn<Placement['call']>(() => leader.promise);
  const service = new ResourceService({
    clock,
    placement: { ...LOCAL_PLACEMENT, isHere: () => false, call },
    open: () => Promise.reject(new Error('It ran here')),
    history: { rates: () => undefined },
    broker: { refresh: () => undefined },
  } as unknown as ResourceServiceParts);
  const answer = service.run({ clientId: '', senderId: '', host: '' }, { do: 'kinds' }).catch(String);
  clock.advance(5_000);
  await nextTurn();
  return { answer, leader, signal: call.mock.calls[0]![3] };
}

it("takes the answer of a controller's leader that is merely slow", async () => {
  const { answer, leader } = await slowRead();
  leader.resolve(Buffer.from('{"kinds":[]}'));
  expect(await answer).toEqual({ kinds: [] });
});

it('ends its wait for a missing leader, and reads from its own node', async () => {
  const { answer, leader, signal } = await slowRead();
  expect(signal?.aborted).toBe(true);
  leader.reject(new BrokerError('unavailable', 'No leader'));
  expect(await answer).toBe('Error: It ran here');
});
