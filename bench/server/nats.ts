import { spawnSync } from 'node:child_process';
import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ensureInstalled, folderOf, runInstaller, type Package } from '../harness/install.ts';
import { REPOSITORY, workFolder } from '../harness/paths.ts';
import { freePort, SERVER_CORE } from '../harness/process.ts';
import { recordVersion } from '../harness/versions.ts';
import { launch, type Contender } from './server.ts';

const VERSION = '2.15.3';
/** `npm run test:setup` builds this file. A copy saves compiling the same version again. */
const TEST_PROGRAM = join(REPOSITORY, '.cache', 'tools', 'nats', 'nats-server');

const PACKAGE: Package = {
  id: `nats-${VERSION}`,
  needs: 'Go 1.27 or later',
  install: (folder) => {
    const built = spawnSync(TEST_PROGRAM, ['--version'], { encoding: 'utf8' });
    if (built.status === 0 && built.stdout.trim().endsWith(`v${VERSION}`)) {
      copyFileSync(TEST_PROGRAM, join(folder, 'nats-server'));
      return;
    }
    const source = `github.com/nats-io/nats-server/v2@v${VERSION}`;
    runInstaller(folder, ['go', 'install', source], { GOBIN: folder, CGO_ENABLED: '0' });
  },
};

/** JetStream with its defaults. It acknowledges a message before the file is synced. */
export const nats = contender('nats', '');
/** JetStream that syncs before it acknowledges, as Polymq does. */
export const natsSync = contender('nats-sync', ', sync_interval: always');

/** Returns the path of the server program, and records that this run uses it. */
export function natsProgram(): string {
  recordVersion('NATS', VERSION);
  return join(folderOf(PACKAGE), 'nats-server');
}

function contender(name: string, jetStreamSettings: string): Contender {
  return {
    name,
    warmUpSeconds: 1,
    absent: () => ensureInstalled(PACKAGE),
    start: async () => {
      const port = await freePort();
      const cwd = workFolder(name);
      const jetStream = `jetstream { store_dir: "${join(cwd, 'store')}"${jetStreamSettings} }`;
      writeFileSync(join(cwd, 'nats.conf'), `listen: "127.0.0.1:${String(port)}"\n${jetStream}\n`);
      return launch({
        name,
        command: natsProgram(),
        args: ['-c', 'nats.conf'],
        core: SERVER_CORE,
        cwd,
        // The port is listed under the name of the Polymq listener that it is compared with.
        ready: (child) => child.says(/Server is ready/).then(() => ({ 'native-grpc': port })),
      });
    },
  };
}
