import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { describe, expect, it } from 'vitest';
import { brokenLinks, linksOf } from '../../scripts/site/links.ts';
import { SETTINGS } from '../../src/app/settings.ts';

const root = join(import.meta.dirname, '../..');

/** Files under version control, or about to be. */
const files = execFileSync('git', ['ls-files', '--cached', '--others', '--exclude-standard'], {
  cwd: root,
  encoding: 'utf8',
})
  .split('\n')
  .filter((file) => file !== '' && existsSync(join(root, file)));
const read = (file: string): string => readFileSync(join(root, file), 'utf8');

describe('the repository', () => {
  const pages = files.filter((file) => file.endsWith('.md'));

  it.each(pages)('%s links to files and headings that are there', (page) => {
    expect(brokenLinks(root, page, linksOf(read(page)))).toEqual([]);
  });

  it("lists every page of the manual in the manual's index", () => {
    const index = read('docs/README.md');
    const missing = pages
      .filter((page) => /^docs\/(?!adr\/|README)/.test(page))
      .filter((page) => !index.includes(`](${page.slice('docs/'.length)})`));
    expect(missing).toEqual([]);
  });

  it("lists exactly the OpenAPI document's routes on the admin API's page", () => {
    const { paths } = JSON.parse(read('docs/openapi.json')) as { paths: Record<string, object> };
    const routes = Object.entries(paths).flatMap(([path, methods]) =>
      Object.keys(methods).map((method) => `${method.toUpperCase()} ${path.replace('/api/v1', '')}`),
    );
    const listed = [...read('docs/reference/admin-api.md').matchAll(/`([A-Z]+ \/.*?)`/g)].map(
      (match) => match[1],
    );
    expect(listed.sort()).toEqual(routes.sort());
  });

  it('holds no path of one machine and nothing left to do', () => {
    const self = relative(root, import.meta.filename).replaceAll('\\', '/');
    const texts = files.filter((file) => /\.(ts|js|cjs|md|json|ya?ml|py|sh)$/.test(file) && file !== self);
    const found = texts.flatMap((file) =>
      read(file)
        .split('\n')
        .flatMap((line, index) =>
          /\/(root|home|work)\/|\b(TODO|FIXME|XXX|HACK)\b/.test(line) ? [`${file}:${index + 1}`] : [],
        ),
    );
    expect(found).toEqual([]);
  });

  it("registers no hook while a test's helper is loaded, because only the first file of a process would get it", () => {
    const helpers = files.filter((file) => /^test\/.*(?<!\.test|\.setup)\.ts$/.test(file));
    expect(helpers.filter((file) => /^(before|after)(All|Each)\(/m.test(read(file)))).toEqual([]);
  });

  it('has exact versions only', () => {
    const { dependencies, devDependencies } = JSON.parse(read('package.json')) as Record<
      string,
      Record<string, string>
    >;
    const versions = Object.entries({ ...dependencies, ...devDependencies });
    expect(versions.filter(([, version]) => !/^(npm:[a-z-]+@)?\d+\.\d+\.\d+$/.test(version))).toEqual([]);
  });

  it('names the true default ports in the README', () => {
    const readme = read('README.md');
    for (const setting of SETTINGS.filter((one) => one.path.at(-1) === 'port')) {
      // A port that yields when it is taken has its default only in its description.
      const port =
        (setting.defaultValue as number | undefined) ?? /port (\d+) is used/.exec(setting.description)?.[1];
      expect(readme, setting.environment).toContain(`| ${String(port)} `);
    }
  });
});
