import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { unvaried } from '../explorer/variations/varied-steps.ts';
import { audit } from '../support/history/named-history.ts';
import { Comparison } from './comparison.ts';
import type { AnyStep, Script, Server, Suite } from './suite.ts';
import { mapLines } from './views.ts';

/** The two sides answer with the step's name. Only the reference treats some steps differently. */
const reference: Server = { endpoints: [], stop: async () => {} };
const suite: Suite = {
  referenceName: 'Reference',
  missing: undefined,
  page: '',
  environment: {},
  clusterDifferences: [],
  variations: ['bursts', 'large-bodies'],
  vary: (steps, variations) =>
    unvaried(steps).flatMap((one) =>
      one.step.do === 'b' && variations.includes('bursts') ? [one, { ...one, step: { do: 'load' } }] : one,
    ),
  differences: [
    {
      name: 'case',
      reason: '',
      documented: '',
      rewrite: (seen) => mapLines(seen.reference, (line) => line.toLowerCase()),
    },
    { name: 'end', reason: '', documented: '', explains: ({ steps }) => steps.at(-1)?.do === 'part' },
  ],
  startReference: async () => reference,
  generate: () => [],
  simpler: () => [],
  async open(server, { isSlow }) {
    const taken: string[] = [];
    const answer = (step: string): string => {
      const isWrong =
        step === 'part' || (step === 'race' && !isSlow) || (step === 'fire' && taken.includes('load'));
      return isWrong ? 'other' : step === 'shout' ? 'SHOUT' : step;
    };
    return {
      perform: async (step) => void taken.push(step.do),
      observe: async () => ({ client: [server === reference ? answer(taken.at(-1)!) : taken.at(-1)!] }),
      drain: async () => [audit('q', [['m1', 'owed']], taken.includes('lose') && !isSlow ? [] : ['m1'])],
      close: async () => {},
    };
  },
};

const script = (names: string): Script => ({
  protocol: 'amqp',
  seed: 0,
  isCluster: false,
  steps: names.split(' ').map((name): AnyStep => ({ do: name })),
});

describe('the comparison', () => {
  const comparison = new Comparison('amqp', suite, false);
  beforeAll(() => comparison.start());
  afterAll(() => comparison.close());

  it('shrinks a difference to the steps that cause it', async () => {
    const { failure } = await comparison.run(script('a load b c fire d'));
    expect(failure?.script).toEqual(script('a load b c fire'));
    const shrunk = await comparison.shrink(failure!, Infinity);
    expect(shrunk.script).toEqual(script('load fire'));
    expect(comparison.format(shrunk)).toContain('client\n  Reference:\n    other\n  Polymq:\n    fire');
  });

  it('keeps only the variations that a difference needs', async () => {
    const { failure } = await comparison.run({ ...script('b fire d'), variations: suite.variations });
    expect(failure?.script.steps).toEqual(script('b fire').steps);
    const shrunk = await comparison.shrink(failure!, Infinity);
    expect(shrunk.script).toEqual({ ...script('b fire'), variations: ['bursts'] });
    expect(comparison.format(shrunk)).toContain('"variations":["bursts"]');
  });

  it('passes a difference that a slower replay does not show', async () => {
    expect(await comparison.run(script('race a'))).toEqual({ steps: 2, listed: new Set(), wasRace: true });
  });

  it.each(['lose a', 'lose part a', 'lose load fire a'])(
    'fails at a loss that no replay shows: %s',
    async (names) => {
      const { failure } = await comparison.run(script(names));
      expect(comparison.format(failure!)).toMatch(/loses or repeats[^]*q: lost: 1 never came: m1/);
    },
  );

  it('goes on after a rewritten view, and ends at an explained one', async () => {
    const result = await comparison.run(script('shout load part fire'));
    expect(result).toEqual({ steps: 3, listed: new Set(['case', 'end']), isCutShort: true });
  });
});
