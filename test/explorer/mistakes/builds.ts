import { cpSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { programError, runNode, type Workspace } from './processes.ts';
import { ROOT, type Mistake } from './sets.ts';

/** Compiles the checkout once for all builds. Returns the folder of the modules. */
export async function compileModules(workspace: Workspace): Promise<string> {
  const modules = join(workspace.folder, 'modules');
  await runScript(workspace, 'build-modules.js', modules);
  return modules;
}

/** Returns the folder of a build without the console. It is bundled, because the explorer starts many brokers. */
export async function build(workspace: Workspace, modules: string, mistake?: Mistake): Promise<string> {
  const folder = join(workspace.folder, 'build');
  const dist = join(folder, 'dist');
  cpSync(modules, dist, { recursive: true });
  cpSync(join(ROOT, 'package.json'), join(folder, 'package.json'));
  for (const name of ['node_modules', 'docs', 'deploy']) symlinkSync(join(ROOT, name), join(folder, name));
  if (mistake !== undefined) {
    const file = join(folder, mistake.file);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, mistake.source);
    await runScript(workspace, 'build-modules.js', dist, join(folder, 'src'));
  }
  await runScript(workspace, 'build-bundle.js', dist);
  await runScript(workspace, 'build-vendor.js', dist);
  return folder;
}

async function runScript(workspace: Workspace, script: string, ...args: string[]): Promise<void> {
  const output = await runNode(workspace, [join('scripts', script), ...args]);
  if (output.code !== 0) throw programError(`The build failed in ${script}`, output);
}
