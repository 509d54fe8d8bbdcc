import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { dashboardScript, demo, installInto, launch, run } from './project.ts';

/** A git install fetches the development dependencies and compiles. */
export const INSTALL_MS_MAX = 600_000;

/** Installs the package into `project` with these arguments of `npm install`, and tests that it works there. */
export function testInstallation(project: string, source: () => readonly string[]): void {
  let printed = '';
  beforeAll(async () => {
    printed = await installInto(project, ...source());
  }, INSTALL_MS_MAX);

  it('installs without an engine warning', async () => {
    expect(printed).toMatch(/added \d+ packages/);
    expect(printed).not.toContain('EBADENGINE');
    // Fails when a version does not match what its dependent asks for.
    await run(project, ['npm', 'ls', '--all']);
  });

  it('serves the dashboard and all 20 pairs of clients, and drains when npx gets SIGTERM', async () => {
    const broker = await launch(project, ['npx', '--no', 'polymq', 'serve', '--all']);
    try {
      expect((await dashboardScript(broker.addresses)).headers.get('content-type')).toMatch(/javascript/);
      expect(await demo(broker.addresses)).toContain('All 20 pairs work.');
      expect((await broker.stop()).log).toMatch(/"message":"draining"[\s\S]*"message":"stopped"/);
    } finally {
      broker.dispose();
    }
  });

  it('has its type declarations', () => {
    for (const file of ['index.d.ts', 'testing/index.d.ts', 'testing/index.d.cts'])
      expect(existsSync(join(project, 'node_modules/polymq/dist/app', file)), file).toBe(true);
  });
}
