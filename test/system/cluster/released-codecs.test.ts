// Every field that crosses nodes, against the codecs of the previous release's own build.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { builtRelease, RELEASE_BEFORE_NODE_26 } from '../../../scripts/build-release.ts';
import { PREVIOUS_RELEASE } from '../../../src/core/ports/releases.ts';
import { FIELD_CASES } from '../../support/cluster/crossing/cases.ts';
import { loadBuild, THIS_BUILD, type Build } from '../../support/cluster/crossing/link.ts';

const folder = builtRelease(RELEASE_BEFORE_NODE_26);
const released = FIELD_CASES.filter(({ field }) => field.is === 'sent' && field.since === PREVIOUS_RELEASE);
const newer = FIELD_CASES.filter(({ field }) => field.is === 'sent' && field.since !== PREVIOUS_RELEASE);

describe.skipIf(folder === undefined)('beside the previous release', () => {
  let release: Build;
  beforeAll(async () => {
    release = await loadBuild(join(folder!, 'dist'));
  });

  it.each(released)('$title has the same bytes, and arrives in both directions', async (one) => {
    const { bytes } = await one.cross(release, release);
    expect(await one.cross(THIS_BUILD, THIS_BUILD)).toEqual({ got: one.value, bytes });
    expect(await one.cross(THIS_BUILD, release)).toEqual({ got: one.value, bytes });
    expect(await one.cross(release, THIS_BUILD)).toEqual({ got: one.value, bytes });
  });

  it.each(newer)(
    "$title is left out if it needs a feature, and otherwise does not fail that release's leader",
    async (one) => {
      const { bytes } = await one.cross(THIS_BUILD, release);
      const without = await one.cross(THIS_BUILD, release, 'without');
      expect(bytes.join() === without.bytes.join()).toBe('feature' in one.field);
    },
  );

  // A plain value carries any field, so its bytes do not show that the release knows it.
  it('the fields that are dated to it are in its types', () => {
    const core = join(folder!, 'src/core');
    const types = readdirSync(core)
      .filter((file) => /(-types|message)\.ts$/.test(file))
      .map((file) => join(core, file))
      .concat(join(folder!, 'src/cluster/partitions/partition.ts'))
      .map((file) => readFileSync(file, 'utf8'))
      .join();
    const unknown = released.filter(({ key }) => !new RegExp(`readonly ${key}\\??:`).test(types));
    expect(unknown.map(({ title }) => title)).toEqual([]);
  });
});
