import { cpSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { root, run } from '../../install/project.js';

/** Puts the package into a project as it is published, without declarations and dashboard. Returns its folder. */
export async function buildInto(project: string): Promise<string> {
  const installed = join(project, 'node_modules/polymq');
  mkdirSync(installed, { recursive: true });
  for (const name of ['package.json', 'docs/openapi.json']) cpSync(join(root, name), join(installed, name));
  symlinkSync(join(root, 'node_modules'), join(installed, 'node_modules'), 'junction');
  writeFileSync(join(project, 'package.json'), '{}');
  const entryPoints = readdirSync(join(root, 'src'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts') && !name.endsWith('.test.ts'))
    .map((name) => join(root, 'src', name));
  const dist = join(installed, 'dist');
  await build({ entryPoints, outdir: dist, format: 'esm', target: 'es2022' });
  for (const script of ['scripts/build-bundle.js', 'scripts/build-testing-entry.js'])
    await run(root, [process.execPath, script, dist]);
  return installed;
}
