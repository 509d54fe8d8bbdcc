import { cpSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { programError, runNode, type Workspace } from './processes.ts';
import { ROOT, type Mistake } from './sets.ts';

/** Returns the folder of a build without the console. It is bundled, because the explorer starts many brokers. */
export async function build(workspace: Workspace, mistake?: Mistake): Promise<string> {
  const folder = join(workspace.folder, 'build');
  const dist = join(folder, 'dist');
  const src = join(folder, 'src');
  cpSync(join(ROOT, 'src'), src, { recursive: true, filter: (path) => !path.endsWith('.test.ts') });
  cpSync(join(ROOT, 'package.json'), join(folder, 'package.json'));
  for (const name of ['node_modules', 'docs', 'deploy']) symlinkSync(join(ROOT, name), join(folder, name));
  if (mistake !== undefined) writeFileSync(join(folder, mistake.file), mistake.source);
  await runScript(workspace, 'build-bundle.js', dist, src);
  await runScript(workspace, 'build-vendor.js', dist);
  return folder;
}

async function runScript(workspace: Workspace, script: string, ...args: string[]): Promise<void> {
  const output = await runNode(workspace, [join('scripts', script), ...args]);
  if (output.code !== 0) throw programError(`The build failed in ${script}`, output);
}
