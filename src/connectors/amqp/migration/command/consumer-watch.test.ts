import { describe, expect, it } from 'vitest';
import type { Clock } from '../../../../base/clock.ts';
import { ConsumerWatch } from './consumer-watch.ts';
import type { SourceQueue } from './source-fields.ts';

function setUp(given: Partial<SourceQueue> = {}) {
  const world = { now: 1000, isFollowing: true, isShovelled: false, target: undefined as string | undefined };
  const queue = { type: 'classic', auto_delete: false, messages_unacknowledged: 0, ...given } as SourceQueue;
  const watch = new ConsumerWatch(
    {
      clock: { now: () => world.now } as Clock,
      isFollowing: () => world.isFollowing,
      isShovelled: () => world.isShovelled,
      unmovedTarget: () => world.target,
    },
    queue,
  );
  /** Takes a survey `afterMs` later, and returns why the queue waits. */
  const survey = (
    afterMs: number,
    { held = 0, gets = 0, ...usage }: Record<string, number | boolean> = {},
  ) => {
    watch.see(
      {
        at: (world.now += afterMs),
        queue: { ...queue, messages_unacknowledged: Number(held) },
        gets: Number(gets),
        usage: { messages: 0, consumers: 0, isPolled: false, expired: 0, ...usage },
      },
      true,
    );
    return watch.whyWaiting();
  };
  return { world, watch, survey };
}

describe('while the command follows', () => {
  it('leaves a queue to its consumer in RabbitMQ, even if Polymq has one too', () => {
    expect(setUp({ consumers: 1 }).survey(60_000, { consumers: 1 })).toMatch('consumers in RabbitMQ');
  });

  it('takes no absence for a move, however long it is', () => {
    const { watch, survey } = setUp({ consumers: 1 });
    watch.seeConsumers(0);
    expect(survey(86_400_000)).toMatch('have not connected');
    expect(survey(1, { consumers: 1 })).toBeUndefined();
    expect(survey(1)).toMatch('have not connected');
    expect(survey(1, { isPolled: true })).toBeUndefined();
  });

  it('forwards a queue that nobody reads after the time of a reconnect', () => {
    const { survey } = setUp();
    expect(survey(9000)).toMatch('reconnecting');
    expect(survey(1000)).toBeUndefined();
  });

  it('goes on forwarding such a queue after somebody has peeked at it in Polymq', () => {
    const { survey } = setUp();
    expect(survey(10_000, { isPolled: true })).toBeUndefined();
    expect(survey(1)).toBeUndefined();
  });

  it('overtakes no message that a cancelled consumer holds', () => {
    const { watch, survey } = setUp({ consumers: 1 });
    watch.seeConsumers(0);
    expect(survey(60_000, { consumers: 1, held: 1 })).toMatch('unacknowledged');
    expect(survey(1, { consumers: 1 })).toBeUndefined();
    // From now on, the unacknowledged messages are the command's own.
    expect(survey(1, { consumers: 1, held: 500 })).toBeUndefined();
  });

  it("does not believe a quorum queue's count from before its consumer left", () => {
    const { watch, survey } = setUp({ consumers: 1, type: 'quorum' });
    watch.seeConsumers(0);
    expect(survey(5000, { consumers: 1 })).toMatch('unacknowledged');
    expect(survey(2000, { consumers: 1 })).toBeUndefined();
  });

  it('counts a polling client as a consumer', () => {
    const { survey } = setUp();
    expect(survey(20_000, { gets: 1, consumers: 1 })).toMatch('polls');
    expect(survey(20_000, { gets: 1 })).toMatch('have not connected');
    expect(survey(1, { gets: 1, consumers: 1 })).toBeUndefined();
  });

  it("leaves a queue to a shovel that is reconnecting, although the shovel's copy reads it in Polymq", () => {
    const { world, survey } = setUp();
    world.isShovelled = true;
    expect(survey(60_000, { consumers: 1 })).toMatch('shovel');
  });

  it('counts what expires in Polymq after the consumer has come back', () => {
    const { watch, survey } = setUp();
    survey(1, { expired: 3, consumers: 1 });
    watch.seeConsumers(1);
    survey(1, { expired: 5 });
    expect(watch.expired).toBe(2);
  });
});

describe('at the end', () => {
  it('waits only for a reconnect', () => {
    const { world, watch, survey } = setUp({ consumers: 1 });
    world.isFollowing = false;
    watch.seeConsumers(0);
    expect(survey(9000)).toMatch('reconnecting');
    expect(survey(1000)).toBeUndefined();
  });

  it('keeps a retry queue with the consumers of its target', () => {
    const { world, survey } = setUp();
    Object.assign(world, { isFollowing: false, target: "queue 'work'" });
    expect(survey(60_000)).toMatch("dead-letters to queue 'work'");
    world.target = undefined;
    expect(survey(1)).toBeUndefined();
  });
});
