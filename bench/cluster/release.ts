import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { RELEASE } from '../../scripts/build-release.ts';
import type { BenchOptions } from '../harness/options.ts';
import { productMain, REPOSITORY } from '../harness/paths.ts';
import { BASELINE } from '../harness/report.ts';
import { recordVersion } from '../harness/versions.ts';
import { buildVersion } from '../server/polymq.ts';

/** The build to compare with: that of `--baseline`, or else the current release. Undefined if `--peers` leaves it out. */
export function earlierBuild({ baseline, peers }: BenchOptions): { name: string; main: string } | undefined {
  if (baseline !== undefined) return { name: BASELINE, main: productMain(baseline) };
  if (!peers.includes('release')) return undefined;
  const main = productMain(join(REPOSITORY, '.cache', 'releases', RELEASE.slice(0, 7)));
  if (!existsSync(main))
    throw new Error('The release is not built. Run npm run test:setup, or pass --baseline');
  recordVersion('the last release', buildVersion(main));
  return { name: 'release', main };
}
