// Errors, warnings and help texts name pages of the manual. A user of an earlier release reads today's manual.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { brokenLinks } from '../../scripts/site/links.ts';

const root = join(import.meta.dirname, '../..');

/** What the sources of the releases up to 0.8.0 name. Add those of a new release, and never remove one. */
const RELEASED = [
  'docs/access-rules.md',
  'docs/access-rules.md#isolate-users',
  'docs/cluster.md',
  'docs/cluster.md#add-nodes',
  'docs/cross-protocol.md',
  'docs/dev.md',
  'docs/import.md',
  'docs/kubernetes.md',
  'docs/migrate/kubemq-variables.md',
  'docs/monitoring.md',
  'docs/quotas.md',
  'docs/reference/own-nats.md',
  'docs/routes.md',
  'docs/schema-decoding.md',
  'docs/security.md',
  'docs/settings.md',
  'docs/storage.md',
  'docs/strict-mode.md',
  'docs/testing.md',
  'docs/tracing.md',
];

describe('the pages and headings that messages name', () => {
  it('exist for every release', () => {
    expect(brokenLinks(root, 'README.md', RELEASED)).toEqual([]);
  });

  it('exist for the present source', () => {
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
