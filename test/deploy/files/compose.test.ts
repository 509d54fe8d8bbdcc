import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { partitionsFor } from '../../../src/cluster/partitions/counts.ts';
import { configuredEndpoints } from '../../../src/connectors/kafka/network/advertised.ts';
import { ascending, deployedConfig, openPorts } from '../../support/deploy-files/deployed-settings.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { natsServer, program } from '../../support/harness/foreign.ts';
import { asNewCluster } from '../../../src/app/cluster/new-cluster.ts';

interface Service {
  readonly build?: string;
  readonly image?: string;
  readonly command?: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  readonly ports?: readonly string[];
  readonly volumes?: readonly string[];
  readonly stop_grace_period?: string;
}

const folder = join(import.meta.dirname, '../../../deploy/compose');
const compose = program('docker-compose', 'version');

function servicesOf(file: string, prefix: string): readonly (Service & { readonly name: string })[] {
  const { services } = parse(readFileSync(join(folder, file), 'utf8'), { merge: true }) as {
    services: Record<string, Service>;
  };
  return Object.entries(services)
    .filter(([name]) => name.startsWith(prefix))
    .map(([name, service]) => ({ name, ...service }));
}

describe.each([
  { file: 'single-node.yaml', nodes: 1 },
  { file: 'cluster.yaml', nodes: 3 },
])('$file', ({ file, nodes }) => {
  const brokers = servicesOf(file, 'polymq');

  it('builds the image from the clone and never pulls one by name', () => {
    expect(brokers).toHaveLength(nodes);
    for (const { build = '', image } of brokers) {
      expect(existsSync(join(folder, build, 'Dockerfile'))).toBe(true);
      expect(image).toBeUndefined();
    }
  });

  it('has valid settings, publishes every open port and leaves time to drain', async () => {
    for (const { environment = {}, ports = [], stop_grace_period: grace = '' } of brokers) {
      const config = await deployedConfig(environment, { all: true });
      const inner = config.connectors.kafka.listeners.find(({ name }) => name === 'network')?.port;
      expect(ascending(ports.map((port) => Number(port.split(':').at(-1))))).toEqual(
        openPorts(config).filter((port) => port !== inner),
      );
      expect(Number(/^(\d+)s$/.exec(grace)?.[1]) * 1000).toBeGreaterThan(2 * config.shutdown.graceMs);
    }
  });

  it('tells Kafka clients on this machine the published address', async () => {
    for (const { environment = {}, ports = [] } of brokers) {
      const { kafka } = (await deployedConfig(environment, { all: true })).connectors;
      const { host, port } = configuredEndpoints(kafka).get('kafka') ?? {
        host: kafka.publishedHost,
        port: 9092,
      };
      expect(host).toBe('localhost');
      expect(ports).toContainEqual(expect.stringMatching(`:${port}:9092$`));
    }
  });

  it.skipIf(compose === undefined)(
    'is accepted by Compose, with distinct ports on loopback by default',
    () => {
      const published = (env: Record<string, string>): readonly { host_ip: string; published: string }[] => {
        const args = ['-f', join(folder, file), 'config', '--format', 'json'];
        const { status, stdout, stderr } = spawnSync(compose ?? '', args, { env, encoding: 'utf8' });
        expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
        const { services } = JSON.parse(stdout) as { services: Record<string, { ports?: [] }> };
        return Object.values(services).flatMap(({ ports = [] }) => ports);
      };
      const ports = published({});
      expect(new Set(ports.map((port) => port.host_ip))).toEqual(new Set(['127.0.0.1']));
      expect(new Set(ports.map((port) => port.published)).size).toBe(ports.length);
      const open = published({ BIND_ADDRESS: '0.0.0.0' });
      expect(new Set(open.map((port) => port.host_ip))).toEqual(new Set(['0.0.0.0']));
    },
  );
});

describe('the NATS servers of cluster.yaml', () => {
  const servers = servicesOf('cluster.yaml', 'nats');
  const natsConf = readFileSync(join(folder, 'nats.conf'), 'utf8');
  const SYNC_ALWAYS = /^\s*sync_interval: always$/m;

  it('are version 2.12 or later and sync every write, each to its own volume', () => {
    expect(servers).toHaveLength(3);
    expect(natsConf).toMatch(SYNC_ALWAYS);
    const storeDir = /store_dir: "(.+)"/.exec(natsConf)?.[1];
    for (const { name, image = '', command = [], volumes, ports } of servers) {
      expect(Number(/^nats:2\.(\d+)/.exec(image)?.[1])).toBeGreaterThanOrEqual(12);
      const valueOf = (flag: string): string | undefined => command[command.indexOf(flag) + 1];
      expect(valueOf('--name')).toBe(name);
      expect(volumes).toEqual([`./nats.conf:${valueOf('--config')}:ro`, `${name}:${storeDir}`]);
      expect(natsConf).toContain(`nats-route://${name}:`);
      expect(ports).toBeUndefined();
    }
  });

  it('keep the streams in the account, cluster and folder in which released versions stored them', () => {
    expect(natsConf).not.toMatch(/^\s*accounts\b/m);
    expect(natsConf).toContain('name: polymq\n');
    expect(natsConf).toContain('store_dir: "/data"');
  });

  it('are the store of every node, with three replicas and the partitions of cluster init', async () => {
    for (const { environment = {} } of servicesOf('cluster.yaml', 'polymq')) {
      const config = await deployedConfig(environment);
      expect(config.nats.partitions, 'those of an existing cluster').toBe(4);
      expect(asNewCluster(config)).toMatchObject({
        store: { engine: 'nats' },
        nats: {
          url: servers.map(({ name }) => `${name}:4222`).join(','),
          replicas: 3,
          partitions: partitionsFor(3),
        },
      });
    }
  });

  it('have a monitoring port on which every node checks their sync_interval', async () => {
    const port = /^http_port: (\d+)$/m.exec(natsConf)?.[1];
    const monitorUrl = servers.map(({ name }) => `http://${name}:${port}`).join(',');
    for (const { environment = {} } of servicesOf('cluster.yaml', 'polymq'))
      expect(await deployedConfig(environment)).toMatchObject({ nats: { monitorUrl } });
  });

  it.skipIf(natsServer() === undefined)('have a configuration that nats-server accepts', () => {
    const run = (...args: string[]) => spawnSync(natsServer() ?? '', args, { encoding: 'utf8' });
    const scratch = temporaryFolder();
    onTestFinished(() => scratch.remove());
    const file = join(scratch.path, 'nats.conf');
    writeFileSync(file, natsConf);
    expect(run('-t', '--config', file, '--name', 'nats-1')).toMatchObject({ status: 0 });
  });
});
