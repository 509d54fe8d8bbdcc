import { expect, it } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { nextTurn } from '../../base/turn.ts';
import { LocalBus } from '../../../test/support/cluster/local-bus.ts';
import { LocalCoordinator } from '../../../test/support/cluster/local-coordinator.ts';
import { shuttingDown } from '../../core/errors.ts';
import type { OwnPartition } from '../partitions/own-partition.ts';
import { NotHere } from '../partitions/partition.ts';
import { Links } from '../remote/links.ts';
import { Routes } from './route.ts';

function setUp() {
  const partition = (): OwnPartition =>
    ({
      ended: Promise.withResolvers<undefined>().promise,
      leadership: { epoch: 1 },
    }) as unknown as OwnPartition;
  const [former, next] = [partition(), partition()];
  const now: { leader: OwnPartition | undefined } = { leader: former };
  const clock = new ManualClock();
  const routes = new Routes({
    own: () => now.leader,
    coordinator: new LocalCoordinator({ id: 'self' }),
    links: new Links({ bus: new LocalBus(), clock, log: silentLog }),
    translators: new Map(),
    clock,
    waitMs: 1000,
    stopError: shuttingDown,
    monotonicMs: () => clock.now(),
    log: silentLog,
  });
  return { former, next, now, clock, routes };
}

it('retries calls in their original order, whatever the order in which the former leader refused them', async () => {
  const { former, next, now, routes } = setUp();
  const refusals = [Promise.withResolvers<undefined>(), Promise.withResolvers<undefined>()];
  const made: number[] = [];
  const call = (i: number): Promise<unknown> =>
    routes.run<unknown>(1, async (at) => (at === former ? refusals[i]?.promise : made.push(i)));
  const answers = [call(0), call(1)];
  now.leader = undefined;
  for (const refusal of refusals.toReversed()) {
    refusal.reject(new NotHere());
    await nextTurn();
  }
  answers.push(call(2));
  now.leader = next;
  await Promise.all([...answers, call(3)]);
  expect(made).toEqual([0, 1, 2, 3]);
});

it('does not count a long poll as a wait for a leader', async () => {
  const { former, next, now, clock, routes } = setUp();
  const poll = Promise.withResolvers<undefined>();
  now.leader = undefined;
  const answer = routes.run<unknown>(1, async (at) => (at === former ? poll.promise : 'answered'));
  now.leader = former;
  await routes.run(1, async () => undefined);
  clock.advance(60_000);
  now.leader = next;
  poll.reject(new NotHere());
  await nextTurn();
  clock.advance(100);
  expect(await answer).toBe('answered');
});
