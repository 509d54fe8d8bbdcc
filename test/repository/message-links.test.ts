// Errors, warnings and help texts name pages of the manual.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { brokenLinks } from '../../scripts/site/links.ts';

const root = join(import.meta.dirname, '../..');

describe('the pages and headings that messages name', () => {
  it('exist', () => {
    const pattern = '(^|[^/a-z])docs/[a-z0-9/-]+\\.md(#[a-z0-9-]+)?';
    const paths = ['src', 'web/src', 'kits', 'deploy', ':!*.md'];
    const found = execFileSync('git', ['grep', '-ohE', pattern, '--', ...paths], {
      cwd: root,
      encoding: 'utf8',
    });
    const links = [...new Set(found.match(/docs\/\S+/g))];
    expect(links).toContain('docs/access-rules.md#isolate-users');
    expect(brokenLinks(root, 'README.md', links)).toEqual([]);
  });

  it('are checked down to the heading', () => {
    const missing = ['docs/nowhere.md', 'docs/access-rules.md#nowhere', '#nowhere'];
    expect(brokenLinks(root, 'README.md', missing)).toEqual(missing);
  });
});
