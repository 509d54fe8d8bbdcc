/* Generated relays meet a storage quota that comes and goes. Their messages have several copies, which other messages have too. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { ManualClock } from '../../src/base/clock.ts';
import { Holder } from '../../src/base/memory/holder.ts';
import { channelName } from '../../src/core/channel-name.ts';
import { PublishLedger, type Removal } from '../../src/transport/publishes/publish-ledger.ts';
import { ROOM_WAIT_LIMITS, RoomWait } from '../../src/transport/publishes/room-wait.ts';
import { assertParameters, RUNS } from './core/budget.ts';

const CONTENTS = ['x', 'y', 'z'];
const SOURCE = channelName('source');

const plans = fc.record({
  messages: fc.array(
    fc.record({
      /** `own` stands for a copy that no other message has. */
      copies: fc.shuffledSubarray([...CONTENTS, 'own'], { minLength: 1 }),
      removal: fc.constantFrom<Removal[]>('ack', 'ack', 'ack', 'reject'),
    }),
    { minLength: 2, maxLength: 8 },
  ),
  prefetch: fc.integer({ min: 1, max: 8 }),
  /** The next lists are read in a circle, one value for each step. */
  isFull: fc.array(fc.boolean(), { maxLength: 12 }).map((list) => [...list, false]),
  stallsMs: fc.array(fc.constantFrom(0, 300, 2000, 2 * ROOM_WAIT_LIMITS.firstMs), {
    minLength: 1,
    maxLength: 4,
  }),
  pauses: fc.array(fc.boolean(), { minLength: 1, maxLength: 7 }),
  lateOutcomes: fc.array(fc.boolean(), { minLength: 1, maxLength: 5 }),
  batches: fc.array(fc.integer({ min: 1, max: 3 }), { minLength: 1, maxLength: 3 }),
  mixesCopies: fc.boolean(),
  /** How often each copy is sent, by how many messages the acknowledgements are behind, and which open message goes on. */
  repeats: fc.array(fc.integer({ min: 1, max: 3 }), { minLength: 1, maxLength: 3 }),
  lag: fc.integer({ min: 0, max: 3 }),
  sharesQuota: fc.boolean(),
  choices: fc.array(fc.nat(7), { minLength: 1, maxLength: 9 }),
});
type Plan = typeof plans extends fc.Arbitrary<infer T> ? T : never;

interface Message {
  copies: readonly string[];
  readonly removal: Removal;
  publishesBefore: number;
  fate?: 'kept' | 'removed';
}

function inCircle<T>(values: readonly T[]): () => T {
  let at = 0;
  return () => values[at++ % values.length]!;
}

function connect(plan: Plan) {
  const ledger = new PublishLedger(() => false);
  const messages: Message[] = plan.messages.map(({ copies, removal }, i) => ({
    copies: copies.map((copy) => (copy === 'own' ? `own ${i}` : copy)),
    removal,
    publishesBefore: 0,
  }));
  const ready = [...messages];
  const held = new Set<Message>();
  const stored: string[] = [];
  const nextIsFull = inCircle(plan.isFull);
  let isFull = nextIsFull();
  const stallMs = inCircle(plan.stallsMs);
  const isLate = inCircle(plan.lateOutcomes);
  const pauses = inCircle(plan.pauses);
  const clock = new ManualClock();
  ledger.watch({ clock, unsettled: () => [...held].map((one) => one.publishesBefore) });
  const reached = { isOver: () => !isFull, isEasedBy: () => plan.sharesQuota, report() {} };
  const findLimit = () => (isFull ? reached : undefined);
  const room = new RoomWait(ledger, clock, new Holder());
  return {
    messages,
    stored,
    pause: () => (pauses() ? nextTurn() : undefined),
    /** Does nothing for a while, during which the quota may fill or empty. */
    async stall(ms = stallMs()): Promise<void> {
      await nextTurn();
      clock.advance(ms);
      isFull = nextIsFull();
      clock.advance(ROOM_WAIT_LIMITS.checkMs);
      await nextTurn();
    },
    /** Delivers as many messages as the prefetch allows, and returns the first `count` that the client holds. */
    take(count: number): Message[] {
      for (const message of ready.splice(0, plan.prefetch - held.size)) {
        message.publishesBefore = ledger.count;
        held.add(message);
      }
      return [...held].slice(0, count);
    },
    publish(content: string, isAlwaysLate = false): Promise<boolean> {
      const copy = ledger.record(true);
      const outcome = Promise.withResolvers<boolean>();
      const store = async (): Promise<void> => {
        const isStored = !isFull;
        isFull = nextIsFull();
        if (isLate() || isAlwaysLate) await nextTurn();
        if (isStored) stored.push(content);
        if (isStored) copy.accept('stored');
        else copy.refuse({ cause: 'storage-quota', isAnswered: true });
        outcome.resolve(isStored);
      };
      if (room.mustWait(findLimit)) room.add({ bytes: 1, findLimit, run: () => void store() });
      else void store();
      return outcome.promise;
    },
    remove(message: Message, removal: Removal): void {
      const { publishesBefore } = message;
      held.delete(message);
      if (ledger.isClearAfter(publishesBefore)) message.fate = 'removed';
      else
        ledger.checkRemoval(removal, { channel: SOURCE, publishesBefore }, (mustKeep) => {
          message.fate = mustKeep ? 'kept' : 'removed';
        });
    },
    async close(): Promise<void> {
      room.end();
      await nextTurn();
      await nextTurn();
    },
  };
}

const parameters = { ...assertParameters, numRuns: 20 * RUNS };

async function expectNoLoss(client: ReturnType<typeof connect>): Promise<void> {
  await client.close();
  const { messages, stored } = client;
  expect(messages.filter(({ fate }) => fate === undefined)).toEqual([]);
  // A message that is kept comes again, and so do its copies.
  const owed = messages.filter(({ fate }) => fate === 'removed').flatMap(({ copies }) => copies);
  for (const content of new Set(owed)) {
    const countIn = (list: readonly string[]): number => list.filter((one) => one === content).length;
    expect(countIn(stored), content).toBeGreaterThanOrEqual(countIn(owed));
  }
}

it('loses no copy of a relay that does not wait for answers, and settles each message or batch behind its copies', () =>
  fc.assert(
    fc.property(plans, async (plan) => {
      const client = connect(plan);
      const batchSize = inCircle(plan.batches);
      for (let batch = client.take(batchSize()); batch.length > 0; batch = client.take(batchSize())) {
        const copies = batch.flatMap((message) => message.copies);
        for (const copy of plan.mixesCopies ? copies.sort() : copies) {
          void client.publish(copy);
          await client.pause();
        }
        for (const message of batch) {
          client.remove(message, 'ack');
          await client.pause();
        }
      }
      await expectNoLoss(client);
    }),
    parameters,
  ));

it('loses no copy of a relay that does not wait for answers, however slowly it mixes and repeats the copies of its messages', () =>
  fc.assert(
    fc.property(plans, async (plan) => {
      const client = connect(plan);
      const [repeats, choice] = [inCircle(plan.repeats), inCircle(plan.choices)];
      const unsent = new Map<Message, string[]>();
      for (const message of client.messages) {
        message.copies = message.copies.flatMap((copy) => Array<string>(repeats()).fill(copy));
        unsent.set(message, [...message.copies]);
      }
      for (let held = client.take(Infinity); held.length > 0; held = client.take(Infinity)) {
        const message = held[choice() % held.length]!;
        const copy = unsent.get(message)!.shift();
        if (copy === undefined) client.remove(message, 'ack');
        else void client.publish(copy);
        await (plan.mixesCopies ? client.stall() : client.pause());
      }
      await expectNoLoss(client);
    }),
    parameters,
  ));

it('loses no copy of a slow relay that acknowledges a message or its predecessor together with each copy', () =>
  fc.assert(
    fc.property(plans, async (plan) => {
      const client = connect({ ...plan, prefetch: plan.prefetch + plan.lag });
      for (const message of client.messages) message.copies = message.copies.slice(0, 1);
      const sent: Message[] = [];
      for (let held = client.take(Infinity); held.length > 0; held = client.take(Infinity)) {
        const next = held.find((message) => !sent.includes(message));
        if (next !== undefined) {
          void client.publish(next.copies[0]!, true);
          sent.push(next);
        }
        if (next === undefined || sent.length > plan.lag) client.remove(sent.shift()!, 'ack');
        await client.stall();
      }
      await expectNoLoss(client);
    }),
    parameters,
  ));

it('forwards each message once for a relay that waits for its answers, one message at a time or all at once', () =>
  fc.assert(
    fc.property(plans, fc.boolean(), async (plan, isAtOnce) => {
      const client = connect({ ...plan, sharesQuota: plan.sharesQuota && !isAtOnce });
      const forward = async (message: Message): Promise<void> => {
        for (const copy of message.copies) while (!(await client.publish(copy))) await nextTurn();
        client.remove(message, message.removal);
      };
      const count = isAtOnce ? Infinity : 1;
      for (let held = client.take(count); held.length > 0; held = client.take(count)) {
        const forwarded = Promise.all(held.map(forward));
        while ((await Promise.race([forwarded, nextTurn('waiting')])) === 'waiting') await client.stall(2000);
      }
      await client.close();
      expect(client.messages.filter(({ fate }) => fate !== 'removed')).toEqual([]);
      expect(client.stored.toSorted()).toEqual(client.messages.flatMap(({ copies }) => copies).toSorted());
    }),
    parameters,
  ));
