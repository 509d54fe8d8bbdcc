import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { silentLog } from '../../../src/base/log.ts';
import type { OpenBroker } from '../../../src/core/broker.ts';
import { openBroker } from '../../../src/core/broker.ts';
import type { ChannelName } from '../../../src/core/channel-name.ts';
import type { BrokerError } from '../../../src/core/errors.ts';
import type { Change } from '../../../src/core/registry/types.ts';
import type { MemoryImage } from '../../../src/journal/memory/index.ts';
import { createMemoryJournal } from '../../../src/journal/memory/index.ts';
import type { Random } from '../../support/harness/random.ts';
import { randomFrom } from '../../support/harness/random.ts';
import { RUNS, SEED } from './budget.ts';

const KINDS = ['thing', 'other'];
const KEYS = ['a', 'b', 'c'];
/** Queues, a message group of one of them, and names that may be aliases. */
const CHANNELS = ['q1', 'q2', 'q3', 'q1.g.m', 'alias', 'alias.g.m'] as ChannelName[];

function anyChange(random: Random): Change {
  const kind = KINDS[random.below(KINDS.length)]!;
  const key = KEYS[random.below(KEYS.length)]!;
  const channel = CHANNELS[random.below(CHANNELS.length)]!;
  const expected = random.chance(0.5) ? { expected: random.below(4) } : {};
  const roll = random.below(20);
  if (roll < 7) return { do: 'put', kind, key, value: random.below(1000), ...expected };
  if (roll < 10) return { do: 'remove', kind, key, ...expected };
  const settings = { maxLength: random.below(100), subChannelMarks: random.chance(0.7) ? ['.g.'] : [] };
  if (roll < 13) return { do: 'create-queue', channel, settings, ifMissing: random.chance(0.5) };
  if (roll < 15) return { do: 'update-queue', channel, settings: { maxLength: random.below(100) } };
  if (roll < 17) return { do: 'delete-queue', channel };
  if (roll < 18) return { do: 'create-log', channel: `log ${key}`.replace(' ', '-') as ChannelName };
  if (roll < 19) {
    return {
      do: 'set-alias',
      alias: 'alias' as ChannelName,
      channel: random.chance(0.5) ? CHANNELS[0]! : CHANNELS[1]!,
    };
  }
  return { do: 'remove-alias', alias: 'alias' as ChannelName };
}

const open = (image?: MemoryImage): { broker: Promise<OpenBroker>; image: () => MemoryImage } => {
  const journal = createMemoryJournal(image === undefined ? {} : { image });
  return {
    broker: openBroker({ journal, clock: new ManualClock(), log: silentLog }),
    image: () => journal.image(),
  };
};

/** Everything that the changes have created. */
function stateOf(broker: OpenBroker): unknown {
  return {
    registry: KINDS.map((kind) => broker.registry.list(kind)),
    queues: broker.queues('').map((name) => {
      const stats = broker.queueStats(name);
      return [name, stats?.settings, stats?.ready];
    }),
    logs: broker.logs(''),
    aliases: broker.aliases(),
  };
}

async function outcome(done: Promise<readonly number[]>): Promise<unknown> {
  try {
    return await done;
  } catch (caught) {
    return (caught as BrokerError).kind;
  }
}

/** Message groups are created by their first use. */
async function use(broker: OpenBroker, channel: ChannelName): Promise<void> {
  await broker.send([{ channel, body: Buffer.from('m') }], { form: 'send' });
}

function turn(): Promise<void> {
  return new Promise((resolve) => void setImmediate(resolve));
}

async function compare(seed: number): Promise<void> {
  const random = randomFrom(seed);
  const [atOnce, inTurn] = [open(), open()];
  const [fast, slow] = [await atOnce.broker, await inTurn.broker];
  for (let burst = 0; burst < 12; burst++) {
    const together: Promise<unknown>[] = [];
    const oneByOne: unknown[] = [];
    const batches = Array.from({ length: 1 + random.below(12) }, () =>
      Array.from({ length: 1 + random.below(3) }, () => anyChange(random)),
    );
    for (const batch of batches) {
      together.push(outcome(fast.change(batch)));
      if (random.chance(0.2)) await turn();
    }
    for (const batch of batches) oneByOne.push(await outcome(slow.change(batch)));
    expect(await Promise.all(together), `seed ${String(seed)}, burst ${String(burst)}`).toEqual(oneByOne);
    const used = CHANNELS[random.below(CHANNELS.length)]!;
    if (random.chance(0.7)) for (const broker of [fast, slow]) await use(broker, used);
    expect(stateOf(fast), `seed ${String(seed)}, burst ${String(burst)}`).toEqual(stateOf(slow));
  }
  const again = await open(atOnce.image()).broker;
  expect(stateOf(again), `seed ${String(seed)}, after a restart`).toEqual(stateOf(slow));
  for (const broker of [fast, slow, again]) await broker.close();
}

describe('concurrent changes', () => {
  it('give the same result as one after the other, also after a restart', async () => {
    for (let run = 0; run < RUNS; run++) await compare(SEED + run);
  });
});
