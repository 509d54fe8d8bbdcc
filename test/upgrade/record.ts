// `npm run record -- release COMMIT FOLDER`: writes test/upgrade/fixtures/COMMIT with that release's build, which must be in FOLDER/dist.
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { temporaryFolder } from '../support/harness/folder.js';
import { startNats } from '../support/cluster/nats-server.js';
import { EVERY_LISTENER, spawnBroker, type BrokerProcess } from '../support/broker/process.js';
import { packFolder, writeGolden } from './archive.js';
import { NATS_LAYOUT, newContents, RELEASES, type Recording } from './contents.js';
import { clusterSurface, surface } from './surface.js';

/** Acknowledgements are written without waiting, and a cluster's node takes its partitions one by one. */
const SETTLE_MS = 3000;

process.env['METADATA_SERVER_DETECTION'] = 'none';
const [release = '', built = ''] = process.argv.slice(2);
if (!RELEASES.includes(release))
  throw new Error(`Add the release '${release}' to test/upgrade/contents.ts first`);
mkdirSync(join(import.meta.dirname, 'fixtures', release), { recursive: true });
const dist = resolve(built, 'dist');
const main = join(dist, 'app/main.js');
const folder = temporaryFolder();
const at = (name: string): string => join(folder.path, name);

const start = (store: string, more = {}): Promise<BrokerProcess> =>
  spawnBroker({ main, folder: at(store), environment: { ...EVERY_LISTENER, ...more } });

function polymq(args: readonly string[], environment: object): void {
  execFileSync(process.execPath, [main, ...args], {
    env: { ...process.env, ...environment },
    stdio: 'inherit',
  });
}

const empty = await start('empty');
const load = (path: string) => import(pathToFileURL(join(dist, `${path}.js`)).href);
writeGolden(`${release}/surface`, await surface(load, (listener) => empty.port(listener)));
await empty.kill();

const broker = await start('store');
const contents = newContents(release);
for (const one of contents.toReversed()) await one.fill((listener) => broker.port(listener));
await pause(SETTLE_MS);
await broker.kill('SIGKILL');
writeGolden(`${release}/clients`, { writtenAt: Date.now(), clients: contents } satisfies Recording);
packFolder(at('store'), `${release}/killed-store`);

await (await start('store')).kill('SIGTERM');
packFolder(at('store'), `${release}/stopped-store`);

mkdirSync(at('export'));
polymq(['store', 'export', at('export/store.export')], { STORE_PATH: at('store') });
packFolder(at('export'), `${release}/export`);

const nats = await startNats({ config: `jetstream { store_dir: "${at('nats')}" }` });
const cluster = {
  STORE_ENGINE: 'nats',
  NATS_URL: nats.url,
  NATS_REPLICAS: String(NATS_LAYOUT.replicas),
  NATS_PARTITIONS: String(NATS_LAYOUT.partitions),
};
polymq(['store', 'import', at('export/store.export')], cluster);
const node = await start('unused', cluster);
await pause(SETTLE_MS);
writeGolden(`${release}/cluster-surface`, await clusterSurface((listener) => node.port(listener)));
await node.kill('SIGTERM');
nats.signal(0, 'SIGINT');
await pause(SETTLE_MS);
packFolder(at('nats'), `${release}/jetstream`);
folder.remove();
process.exit(0);
