import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../../base/clock.ts';
import type { ServerStreamCall } from '../../../transport/grpc/service-calls.ts';
import { status, type GrpcStatus } from '../../../transport/grpc/status-codes.ts';
import { TEXTS } from '../error-texts.ts';
import { privateGroup } from '../events/private-group.ts';
import { NATIVE_LIMITS } from '../limits.ts';
import { newCounters, type NativeService } from '../service.ts';
import { Sessions } from '../sessions.ts';
import { EventsStoreType, type EventReceive, type Subscribe } from '../wire/messages.ts';
import { FollowingSubscriber } from './following-subscriber.ts';

type Call = ServerStreamCall<Subscribe, EventReceive>;

const MOVED = { code: status.UNAVAILABLE, details: 'moved' };
const event = (sequence: number, time = sequence): EventReceive => ({ sequence, timestamp: BigInt(time) });

/** A subscriber of a log with seven events, and the calls that it makes to leaders. */
async function following(change: Partial<Subscribe> = {}) {
  const clock = new ManualClock();
  const sessions = new Sessions();
  const log = { isThere: true };
  const ownBroker = {
    logStats: () => (log.isThere ? { lastSequence: 7 } : undefined),
    refresh: () => undefined,
  };
  const client = {
    got: [] as unknown[],
    accept: [] as (() => void)[],
    reads: true,
    ends: [] as GrpcStatus[],
  };
  const call = {
    request: { channel: 'log', group: '', eventsStoreType: EventsStoreType.startFromFirst, ...change },
    on: () => undefined,
    write: ({ sequence }: EventReceive, accepted: () => void) => {
      client.got.push(sequence);
      if (client.reads) accepted();
      else client.accept.push(accepted);
      return client.reads;
    },
    fail: (answer: GrpcStatus) => client.ends.push(answer),
  };
  const legs: Call[] = [];
  const service = { clock, sessions, ownBroker, counters: newCounters() } as unknown as NativeService;
  new FollowingSubscriber(service, call as unknown as Call, (leg) => legs.push(leg)).start();
  await new Promise(setImmediate);
  const move = (answer: GrpcStatus = MOVED): void => {
    legs.at(-1)?.cut(answer);
    clock.advance(NATIVE_LIMITS.followAgainMs);
  };
  return { clock, sessions, log, client, legs, move };
}

describe('a subscriber of a log whose leader changes', () => {
  it('resolves new and last to one sequence for all leaders', async () => {
    for (const [eventsStoreType, at] of [
      [EventsStoreType.startNewOnly, 8n],
      [EventsStoreType.startFromLast, 7n],
    ] as const) {
      const { legs, move } = await following({ eventsStoreType });
      move();
      const request = { eventsStoreType: EventsStoreType.startAtSequence, eventsStoreValue: at };
      expect(legs).toMatchObject([{ request }, { request }]);
    }
  });

  it('gets no duplicates, but gets all events of a recreated log', async () => {
    const { client, legs, move } = await following();
    for (const sequence of [1, 2]) legs[0]?.write(event(sequence));
    move();
    let accepted = 0;
    for (const sequence of [2, 3]) legs[1]?.write(event(sequence), () => accepted++);
    move();
    legs[2]?.write(event(1, 100));
    expect([client.got, accepted, client.ends]).toEqual([[1, 2, 3, 1], 2, []]);
  });

  it('continues after its last event if it has no stored position', async () => {
    const { legs, move } = await following({ group: privateGroup('a') });
    legs[0]?.write(event(2));
    move();
    expect(legs[1]?.request).toMatchObject({
      eventsStoreType: EventsStoreType.startAtSequence,
      eventsStoreValue: 3n,
      group: privateGroup('a.2'),
    });
  });

  it('calls the next leader only after the connection has taken all writes', async () => {
    const { clock, client, legs, move } = await following();
    client.reads = false;
    legs[0]?.write(event(1));
    move();
    expect(legs).toHaveLength(1);
    client.accept[0]?.();
    clock.advance(NATIVE_LIMITS.followAgainMs);
    expect(legs).toHaveLength(2);
  });

  it('is refused a position that another holds, and waits for one that it held itself', async () => {
    const taken = { code: status.ALREADY_EXISTS, details: 'taken' };
    const second = await following();
    second.move(taken);
    expect(second.client.ends).toEqual([taken]);
    const { client, legs, move } = await following();
    move();
    move(taken);
    expect([legs.length, client.ends]).toEqual([3, []]);
  });

  it('ends when no leader serves it in time, when the log is deleted, and at shutdown', async () => {
    const orphaned = await following();
    for (let ms = 0; ms < NATIVE_LIMITS.followMsMax; ms += NATIVE_LIMITS.followAgainMs) orphaned.move();
    expect(orphaned.client.ends).toEqual([]);
    orphaned.move();
    expect(orphaned.client.ends).toEqual([MOVED]);
    const deleted = await following();
    deleted.log.isThere = false;
    deleted.move();
    expect(deleted.client.ends).toMatchObject([{ code: status.NOT_FOUND }]);
    const { sessions, client, legs } = await following();
    let isLeft = false;
    legs[0]?.on('cancelled', () => (isLeft = true));
    sessions.drain();
    expect([client.ends, isLeft]).toMatchObject([[{ details: TEXTS.shutdown }], true]);
  });
});
