import { describe, expect, it } from 'vitest';
import {
  ANSWER_LOST,
  CUT,
  message,
  named,
  Partitions,
  WORKING,
} from '../../../test/support/core/peer-brokers.ts';
import { randomFrom } from '../../../test/support/harness/random.ts';
import { scaled } from '../../../test/support/harness/switches.ts';
import { BrokerError } from '../errors.ts';
import { LONGEST_PAUSE_MS } from './outbox.ts';

const SEEDS = scaled(40);
const STEPS = 150;
const FAILED = new BrokerError('unavailable', 'the disk failed');
const IGNORE = (): undefined => undefined;

/**
 * Every message travels from partition 1 to `q` in partition 2 by one of several paths. A witness message in the same
 * entry shows whether it was sent.
 */
async function made(): Promise<Partitions> {
  const p = await Partitions.open({ peekBytesMax: 300 });
  const deadLetter = { target: { channel: named('q') }, reasons: ['rejected'] } as const;
  await Promise.all([p.queue('witness', 1), p.queue('from', 1, { deadLetter }), p.queue('q', 2)]);
  await Promise.all([p.log('near', 1), p.log('far', 0)]);
  p.opened = (broker, partition) => {
    if (partition < 2) broker.setFanOut(named(partition === 0 ? 'far' : 'near'), [{ queue: named('q') }]);
  };
  for (const partition of [0, 1]) p.opened(p.at(partition), partition);
  return p;
}

function send(p: Partitions, way: string, step: number): void {
  const [witness, one] = [message('witness', `${way} ${step}`), message(way, `${way} ${step}`)];
  const sent = p.logs.has(way)
    ? p.at(1).send([witness], { form: 'send', append: [one] })
    : p.at(1).send([witness, one], { form: 'send' });
  sent.catch(IGNORE);
}

async function rejectAll(p: Partitions): Promise<void> {
  await p.at(1).settle({ tokens: await p.take('from', STEPS), settlement: { kind: 'reject' } });
}

async function disturb(p: Partitions, roll: (below: number) => number): Promise<void> {
  const partition = roll(3);
  const { journal, broker } = p.leader(partition);
  const kind = roll(12);
  if (kind === 0) await p.crash(partition, roll(5));
  else if (kind === 1) journal.faults.failNextGroup = FAILED;
  else if (kind === 2) void broker.checkpoint();
  else if (kind === 3) p.link = [WORKING, WORKING, CUT, ANSWER_LOST][roll(4)] ?? WORKING;
  else if (kind === 4) journal.faults.holdCommits = journal.faults.holdCommits !== true;
  else if (kind < 7) journal.commit(1 + roll(3));
  else if (kind < 9) await rejectAll(p);
  else await p.pass(roll(2) * 100);
}

async function heal(p: Partitions): Promise<void> {
  p.link = WORKING;
  for (const { journal } of [0, 1, 2].map((partition) => p.leader(partition))) {
    Object.assign(journal.faults, { holdCommits: false, failNextGroup: undefined });
    journal.commit();
  }
  await p.pass(LONGEST_PAUSE_MS);
  await rejectAll(p);
  await p.pass(3 * LONGEST_PAUSE_MS);
}

describe('outbox messages, while journals fail, partitions crash and responses are lost at random', () => {
  it.each(Array.from({ length: SEEDS }, (_, i) => i + 1))(
    'arrive once and in order: seed %i',
    async (seed) => {
      const random = randomFrom(seed);
      const roll = (bound: number): number => random.below(bound);
      const p = await made();
      const ways = ['q', 'from', 'near', 'far'];
      for (let step = 0; step < STEPS; step++) {
        if (roll(2) === 0) send(p, ways[roll(ways.length)] ?? '', step);
        await disturb(p, roll);
      }
      await heal(p);
      const [sent, arrived] = [await p.bodies('witness'), await p.bodies('q')];
      expect(sent.length).toBeGreaterThan(0);
      for (const way of ways) {
        const isOfWay = (body: string): boolean => body.startsWith(`${way} `);
        expect(arrived.filter(isOfWay)).toEqual(sent.filter(isOfWay));
      }
      expect([0, 1, 2].map((partition) => p.at(partition).stats().outboxMessages)).toEqual([0, 0, 0]);
    },
  );
});
