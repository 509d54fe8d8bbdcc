import { cpSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { BUILD_SCRIPTS } from '../../../scripts/compile.js';
import { root, run } from '../../deploy/install/project.ts';
import { isBuildFresh } from './process.ts';

/** Puts the package's JavaScript into a project as it is published. Returns the package's folder. */
export async function buildInto(project: string): Promise<string> {
  const installed = join(project, 'node_modules/polymq');
  mkdirSync(installed, { recursive: true });
  for (const name of ['package.json', 'docs/openapi.json']) cpSync(join(root, name), join(installed, name));
  symlinkSync(join(root, 'node_modules'), join(installed, 'node_modules'), 'junction');
  writeFileSync(join(project, 'package.json'), '{}');
  const dist = join(installed, 'dist');
  if (isBuildFresh()) cpSync(join(root, 'dist'), dist, { recursive: true });
  else for (const name of BUILD_SCRIPTS) await run(root, [process.execPath, `scripts/${name}.js`, dist]);
  return installed;
}
