import { expect, it } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { Holder } from '../../base/memory/holder.ts';
import { channelName } from '../../core/channel-name.ts';
import { PublishLedger } from './publish-ledger.ts';
import { ROOM_WAIT_LIMITS, RoomWait } from './room-wait.ts';

const { firstMs, longestMs, inTheWayMs, checkMs, publishesMax, bytesMax } = ROOM_WAIT_LIMITS;

/** A client that holds one message, at a full quota that also counts the queue `shared`. */
function connect() {
  const clock = new ManualClock();
  const memory = new Holder();
  const ledger = new PublishLedger(() => false);
  const state = { isFull: true, unsettled: [0], reports: 0 };
  ledger.watch({ clock, unsettled: () => state.unsettled });
  const room = new RoomWait(ledger, clock, memory);
  const reached = {
    isOver: () => !state.isFull,
    isEasedBy: (queue: string) => queue === 'shared',
    report: () => (state.reports += 1),
  };
  const outcomes: string[] = [];
  function publish(name: string, { bytes = 1, isCovered = true } = {}): void {
    const recorded = ledger.record(true);
    const findLimit = () => (state.isFull && isCovered ? reached : undefined);
    const run = (): void => {
      const isRefused = findLimit() !== undefined;
      outcomes.push(`${name} ${isRefused ? 'refused' : 'stored'}`);
      if (isRefused) recorded.refuse({ cause: 'storage-quota', isAnswered: true });
      else recorded.accept('stored');
    };
    if (room.mustWait(findLimit)) room.add({ bytes, findLimit, run });
    else run();
  }
  function acknowledge(queue: string): void {
    state.unsettled = [];
    ledger.checkRemoval('ack', { channel: channelName(queue), publishesBefore: 0 }, (mustKeep) =>
      outcomes.push(mustKeep ? 'kept' : 'removed'),
    );
  }
  return { clock, memory, room, state, outcomes, publish, acknowledge };
}

it('stores the waiting publishes in their order when there is room, and then lets the original go', () => {
  const { clock, memory, state, outcomes, publish, acknowledge } = connect();
  publish('a');
  publish('b', { isCovered: false });
  acknowledge('source');
  clock.advance(firstMs - checkMs);
  expect([outcomes, state.reports, memory.bytes > 0]).toEqual([[], firstMs / checkMs, true]);
  state.isFull = false;
  clock.advance(checkMs);
  expect([outcomes, memory.bytes]).toEqual([['a stored', 'b stored', 'removed'], 0]);
});

it('refuses a client that holds no message, or holds none any more', () => {
  const { clock, state, outcomes, publish } = connect();
  publish('a');
  state.unsettled = [];
  clock.advance(checkMs);
  publish('b');
  expect(outcomes).toEqual(['a refused', 'b refused']);
});

it('waits once each time that the quota is full, and twice as long for the next, up to its limit', () => {
  const { clock, state, outcomes, publish } = connect();
  for (const waitMs of [firstMs, 2 * firstMs, 4 * firstMs, 8 * firstMs, longestMs, longestMs]) {
    state.isFull = true;
    publish('a');
    clock.advance(waitMs - checkMs);
    expect(outcomes).toEqual([]);
    clock.advance(checkMs);
    publish('b', { isCovered: false });
    publish('c');
    state.isFull = false;
    publish('d');
    expect(outcomes.splice(0)).toEqual(['a refused', 'b stored', 'c refused', 'd stored']);
  }
});

it('waits only briefly if it holds up an acknowledgement that would make room', () => {
  const { clock, outcomes, publish, acknowledge } = connect();
  publish('a');
  acknowledge('shared');
  clock.advance(inTheWayMs - checkMs);
  expect(outcomes).toEqual([]);
  clock.advance(checkMs);
  expect(outcomes).toEqual(['a refused', 'kept']);
});

it.each([
  { count: publishesMax, bytes: 1 },
  { count: 2, bytes: bytesMax / 2 },
  { count: 1, bytes: 2 * bytesMax },
])('lets $count publishes of $bytes bytes wait, and no more', ({ count, bytes }) => {
  const { memory, outcomes, publish } = connect();
  for (let i = 0; i < count; i++) publish('a', { bytes });
  expect(outcomes).toEqual([]);
  publish('a');
  expect([outcomes.length, memory.bytes]).toEqual([count + 1, 0]);
});

it('runs what waits when it is ended, and lets later publishes wait again', () => {
  const { room, outcomes, publish, acknowledge, state } = connect();
  publish('a');
  publish('b', { isCovered: false });
  acknowledge('source');
  room.end();
  state.unsettled = [2];
  publish('c');
  expect(outcomes).toEqual(['a refused', 'b stored', 'kept']);
});
