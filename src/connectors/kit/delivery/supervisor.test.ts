import { describe, expect, it, onTestFinished } from 'vitest';
import { FakePlacements } from '../../../../test/support/cluster/fake-placement.ts';
import { quietTurns } from '../../../../test/support/harness/turns.ts';
import { ManualClock } from '../../../base/clock.ts';
import { silentLog } from '../../../base/log.ts';
import type { Client } from '../../../core/access/gatekeeper.ts';
import { openBroker } from '../../../core/broker.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { createMemoryJournal } from '../../../journal/memory/index.ts';
import { RECOVERY_MS } from './delivery-loop.ts';
import { StepLoop } from './step-loop.ts';
import { Supervisor } from './supervisor.ts';
import type { WorkerKind } from './worker-kind.ts';

interface Job {
  readonly id: number;
}

const channel = 'source' as ChannelName;
const idle = () => quietTurns(10);

/** A supervisor on the node `here`, whose workers end when the test lets them. */
async function supervising(more: Partial<WorkerKind<Job>> = {}) {
  const clock = new ManualClock();
  const broker = await openBroker({ journal: createMemoryJournal(), clock, log: silentLog });
  const placements = new FakePlacements('here');
  const events: string[] = [];
  const rights = { may: true, changed: (): void => undefined };
  const clients = {
    clientOf: (principal: string) =>
      ({ principal, generation: () => 0, isIsolated: true, may: () => rights.may }) as unknown as Client,
    watch: (seen: () => void) => {
      rights.changed = seen;
      return () => undefined;
    },
  };
  const ended = Promise.withResolvers<undefined>();
  const end = (how: string, id: number) => () => {
    events.push(`${how} ${id}`);
    return ended.promise;
  };
  const placement = placements.placementOf('here');
  const supervisor = new Supervisor<Job>(
    { broker, placement, clients, clock, log: silentLog },
    {
      kind: 'job',
      keys: () => broker.registry.list('job').map(({ key }) => key),
      find: (key) => broker.registry.get<Job>('job', key)?.value,
      watch: (changed) => [broker.registry.watch('job', (key) => changed(key))],
      placeOf: () => ({ queue: channel }),
      isSame: (before, now) => before.id === now.id,
      ownerOf: () => ({ owner: 'ann', needs: [{ right: 'read', kind: 'queue', channel }] }),
      start({ id }) {
        events.push(`start ${id}`);
        return { drain: end('drain', id), stop: end('stop', id) };
      },
      ...more,
    },
  );
  onTestFinished(async () => {
    ended.resolve(undefined);
    await supervisor.stop();
    await broker.close();
  });
  const define = (id: number) => broker.change([{ do: 'put', kind: 'job', key: 'a', value: { id } }]);
  const seen = async () => {
    await idle();
    return events.splice(0);
  };
  await define(1);
  supervisor.start();
  const letEnd = () => ended.resolve(undefined);
  return { supervisor, broker, clock, placements, placement, rights, define, seen, letEnd };
}

describe('a supervisor', () => {
  it('keeps a worker through a change, and stops one that is replaced or deleted', async () => {
    const { broker, define, seen } = await supervising();
    await define(1);
    expect(await seen()).toEqual(['start 1']);
    await define(2);
    await broker.change([{ do: 'remove', kind: 'job', key: 'a' }]);
    expect(await seen()).toEqual(['stop 1', 'start 2', 'stop 2']);
  });

  it('drains a worker whose partition moves away, and aborts it only when the node stops', async () => {
    const { supervisor, placements, seen } = await supervising();
    placements.moveTo('there');
    expect(await seen()).toEqual(['start 1', 'drain 1']);
    void supervisor.stop();
    placements.moveTo('here');
    expect(await seen()).toEqual(['stop 1']);
  });

  it('follows a source that is created in another partition', async () => {
    const { broker, placement, seen } = await supervising();
    placement.owns = () => broker.queueStats(channel) === undefined;
    await broker.change([{ do: 'create-queue', channel }]);
    expect(await seen()).toEqual(['start 1', 'drain 1']);
  });

  it('starts an exclusive worker after its predecessor, by the latest definition', async () => {
    const { supervisor, define, seen, letEnd } = await supervising({ isExclusive: true });
    await define(2);
    await define(3);
    expect(await seen()).toEqual(['start 1', 'stop 1']);
    letEnd();
    await supervisor.settled('a');
    expect(supervisor.size).toBe(1);
    expect(await seen()).toEqual(['start 3']);
  });

  it('tries a failed preparation again after a pause', async () => {
    let failures = 1;
    const prepare = () => (failures-- > 0 ? Promise.reject(new Error('no')) : Promise.resolve());
    const { clock, seen } = await supervising({ prepare });
    expect(await seen()).toEqual([]);
    clock.advance(RECOVERY_MS);
    expect(await seen()).toEqual(['start 1']);
  });

  it('starts nothing that was being prepared when it stopped', async () => {
    const prepared = Promise.withResolvers<undefined>();
    const { supervisor, seen } = await supervising({ prepare: () => prepared.promise });
    await idle();
    const stopped = supervisor.stop();
    prepared.resolve(undefined);
    await stopped;
    expect(await seen()).toEqual([]);
  });

  it('replaces its workers at a reset, and gives up draining after the grace period', async () => {
    const { supervisor, clock, seen } = await supervising();
    void supervisor.restart();
    expect((await seen()).slice(0, 3)).toEqual(['start 1', 'stop 1', 'start 1']);
    const drained = supervisor.drain(100);
    expect(await seen()).toEqual(['drain 1']);
    clock.advance(100);
    await drained;
  });

  it('runs steps until they are done, backs off after a failure, and pauses while the owner lacks a right', async () => {
    const clock = new ManualClock();
    const results = [true, new Error('no'), true, false];
    const failures: unknown[] = [];
    const step = async () => {
      const result = results.shift();
      if (result instanceof Error) throw result;
      return result === true;
    };
    const { supervisor, rights } = await supervising({
      start: (_, pause) => new StepLoop({ clock, pause, step, onFailure: (error) => failures.push(error) }),
    });
    const allow = async (may: boolean) => {
      rights.may = may;
      rights.changed();
      await idle();
    };
    await idle();
    expect([results.length, failures.length]).toEqual([2, 1]);
    await allow(false);
    clock.advance(RECOVERY_MS);
    await idle();
    expect(results).toHaveLength(2);
    await allow(true);
    expect([results.length, supervisor.size]).toEqual([0, 0]);
  });

  it('waits as long as a step asks, unless the worker is updated during the step or the wait', async () => {
    const clock = new ManualClock();
    let steps = 0;
    const loop: StepLoop = new StepLoop({
      clock,
      pause: { reason: undefined },
      async step() {
        if (++steps === 3) loop.update();
        return { waitMs: 100 };
      },
      onFailure: () => undefined,
    });
    onTestFinished(() => loop.stop());
    await idle();
    expect(steps).toBe(1);
    clock.advance(100);
    await idle();
    expect(steps).toBe(2);
    loop.update();
    await idle();
    expect(steps).toBe(4);
  });
});
