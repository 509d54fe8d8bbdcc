import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { licenceEntry, readEntries } from '../entries.ts';
import { ROOT, VERSION } from '../stage.ts';
import type { PackageStep } from '../step.ts';
import { tarGz } from '../tar.ts';

const FOLDER = 'polymq-go';

export const goKit: PackageStep = {
  name: 'go',
  missing: () => undefined,
  build({ output }) {
    buildGoModule(output);
  },
};

/** Returns the path of an archive with the module's source, which a project uses through a `replace` directive. */
export function buildGoModule(output: string): string {
  const file = join(output, `${FOLDER}-${VERSION}.tar.gz`);
  writeFileSync(file, tarGz([...readEntries(join(ROOT, 'kits/go'), `${FOLDER}/`), licenceEntry(FOLDER)], 6));
  return file;
}
