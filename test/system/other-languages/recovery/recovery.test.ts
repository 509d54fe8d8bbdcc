// Takes every client library, side by side and with its default recovery, through three outages. See README.md.
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it, onTestFinished } from 'vitest';
import { Cluster, clusterMissing } from '../../../support/deployments/cluster.ts';
import type { BrokerNode } from '../../../support/deployments/deployment.ts';
import { Program } from '../../../support/deployments/program.ts';
import { Patience } from '../../../support/harness/patience.ts';
import { mockProvider } from '../../../support/broker/mock-provider.ts';
import { BUILD_ENVIRONMENT } from '../../../support/deploy-files/testing-examples.ts';
import { PROGRAMS } from './programs.ts';
import { Relay } from './relay.ts';

const LISTENERS = [
  'amqp',
  'aws',
  'gcp',
  'kafka',
  'mqtt',
  'native-grpc',
  'service-bus',
  'stomp',
  'stomp-websocket',
];
/** Most libraries try again within five seconds, so each of them logs in during an outage of this length. */
const OUTAGE_MS = 9_000;
/** Longer than the libraries' longest pauses and Kafka's session time-outs, and than compiling the programs. */
const RESUME_MS_MAX = 180_000;
/** A provider's token never gets the rights of a user with a secret, such as `app`. */
const TOKEN_SUBJECT = 'service';

interface Client {
  readonly program: Program;
  /** The program's lines other than receipts. */
  readonly complaints: Set<string>;
  /** When it sent the newest message that it has received. */
  sentAt: number;
}

/** Runs the programs that are installed. */
class Clients {
  readonly #programs: Program[] = [];
  /** A client that has failed to resume is taken out, so that the next outage does not wait for it. */
  readonly #running = new Map<string, Client>();

  /** One after the other and with a low priority, because their compilers would starve the nodes. */
  async start(environment: Record<string, string>): Promise<void> {
    for (const { name, command, clients } of PROGRAMS) {
      if (command === undefined) continue;
      const program = new Program(name, ['nice', ...command, ...clients], environment);
      const complaints = new Set<string>();
      for (const client of clients) this.#running.set(client, { program, complaints, sentAt: 0 });
      program.on('line', (line) => {
        const [, receiver = '', time] = /^received (\S+) (\d+)$/.exec(line) ?? [];
        const client = this.#running.get(receiver);
        if (client === undefined) complaints.add(line.slice(0, 300));
        else client.sentAt = Math.max(client.sentAt, Number(time));
      });
      this.#programs.push(program);
      program.start();
      await this.#expectReceipts(1, 'their start');
    }
  }

  /** Waits until every client has received a message that it sent after this call. */
  expectToResume(after: string): Promise<void> {
    return this.#expectReceipts(Date.now(), after);
  }

  async #expectReceipts(since: number, after: string): Promise<void> {
    const findSilent = () => [...this.#running].filter(([, { sentAt }]) => sentAt <= since);
    const patience = new Patience(RESUME_MS_MAX);
    while (findSilent().some(([, { program }]) => program.crashed === undefined) && !patience.isOver)
      await sleep(250);
    const silent = new Map(findSilent());
    const outputs = new Set([...silent.values()].map(({ complaints }) => complaints));
    const said = [...outputs].flatMap((lines) => [...lines].slice(-25)).join('\n');
    expect.soft([...silent.keys()], `Silent after ${after}. Their programs said:\n${said}\n`).toEqual([]);
    for (const name of silent.keys()) this.#running.delete(name);
  }

  async stop(): Promise<void> {
    await Promise.all(this.#programs.map((program) => program.end()));
  }
}

function addAdmin({ apiUrl }: BrokerNode, name: string, secret: boolean): Promise<Response> {
  return fetch(`${apiUrl}/api/v1/users`, {
    method: 'POST',
    headers: { authorization: 'Bearer admin~admin-secret', 'content-type': 'application/json' },
    body: JSON.stringify({ name, admin: true, secret }),
  });
}

async function addUsers(node: BrokerNode): Promise<Record<string, string>> {
  expect((await addAdmin(node, TOKEN_SUBJECT, false)).ok).toBe(true);
  const response = await addAdmin(node, 'app', true);
  const { secret } = (await response.json()) as { secret: Record<'password' | 'signingKey', string> };
  return { SECRET_password: secret.password, SECRET_key: secret.signingKey };
}

describe.skipIf(clusterMissing !== undefined)('client libraries', () => {
  for (const { name, command } of PROGRAMS)
    it.skipIf(command === undefined)(`include ${name}`, () => expect(command).not.toEqual([]));

  it(
    'resume after a lost NATS, a crashed node and an identity provider that is down',
    { timeout: 1_500_000 },
    async () => {
      let isProviderDown = false;
      const provider = await mockProvider({ refuses: () => isProviderDown });
      const relay = new Relay();
      const ports: Record<string, string> = {};
      for (const listener of LISTENERS)
        ports[`PORT_${listener.replace('-', '_')}`] = String(await relay.listen(listener));
      const queues = PROGRAMS.flatMap(({ clients }) => clients).filter((name) =>
        name.startsWith('servicebus'),
      );
      const cluster = new Cluster({
        servers: 1,
        partitions: 4,
        environment: {
          AUTHENTICATION_ENABLE: 'true',
          AUTHENTICATION_USERS: JSON.stringify([{ name: 'admin', admin: true, password: 'admin-secret' }]),
          AUTHENTICATION_OIDC_ISSUER: provider.issuer,
          AUTHENTICATION_JWT_AUDIENCE: 'polymq',
          CONNECTORS_AMQP_SPREAD_VHOSTS: '*',
          CONNECTORS_KAFKA_ADVERTISED_HOST: '127.0.0.1',
          CONNECTORS_KAFKA_ADVERTISED_PORT: ports['PORT_kafka']!,
          CONNECTORS_SERVICE_BUS_QUEUES: JSON.stringify(queues.map((name) => ({ name }))),
        },
      });
      const clients = new Clients();
      onTestFinished(async () => {
        await clients.stop();
        relay.close();
        await cluster.close();
      });
      const [first, second] = cluster.nodes as [BrokerNode, BrokerNode];
      const nats = cluster.servers[0]!;
      const untilReady = (node: BrokerNode, isReady = true) =>
        cluster.until(
          `${node.name} to be ready: ${String(isReady)}`,
          async () => ((await node.get('/ready')) !== undefined) === isReady,
        );
      await cluster.store();
      for (const node of [first, second]) {
        node.start();
        await untilReady(node);
      }
      relay.nodes = [first, second];
      await clients.start({
        ...BUILD_ENVIRONMENT,
        ...ports,
        ...(await addUsers(first)),
        SECRET_token: await provider.sign({ sub: TOKEN_SUBJECT }),
        SCRATCH: cluster.folder.path,
        // In tests, kafkajs has other defaults.
        NODE_ENV: 'production',
        METADATA_SERVER_DETECTION: 'none',
        AWS_EC2_METADATA_DISABLED: 'true',
      });

      await nats.end();
      await untilReady(first, false);
      relay.cut();
      await sleep(OUTAGE_MS);
      nats.start();
      await clients.expectToResume('a lost NATS');

      await first.end();
      await clients.expectToResume('a crashed node');

      // Only a node that starts meanwhile lacks the provider's keys.
      isProviderDown = true;
      relay.nodes = [second];
      first.start();
      await untilReady(first);
      relay.nodes = [first];
      relay.cut();
      await sleep(OUTAGE_MS);
      isProviderDown = false;
      await clients.expectToResume("the identity provider's outage");
    },
  );
});
