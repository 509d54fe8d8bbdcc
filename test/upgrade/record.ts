// `npm run record -- release COMMIT FOLDER`: writes test/upgrade/fixtures/COMMIT with that release's build, which must be in FOLDER/dist.
// With COMMIT/NAME, it records only that store.
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { temporaryFolder } from '../support/harness/folder.ts';
import { startNats } from '../support/cluster/nats-server.ts';
import { EVERY_LISTENER, spawnBroker, type BrokerProcess } from '../support/broker/process.ts';
import { packFolder, writeGolden } from './archive.ts';
import {
  AUTHENTICATION,
  NATS_LAYOUT,
  RELEASES,
  STORES,
  type Recording,
  type ReleasedStore,
} from './contents.ts';
import { ADMIN } from './http.ts';
import { PAGING_MEMORY_BYTES } from './samples/index-pages.ts';

/** Acknowledgements are written without waiting, and a cluster's node takes its partitions one by one. */
const SETTLE_MS = 3000;

process.env['METADATA_SERVER_DETECTION'] = 'none';
const [wanted = '', built = ''] = process.argv.slice(2);
const [release = ''] = wanted.split('/');
if (!RELEASES.includes(release))
  throw new Error(`Add the release '${release}' to test/upgrade/contents.ts first`);
const stores = STORES.filter(({ name }) => name.startsWith(wanted));
for (const { name } of stores) mkdirSync(join(import.meta.dirname, 'fixtures', name), { recursive: true });
const main = resolve(built, 'dist/app/main.js');
const folder = temporaryFolder();
const at = (name: string): string => join(folder.path, name);

writeFileSync(at('users.json'), JSON.stringify({ authentication: AUTHENTICATION }));

function start(
  { name, hasUsers, isolatesUsers, rabbitmqVersion }: Omit<ReleasedStore, 'samples'>,
  more = {},
): Promise<BrokerProcess> {
  const args = hasUsers ? ['--all', '--config', at('users.json')] : ['--all'];
  return spawnBroker({
    main,
    args,
    folder: at(`${name}/store`),
    environment: {
      ...EVERY_LISTENER,
      ...(isolatesUsers && { AUTHORIZATION_ISOLATE_USERS: 'true' }),
      ...(rabbitmqVersion && { CONNECTORS_AMQP_RABBITMQ_VERSION: rabbitmqVersion }),
      ...more,
    },
  });
}

function polymq(args: readonly string[], environment: object): void {
  execFileSync(process.execPath, [main, ...args], {
    env: { ...process.env, ...environment },
    stdio: 'inherit',
  });
}

/** Records the file that a command writes, and returns its path. */
function recordFile(fixture: string, args: readonly string[], environment: object): string {
  const file = at(`${fixture}/store.export`);
  mkdirSync(at(fixture));
  polymq([...args, file], environment);
  packFolder(at(fixture), fixture);
  return file;
}

async function fill(store: ReleasedStore, broker: BrokerProcess): Promise<Recording['clients']> {
  const contents = store.samples();
  for (const one of contents.toReversed()) await one.fill((listener) => broker.port(listener));
  await pause(SETTLE_MS);
  return contents;
}

/** Fills a store, and records it as a backup, killed, stopped and as an export. Returns the export's path. */
async function recordSingleNode(store: ReleasedStore): Promise<string> {
  const { name } = store;
  const broker = await start(
    store,
    store.hasUsers && { STORE_MEMORY_MAX_BYTES: String(PAGING_MEMORY_BYTES) },
  );
  const contents = await fill(store, broker);
  if (store.hasBackup) {
    const api = `http://127.0.0.1:${broker.port('api')}`;
    recordFile(`${name}/backup`, ['backup', '--api', api, '--token', `${ADMIN.name}~${ADMIN.password}`], {});
  }
  await broker.kill('SIGKILL');
  writeGolden(`${name}/clients`, { writtenAt: Date.now(), clients: contents } satisfies Recording);
  packFolder(at(`${name}/store`), `${name}/killed-store`);

  await (await start(store)).kill('SIGTERM');
  packFolder(at(`${name}/store`), `${name}/stopped-store`);
  return recordFile(`${name}/export`, ['store', 'export'], { STORE_PATH: at(`${name}/store`) });
}

/** Records the streams of a cluster that has imported `exported`, or else that the clients have filled. */
async function recordCluster(store: ReleasedStore, exported?: string): Promise<void> {
  const streams = at(`${store.name}/nats`);
  const nats = await startNats({ config: `jetstream { store_dir: "${streams}" }` });
  const cluster = {
    STORE_ENGINE: 'nats',
    NATS_URL: nats.url,
    NATS_REPLICAS: String(NATS_LAYOUT.replicas),
    NATS_PARTITIONS: String(NATS_LAYOUT.partitions),
    ...(store.hasUsers && { STORE_MEMORY_MAX_BYTES: String(PAGING_MEMORY_BYTES) }),
    ...(store.isCluster && { CONNECTORS_AMQP_SPREAD_VHOSTS: '*' }),
  };
  if (exported !== undefined) polymq(['store', 'import', exported], cluster);
  const node = await start(store, cluster);
  await pause(SETTLE_MS);
  if (exported === undefined) {
    const clients = await fill(store, node);
    writeGolden(`${store.name}/clients`, { writtenAt: Date.now(), clients } satisfies Recording);
  }
  await node.kill(exported === undefined ? 'SIGKILL' : 'SIGTERM');
  nats.signal(0, 'SIGINT');
  await pause(SETTLE_MS);
  packFolder(streams, `${store.name}/jetstream`);
}

for (const store of stores)
  await recordCluster(store, store.isCluster ? undefined : await recordSingleNode(store));
folder.remove();
process.exit(0);
