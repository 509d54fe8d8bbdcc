import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ensureInstalled, folderOf, runInstaller, type Package } from '../harness/install.ts';
import { workFolder } from '../harness/paths.ts';
import { freePort, listening, SERVER_CORE } from '../harness/process.ts';
import { recordVersion } from '../harness/versions.ts';
import { launch, type Contender, type Launch } from './server.ts';

const VERSION = '2.8.0';

/**
 * The library is used because the fauxqs command logs two lines for each request. fauxqs always asks to listen on
 * 0.0.0.0 (its `host` option only changes queue URLs), so the script replaces the address.
 */
const START_SCRIPT = `import { Server } from 'node:net';
import { startFauxqs } from 'fauxqs';

const { listen } = Server.prototype;
Server.prototype.listen = function (options, ...rest) {
  return listen.call(this, { ...options, host: '127.0.0.1' }, ...rest);
};
const [port, dataDir] = process.argv.slice(2);
await startFauxqs({ port: Number(port), logger: false, dataDir });
`;

const PACKAGE: Package = {
  id: `fauxqs-${VERSION}`,
  needs: 'npm',
  install: (folder) => {
    writeFileSync(join(folder, 'package.json'), '{ "private": true }\n');
    writeFileSync(join(folder, 'start.mjs'), START_SCRIPT);
    runInstaller(folder, [
      'npm',
      'install',
      '--no-audit',
      '--no-fund',
      '--ignore-scripts',
      `fauxqs@${VERSION}`,
    ]);
  },
};

export const fauxqs = contender('fauxqs', 'memory');
export const fauxqsSqlite = contender('fauxqs-sqlite', 'sqlite');

function contender(name: string, store: 'memory' | 'sqlite'): Contender {
  return {
    name,
    absent: () => ensureInstalled(PACKAGE),
    start: async () => launch(fauxqsLaunch(await freePort(), store)),
  };
}

export function fauxqsLaunch(port: number, store: 'memory' | 'sqlite'): Launch {
  recordVersion('fauxqs', VERSION);
  const cwd = workFolder('fauxqs');
  return {
    name: 'fauxqs',
    command: process.execPath,
    args: [join(folderOf(PACKAGE), 'start.mjs'), String(port), ...(store === 'sqlite' ? [cwd] : [])],
    core: SERVER_CORE,
    cwd,
    ready: (child) => listening(port, child).then(() => ({ aws: port })),
  };
}
