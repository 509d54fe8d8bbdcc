import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { chooseVariations } from '../explorer/variations/table.ts';
import { ROOT } from '../explorer/mistakes/sets.ts';
import { clusterMissing } from '../support/deployments/cluster.ts';
import { scaled, scaledTimeout, seedOr } from '../support/harness/switches.ts';
import { Comparison, DRAIN_MS, type Failure } from './comparison.ts';
import { readMistakes } from './mistakes.ts';
import { tamperedSteps, withTampering, type Plant } from './planted.ts';
import { search, seededScripts } from './search.ts';
import type { Protocol, Suite } from './suite.ts';

const TIMEOUT_MS = 900_000;
const LANES = 4;
/** Fewer scripts might give a variation nothing to work on. */
const VARIED_SCRIPTS_MIN = 6;

interface Options {
  readonly lanes?: number;
  readonly variations?: Suite['variations'];
}

async function compare(
  comparison: Comparison,
  count: number,
  { lanes = LANES, variations }: Options,
): Promise<void> {
  const reports: string[] = [];
  const onFailure = (failure: Failure): boolean => reports.push(comparison.format(failure)) === 0;
  const scripts = [...seededScripts(comparison, seedOr(1), count)].map((script) =>
    // With all variations at once, the scripts share one broker.
    variations ? { ...script, variations: chooseVariations(script.seed, variations) } : script,
  );
  const { passed } = await search(comparison, scripts.values(), { lanes, onFailure });
  expect(reports.join('\n\n')).toBe('');
  expect(passed).toBe(count);
}

/** Declares a protocol's tests against the real broker. `full` has the numbers of scripts at scale 1. */
export function testAgainstReference(
  protocol: Protocol,
  suite: Suite,
  plants: readonly Plant[],
  full: { single: number; varied: number; lanes?: number },
): void {
  describe.skipIf(suite.missing)(
    `the comparison of ${protocol} with ${suite.referenceName}`,
    { timeout: scaledTimeout(TIMEOUT_MS) },
    () => {
      const comparison = new Comparison(protocol, withTampering(suite), false);
      beforeAll(() => comparison.start(), scaledTimeout(TIMEOUT_MS));
      afterAll(() => comparison.close(), scaledTimeout(TIMEOUT_MS));

      // The planted scripts mostly wait, so they run beside the others.
      it.concurrent('finds no loss, no repeat and no unlisted difference', () =>
        compare(comparison, scaled(full.single), full));

      it.concurrent.for(plants)('finds $finds, planted in $entry', async (plant, { expect }) => {
        const script = { protocol, seed: 0, isCluster: false, steps: plant.steps };
        const clean = await comparison.run(script, { isSlow: true });
        expect(clean.failure && comparison.format(clean.failure)).toBeUndefined();
        expect(clean.steps).toBe(plant.steps.length);
        expect([...clean.listed]).toContain(plant.entry);
        const [verdict, message] = plant.finds;
        const drainMs = verdict === 'lost' ? DRAIN_MS.short : DRAIN_MS.long;
        const { failure } = await comparison.run({ ...script, steps: tamperedSteps(plant) }, { drainMs });
        expect(failure?.violations.join('\n')).toMatch(new RegExp(`: ${verdict}:.* ${message} `));
      });

      it('finds the same under the variations, all of which take effect', async () => {
        await compare(comparison, Math.max(VARIED_SCRIPTS_MIN, scaled(full.varied)), {
          ...full,
          variations: suite.variations,
        });
        await comparison.close();
        expect(suite.variations.filter((one) => comparison.effects.countOf(one) === 0)).toEqual([]);
      });
    },
  );
}

/** Declares a protocol's tests that need no other broker. `full` has the number of scripts at scale 1. */
export function testWithoutReference(
  protocol: Protocol,
  suite: Suite,
  full: { cluster: number; lanes?: number },
): void {
  describe(`the comparison of ${protocol}`, { timeout: scaledTimeout(TIMEOUT_MS) }, () => {
    it.skipIf(clusterMissing)(
      'finds no loss, no repeat and no unlisted difference in a cluster',
      async () => {
        const comparison = new Comparison(protocol, suite, true);
        onTestFinished(() => comparison.close());
        await comparison.start();
        await compare(comparison, scaled(full.cluster), full);
      },
    );

    it("has each intended difference on the protocol's page", () => {
      const read = (page = suite.page) => readFileSync(join(ROOT, page), 'utf8').replaceAll(/\s+/g, ' ');
      const all = [...suite.differences, ...suite.clusterDifferences];
      expect(
        all.filter(({ documented, page }) => !read(page).includes(documented)).map(({ name }) => name),
      ).toEqual([]);
    });

    it('has five mistakes that can still be planted', () => {
      expect(readMistakes(protocol).length).toBeGreaterThanOrEqual(5);
    });
  });
}
