import { existsSync, readdirSync, realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { findProgram, freePort, listening, SERVER_CORE } from '../harness/process.ts';
import { workFolder } from '../harness/paths.ts';
import { recordVersion } from '../harness/versions.ts';
import { launch, type Contender, type Server } from './server.ts';

/** Google's Pub/Sub emulator keeps messages in memory. Google ships it only with gcloud, so the benchmark cannot install it. */
export const emulator: Contender = {
  name: 'emulator',
  // Its CPU time for a message falls to a quarter while the JVM compiles.
  warmUpSeconds: 45,
  isSlowToStart: true,
  absent: () => {
    if (findProgram('java') === undefined) return 'install Java 25 or later';
    return findJar() === undefined ? 'run `gcloud components install pubsub-emulator`' : undefined;
  },
  start,
};

function findJar(): string | undefined {
  const gcloud = findProgram('gcloud');
  const roots = ['/usr/lib/google-cloud-sdk'];
  if (gcloud !== undefined) roots.push(dirname(dirname(realpathSync(gcloud))));
  for (const root of roots) {
    const folder = join(root, 'platform', 'pubsub-emulator', 'lib');
    const jar = existsSync(folder) ? readdirSync(folder).find((name) => name.endsWith('.jar')) : undefined;
    if (jar !== undefined) return join(folder, jar);
  }
  return undefined;
}

async function start(): Promise<Server> {
  const port = await freePort();
  const cwd = workFolder('emulator');
  const jar = findJar() ?? '';
  recordVersion('Pub/Sub emulator', /\d+(\.\d+)+/.exec(basename(jar))?.[0] ?? basename(jar));
  return launch({
    name: 'emulator',
    command: 'java',
    args: ['-Xmx4g', '-jar', jar, '--host=127.0.0.1', `--port=${String(port)}`, `--data-dir=${cwd}`],
    core: SERVER_CORE,
    cwd,
    ready: (child) => listening(port, child).then(() => ({ gcp: port })),
  });
}
