import { copyFileSync, cpSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT, VERSION } from '../stage.js';
import { runTool, type PackageFolders, type PackageStep } from '../step.js';

const FOLDER = 'polymq-go';

export const goKit: PackageStep = {
  name: 'go',
  missing: () => undefined,
  build(folders) {
    buildGoModule(folders);
  },
};

/** Returns the path of an archive with the module's source, which a project uses through a `replace` directive. */
export function buildGoModule({ output, scratch }: PackageFolders): string {
  const name = `${FOLDER}-${VERSION}.tar.gz`;
  cpSync(join(ROOT, 'kits/go'), join(scratch, FOLDER), { recursive: true });
  copyFileSync(join(ROOT, 'LICENSE'), join(scratch, FOLDER, 'LICENSE'));
  runTool(scratch, ['tar', 'czf', name, FOLDER], { COPYFILE_DISABLE: '1' });
  copyFileSync(join(scratch, name), join(output, name));
  return join(output, name);
}
