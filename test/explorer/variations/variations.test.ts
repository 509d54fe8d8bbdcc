import { afterAll, describe, expect, it, vi } from 'vitest';
import { natsMissing } from '../../support/cluster/nats-server.ts';
import { formatScript } from '../../support/harness/scripts.ts';
import { seedOr } from '../../support/harness/switches.ts';
import { nativeClient } from '../clients/native.ts';
import { Explorer, formatFailure } from '../explorer.ts';
import { hasShape } from '../generate/compose.ts';
import type { Script } from '../script.ts';
import { Effects } from './effects.ts';
import { predictableIn } from './messages.ts';
import { ALL_VARIATIONS, changesBroker, chooseVariations, SEEDS_PER_BROKER } from './table.ts';

vi.setConfig({ testTimeout: 600_000 });

/** Each has settings that can come late. Most are about AMQP's queues, which can also have groups. */
const SHAPES = [
  'workQueue amqp-queue',
  'retries amqp-queue',
  'retryLoop amqp-queue',
  'overflow',
  'amqpLimits arguments',
  'backOff policy',
  'deadLetterKeys held',
  'shovels',
  'retries sqs-queue',
  'retries pubsub-subscription',
  'retries servicebus-subscription',
  'compaction plain',
];
const SEEDS_MAX = 10_000;
const PLAIN = { isCluster: false, hasBridge: false };

describe('the variations', () => {
  it('are chosen by the seed, and neighbouring seeds share those of the broker', () => {
    const chosen = Array.from({ length: 20 * SEEDS_PER_BROKER }, (_, seed) => chooseVariations(seed, true));
    const ofBrokers = chosen.slice(0, SEEDS_PER_BROKER).map((some) => some.filter(changesBroker).join());
    expect(new Set(ofBrokers).size).toBe(1);
    for (const one of ALL_VARIATIONS) {
      expect(chosen.some((some) => some.includes(one))).toBe(true);
      expect(chosen.every((some) => some.includes(one))).toBe(false);
    }
  });

  it('fail a run in which one of them does nothing', () => {
    const effects = new Effects();
    for (let i = 0; i < 100; i++) effects.noteScript(['pauses', 'disk']);
    effects.add('pauses', 1);
    expect(effects.idle()).toEqual(['disk']);
  });

  it('all take effect, and change no result of the explorer', async () => {
    const effects = new Effects();
    const explorer = new Explorer({ effects });
    /** The first script of a shape that can run on a plain broker, so that all share one. */
    const scriptOf = async (shape: string): Promise<Script> => {
      for (let first = seedOr(0), seed = first; seed < first + SEEDS_MAX; seed++) {
        const steps = hasShape(seed, shape) ? (await explorer.generate(seed)).steps : [];
        const isPredictable = predictableIn(PLAIN, [])(steps.map((step, origin) => ({ step, origin })));
        if (steps.length > 0 && isPredictable) return { seed, ...PLAIN, shapes: [shape], steps };
      }
      throw new Error(`No script has the shape ${shape}`);
    };
    try {
      for (const [i, shape] of SHAPES.entries()) {
        const failure = await explorer.run({
          ...(await scriptOf(shape)),
          variations: chooseVariations(i, ALL_VARIATIONS),
        });
        if (failure) expect.fail(formatFailure(failure));
      }
    } finally {
      await explorer.close();
    }
    expect(ALL_VARIATIONS.filter((one) => effects.countOf(one) === 0)).toEqual([]);
  });
});

it.skipIf(natsMissing)("changes no result with a cluster's own settings of `tuning`", async () => {
  const effects = new Effects();
  const explorer = new Explorer({ isCluster: true, effects, vary: ['tuning', 'large-bodies', 'disk'] });
  try {
    let seed = seedOr(0);
    while (!hasShape(seed, 'workQueue amqp-queue')) seed++;
    const failure = await explorer.run(await explorer.generate(seed));
    if (failure) expect.fail(formatFailure(failure));
  } finally {
    await explorer.close();
  }
  expect(effects.countOf('tuning')).toBeGreaterThan(0);
});

describe('a failure under variations', () => {
  const explorer = new Explorer();
  afterAll(() => explorer.close());

  it('keeps only the variation that it needs, and can be replayed', async () => {
    const honest = { ...nativeClient };
    vi.spyOn(nativeClient, 'send').mockImplementation((world, send) =>
      honest.send!(world, {
        ...send,
        messages: send.messages.map((one) => (one.body?.includes('dots>') ? { body: 'other' } : one)),
      }),
    );
    const failure = await explorer.run({
      seed: 0,
      ...PLAIN,
      variations: ['late-settings', 'bursts', 'large-bodies'],
      steps: [
        { do: 'create', name: 'native-queue_1' },
        { do: 'send', to: 'native-queue_1', via: 'native', messages: [{ body: '#1' }] },
        { do: 'receive', from: 'native-queue_1', via: 'native', outcomes: ['ack'] },
      ],
    });
    const shrunk = await explorer.shrink(failure!, Infinity);
    expect(formatFailure(shrunk)).toContain('"variations":["large-bodies"]');
    expect((await explorer.run(JSON.parse(formatScript(shrunk.script))))?.verdict).toBe('altered');
  });
});
