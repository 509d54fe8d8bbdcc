// What can be checked of the manual's site without installing its generator.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { INDEX, pagesOf, parseSidebar } from '../../scripts/site/sidebar.ts';
import { sitePages, stage } from '../../scripts/site/stage.ts';
import { temporaryFolder } from '../support/harness/folder.ts';

const root = join(import.meta.dirname, '../..');
const read = (file: string): string => readFileSync(join(root, file), 'utf8');

describe("the manual's site", () => {
  it('has each page once in its sidebar, apart from the single decisions', () => {
    const expected = sitePages(root).filter((page) => !/^((docs\/)?README|docs\/adr\/(?!README))/.test(page));
    expect(pagesOf(parseSidebar(read(INDEX))).sort()).toEqual(expected.sort());
  });

  it('reports the links to a missing page or heading', () => {
    const folder = temporaryFolder();
    onTestFinished(() => folder.remove());
    mkdirSync(join(folder.path, 'docs'));
    writeFileSync(join(folder.path, 'README.md'), '[a](docs/README.md#start) [b](docs/README.md#end)');
    writeFileSync(join(folder.path, INDEX), '## Start\n\n[c](missing.md)');
    expect(stage(folder.path, join(folder.path, 'pages'))).toEqual([
      'README.md: docs/README.md#end',
      'docs/README.md: missing.md',
    ]);
  });

  it('has exact versions, and a lock file that names no other registry', () => {
    const { devDependencies } = JSON.parse(read('site/package.json')) as { devDependencies: object };
    for (const version of Object.values(devDependencies)) expect(version).toMatch(/^\d+\.\d+\.\d+$/);
    expect(read('site/package-lock.json')).not.toMatch(/"resolved": "(?!https:\/\/registry\.npmjs\.org\/)/);
  });
});
