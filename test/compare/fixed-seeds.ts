import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ROOT } from '../mistakes/sets.js';
import { clusterMissing } from '../rig/deployments/cluster.js';
import { scaled, scaledTimeout, seedOr } from '../support/harness/switches.js';
import { Comparison, type Failure } from './comparison.js';
import { readMistakes } from './mistakes.js';
import { search, seededScripts } from './search.js';
import type { Protocol, Suite } from './suite.js';

const TIMEOUT_MS = 900_000;
const LANES = 4;

/** Declares a protocol's tests for CI. `full` has the numbers of scripts at scale 1. */
export function testFixedSeeds(
  protocol: Protocol,
  suite: Suite,
  full: Record<'single' | 'cluster', number>,
): void {
  async function compare(isCluster: boolean, count: number): Promise<void> {
    const comparison = new Comparison(protocol, suite, isCluster);
    onTestFinished(() => comparison.close());
    await comparison.start();
    const reports: string[] = [];
    const onFailure = (failure: Failure): boolean => reports.push(comparison.format(failure)) === 0;
    const scripts = seededScripts(comparison, seedOr(1), scaled(count));
    const { passed } = await search(comparison, scripts, { lanes: LANES, onFailure });
    expect(reports.join('\n\n')).toBe('');
    expect(passed).toBe(scaled(count));
  }

  describe(`the comparison of ${protocol}`, { timeout: scaledTimeout(TIMEOUT_MS) }, () => {
    it.skipIf(suite.missing)(`finds no unlisted difference from ${suite.referenceName}`, () =>
      compare(false, full.single),
    );

    it.skipIf(clusterMissing)('finds no unlisted difference between three nodes and one', () =>
      compare(true, full.cluster),
    );

    it("has each intended difference on the protocol's page", () => {
      const page = readFileSync(join(ROOT, suite.page), 'utf8').replaceAll(/\s+/g, ' ');
      const all = [...suite.differences, ...suite.clusterDifferences];
      expect(all.filter(({ documented }) => !page.includes(documented)).map(({ name }) => name)).toEqual([]);
    });

    it('has five mistakes that can still be planted', () => {
      expect(readMistakes(protocol).length).toBeGreaterThanOrEqual(5);
    });
  });
}
