import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readEntries, type Entry } from './entries.ts';
import { isWindows, runtimeEntries } from './node-runtimes.ts';
import { stagePayload, type Payload } from './payload.ts';
import { MAIN, VERSION } from './stage.ts';
import type { NodeRuntime, PackageStep } from './step.ts';
import { tarGz } from './tar.ts';
import { zip } from './zip.ts';

const SHELL_LAUNCHER = `#!/bin/sh
self=$0
case $self in */*) ;; *) self=./$self ;; esac
while [ -L "$self" ]; do
  target=$(readlink "$self")
  case $target in /*) self=$target ;; *) self=\${self%/*}/$target ;; esac
done
root=$(CDPATH='' cd -P -- "\${self%/*}/.." && pwd) || exit
exec "$root/runtime/node" "$root/${MAIN}" "$@"
`;

/** If the command is quoted and found on the path, `%~dp0` is right only inside a subroutine. */
const WINDOWS_LAUNCHER = [
  '@setlocal',
  '@call :locate',
  `@"%_launcher_folder%..\\runtime\\node.exe" "%_launcher_folder%..\\${MAIN.replaceAll('/', '\\')}" %*`,
  '@exit /b %errorlevel%',
  ':locate',
  '@set "_launcher_folder=%~dp0"',
  '',
].join('\r\n');

export const archive: PackageStep = {
  name: 'archive',
  missing: () => undefined,
  async build({ output, scratch }, runtimes) {
    const payload = stagePayload(scratch);
    for (const runtime of await runtimes()) buildArchive(output, payload, runtime);
  },
};

/** Returns the path of an archive with the broker, Node.js and the command `bin/polymq`. */
export function buildArchive(output: string, { folder, compression }: Payload, runtime: NodeRuntime): string {
  const root = `polymq-${VERSION}-${runtime.platform}`;
  const isZip = isWindows(runtime.platform);
  const launcher: Entry = isZip
    ? { name: 'bin/polymq.cmd', bytes: Buffer.from(WINDOWS_LAUNCHER) }
    : { name: 'bin/polymq', bytes: Buffer.from(SHELL_LAUNCHER), isExecutable: true };
  const entries = [launcher, ...runtimeEntries(runtime), ...readEntries(folder)].map((entry) => ({
    ...entry,
    name: `${root}/${entry.name}`,
  }));
  const file = join(output, `${root}.${isZip ? 'zip' : 'tar.gz'}`);
  writeFileSync(file, (isZip ? zip : tarGz)(entries, compression));
  return file;
}
