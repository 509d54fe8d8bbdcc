// The NATS settings of docs/reference/own-nats.md, on real servers.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { jetstreamManager, type JetStreamManager } from '@nats-io/jetstream';
import { connect, type NatsConnection } from '@nats-io/transport-node';
import { describe, expect, it, onTestFinished } from 'vitest';
import { NATS_GUIDE_FILE, natsGuide, natsSettings } from '../../../scripts/nats-guide.ts';
import { readServers } from '../../../src/cluster/health/servers.ts';
import { Program } from '../../support/deployments/program.ts';
import { until } from '../../support/harness/patience.ts';
import { natsIsAtLeast } from '../../support/cluster/nats-server.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { natsServer } from '../../support/harness/foreign.ts';
import { freePorts } from '../../support/harness/free-port.ts';

const { forNew, forExisting } = natsSettings();
const SERVERS = [0, 1, 2];
/** What the manual of 0.4.0 advised. */
const OWN_ACCOUNT = 'accounts { POLYMQ { jetstream: enabled, users: [{ user: polymq, password: secret }] } }';
const BARE = 'jetstream {\n}\ncluster {\n}';
const PAGE = readFileSync(NATS_GUIDE_FILE, 'utf8');

function withOwnLines(settings: string): string {
  let completed = settings;
  for (const [, block, line = ''] of PAGE.matchAll(/^\| (?:none|`(\w+)`) +\| `(\w+: .*)` +\|$/gm))
    completed =
      block === undefined ? `${line}\n${completed}` : completed.replace(`${block} {\n`, `$&${line}\n`);
  return completed;
}

async function setUp() {
  const folder = temporaryFolder();
  const ports = await freePorts(SERVERS.length * 3);
  const addressOf = (kind: number, server: number): string =>
    `127.0.0.1:${ports[kind * SERVERS.length + server]}`;
  const fileOf = (server: number): string => join(folder.path, `${server}.conf`);
  const passwords = { NATS_PASSWORD: 'secret', ROUTE_PASSWORD: 'other7' };
  const servers = SERVERS.map((i) => new Program(`n${i}`, [natsServer()!, '-c', fileOf(i)], passwords));
  const stop = () => Promise.all(servers.map((server) => server.end('SIGINT')));
  onTestFinished(() => stop().then(() => folder.remove()));
  /** Asks until JetStream answers. */
  const ask = <T>(question: (manager: JetStreamManager, nc: NatsConnection) => Promise<T | false>) =>
    until('JetStream to answer', async () => {
      for (const { crashed, output } of servers)
        if (crashed !== undefined) throw new Error(output.join('\n'));
      const nc = await connect({ servers: addressOf(0, 0), user: 'polymq', pass: 'secret' }).catch(
        () => undefined,
      );
      if (nc === undefined) return undefined;
      const manager = await jetstreamManager(nc, { timeout: 1_000, checkAPI: false });
      return question(manager, nc)
        .catch(() => undefined)
        .finally(() => nc.close());
    });
  return {
    ask,
    /** Restarts the servers with these settings, and the lines of the page's table. */
    configure: async (settings: string): Promise<void> => {
      await stop();
      for (const i of SERVERS) {
        // The page shows the first server. Only its placeholders are replaced.
        const serverOf = (number: string): number => (i + Number(number) - 1) % SERVERS.length;
        const completed = withOwnLines(settings)
          .replace('http_port: 8222', `http: "${addressOf(2, i)}"`)
          .replaceAll(/nats-(\d):4222/g, (_, number: string) => addressOf(0, serverOf(number)))
          .replaceAll(/nats-(\d):6222/g, (_, number: string) => addressOf(1, serverOf(number)))
          .replace('nats-1', `n${i}`)
          .replace('/data', join(folder.path, `n${i}`))
          .replaceAll(/\bPASSWORD\b/g, passwords.ROUTE_PASSWORD)
          // The disk of this machine may be smaller.
          .replace(/(max_file_store|max_file): \d+/g, '$1: 64MB');
        writeFileSync(fileOf(i), completed);
        servers[i]!.start();
      }
    },
    /** NATS keeps its list of streams in a folder with the system account's name. */
    accountFolders: () => readdirSync(join(folder.path, 'n0/jetstream')).sort(),
    monitorUrls: SERVERS.map((i) => `http://${addressOf(2, i)}`),
  };
}

describe('the NATS settings of the deployment guide', { timeout: 240_000 }, () => {
  it('are up to date (npm run generate -- settings)', () => {
    expect(PAGE).toBe(natsGuide());
    expect(PAGE).toMatch(/### New servers.*accounts \{.*### Servers that hold streams.*http_port/s);
    expect(forExisting).not.toMatch(/account/);
  });

  it.skipIf(!natsIsAtLeast(12))(
    "keep a cluster's streams and show its health, whichever block it takes",
    async () => {
      const { configure, ask, accountFolders, monitorUrls } = await setUp();
      await configure(`${BARE}\n${OWN_ACCOUNT}`);
      await ask(({ streams }) => streams.add({ name: 'orders', num_replicas: 3 }));
      const steps = [
        { settings: `${forExisting}\n${OWN_ACCOUNT}`, monitorUrls },
        { settings: forNew, monitorUrls: [] },
      ];
      for (const step of steps) {
        await configure(step.settings);
        expect(await ask(({ streams }) => streams.names().next())).toEqual(['orders']);
        expect(accountFolders().filter((name) => name.includes('SYS'))).toEqual(['$SYS']);
        const syncing = await ask(async (_, nc) => {
          const { reports } = await readServers({ nc, name: 'polymq', monitorUrls: step.monitorUrls });
          return reports.length === SERVERS.length && reports.map(({ syncsAlways }) => syncsAlways);
        });
        expect(syncing).toEqual([true, true, true]);
      }
    },
  );
});
