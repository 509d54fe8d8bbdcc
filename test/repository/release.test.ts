import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { buildPackages } from '../../scripts/release/build-packages.js';
import { ROOT, VERSION } from '../../scripts/release/stage.js';
import type { PackageStep } from '../../scripts/release/step.js';
import { temporaryFolder } from '../support/harness/folder.js';

/** The test vector for "abc" in FIPS 180. */
const SHA256_OF_ABC = 'ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad';

function step(name: string, build: PackageStep['build'], missing?: string): PackageStep {
  return { name, build, missing: () => missing };
}

it('a release has only the files of complete steps, with checksums, and names the other steps', async () => {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  writeFileSync(join(folder.path, 'stale.tgz'), '');
  const steps = [
    step('broken', ({ output }) => {
      writeFileSync(join(output, 'half.whl'), '');
      throw new Error('no space');
    }),
    step('empty', () => undefined),
    step('java', () => expect.unreachable(), 'Maven'),
    step('good', ({ output }) => writeFileSync(join(output, 'good.tgz'), 'abc')),
  ];
  const lines: string[] = [];

  const outcome = await buildPackages(steps, folder.path, (line) => lines.push(line));

  expect(outcome).toEqual({ skipped: ['java'], failed: ['broken', 'empty'] });
  expect(lines).toContain('java: skipped, because it needs Maven');
  expect(lines).toContain('broken: failed: no space');
  expect(readdirSync(folder.path).sort()).toEqual(['SHA256SUMS', 'good.tgz']);
  expect(readFileSync(join(folder.path, 'SHA256SUMS'), 'utf8')).toBe(`${SHA256_OF_ABC}  good.tgz\n`);
});

it.each([
  ['CHANGELOG.md', /^## (\d\S+)/m],
  ['package-lock.json', /"version": "(.+)"/],
  ['docs/openapi.json', /"version": "(.+)"/],
  ['deploy/helm/polymq/Chart.yaml', /^appVersion: (.+)/m],
  ['deploy/README.md', /polymq-([\d.]+)\.tgz/],
  ['docs/install.md', /polymq-([\d.]+)\.tgz/],
  ['README.md', /polymq-([\d.]+)\.tgz/],
])("%s has the package's version", (file, pattern) => {
  expect(pattern.exec(readFileSync(join(ROOT, file), 'utf8'))?.[1]).toBe(VERSION);
});
