import { connect, type ChannelModel, type ConfirmChannel, type Options } from 'amqplib';
import { vi } from 'vitest';
import type { ConfigOverrides } from '../../../src/app/read-config.ts';
import type { RunningBroker } from '../../../src/app/start.ts';
import { SystemClock } from '../../../src/base/clock.ts';
import type { ClusterStatus } from '../../../src/ops/cluster-status.ts';
import { spawnBroker, UNOPTIMIZED, type BrokerProcess } from '../broker/process.ts';
import { startServer, type ServerOptions } from '../broker/server.ts';
import { temporaryFolder } from '../harness/folder.ts';
import type { NatsServers } from './nats-server.ts';

export const PATIENTLY = { timeout: 60_000 };

export interface AmqpClient {
  readonly connection: ChannelModel;
  readonly channel: ConfirmChannel;
  /** Why the connection has ended, if it has. */
  closed?: string;
}

/** Broker processes of one cluster that spreads every virtual host except `together`. The first leads the controller. */
export class AmqpNodes {
  readonly #nats: NatsServers;
  readonly #folder = temporaryFolder();
  readonly #started: BrokerProcess[] = [];
  #names = 0;

  constructor(nats: NatsServers) {
    this.#nats = nats;
  }

  async start(more: Record<string, string> = {}): Promise<BrokerProcess> {
    const environment = {
      STORE_ENGINE: 'nats',
      NATS_URL: this.#nats.url,
      NATS_REPLICAS: '1',
      NATS_PARTITIONS: '4',
      CONNECTORS_AMQP_SPREAD_VHOSTS: '*,-together',
      CONNECTORS_AMQP_MANAGEMENT_ENABLE: 'true',
      CONNECTORS_AMQP_MANAGEMENT_PORT: '0',
      ...more,
    };
    const args = [
      '--connectors-amqp-enable',
      '--connectors-stomp-enable',
      '--connectors-amqp10-enable',
      '--grpc-enable',
    ];
    const node = await spawnBroker({ folder: this.#folder.path, nodeFlags: UNOPTIMIZED, args, environment });
    this.#started.push(node);
    return node;
  }

  async startThree(
    more: Record<string, string> = {},
  ): Promise<[BrokerProcess, BrokerProcess, BrokerProcess]> {
    const first = await this.start(more);
    const others = await Promise.all([this.start(more), this.start(more)]);
    const leaders = async () =>
      new Set((await statusOf(first)).partitions?.slice(1).flatMap(({ owner }) => owner ?? [])).size;
    await vi.waitUntil(async () => (await leaders()) === 3, PATIENTLY);
    await Promise.all(others.map(untilServingItself));
    return [first, ...others];
  }

  async killAll(): Promise<void> {
    await Promise.all(this.#started.splice(0).map((node) => node.kill()));
  }

  async stop(): Promise<void> {
    await this.killAll();
    await this.#nats.stop();
    this.#folder.remove();
  }

  /** Declares queues until one is in a partition that `leader` leads. */
  async queueAt(
    leader: BrokerProcess,
    { channel }: AmqpClient,
    options: Options.AssertQueue = {},
  ): Promise<string> {
    for (let tries = 0; tries < 30; tries++) {
      const { queue } = await channel.assertQueue(`q${++this.#names}`, options);
      const status = await statusOf(leader, `?channel=amqp.default.${queue}`);
      if (
        status.channel.partition > 0 &&
        status.partitions?.[status.channel.partition]?.owner === status.node
      )
        return queue;
    }
    throw new Error('No new queue was placed on that node');
  }
}

type Ports = Pick<BrokerProcess, 'port'>;
export type LocalNode = RunningBroker & Ports;

/** Starts a node in this process, with AMQP, STOMP and the management API. Without `nats`, it is a single node. */
export async function startLocalNode({
  nats,
  ...options
}: ServerOptions & Pick<ConfigOverrides, 'nats'>): Promise<LocalNode> {
  const amqp = { spreadVhosts: '*', managementEnable: true, managementPort: 0, maxPendingBytes: 65_536 };
  const config: ConfigOverrides = {
    connectors: { amqp, amqp10: { enable: true }, stomp: { enable: true } },
    ...(nats && {
      store: { engine: 'nats' },
      nats: { replicas: 1, partitions: 3, leaseMs: 20_000, ...nats },
    }),
  };
  const node = await startServer({
    ...options,
    connectors: ['amqp'],
    alone: true,
    clusterClock: new SystemClock(),
    config,
  });
  return Object.assign(node, { port: (name: string) => node.address(name).port });
}

export async function statusOf(node: Ports, query = '') {
  const response = await fetch(`http://127.0.0.1:${node.port('api')}/api/v1/cluster${query}`);
  return (await response.json()) as ClusterStatus & { channel: { partition: number } };
}

/** Until the controller's leader has listed a new node, that node forwards its AMQP connections, and they outlive its crash. */
export async function untilServingItself(node: Ports): Promise<void> {
  const { node: id } = await statusOf(node);
  const servesItself = async () => {
    const name = `probe-${node.port('amqp')}`;
    const options = { clientProperties: { connection_name: name } };
    const probe = await connect(`amqp://127.0.0.1:${node.port('amqp')}`, options);
    const listed = await fetch(`http://127.0.0.1:${node.port('api')}/api/v1/connections?search=${name}`);
    const { connections } = (await listed.json()) as { connections: { id: string }[] };
    await probe.close();
    return connections.some((one) => one.id.endsWith(`@${id}`));
  };
  await vi.waitUntil(servesItself, PATIENTLY);
}

export async function clientOf(node: Ports, vhost = ''): Promise<AmqpClient> {
  const connection = await connect(`amqp://127.0.0.1:${node.port('amqp')}/${vhost}`, { noDelay: true });
  connection.on('error', () => undefined);
  const client: AmqpClient = {
    connection,
    channel: (await connection.createConfirmChannel()).on('error', () => undefined),
  };
  connection.on('close', (error) => (client.closed = String(error)));
  return client;
}

/** Calls RabbitMQ's management API. */
export async function manage(node: Ports, path: string, method = 'GET', body?: object) {
  const url = `http://127.0.0.1:${node.port('amqp-management')}/api/${path}`;
  const response = await fetch(url, { method, ...(body && { body: JSON.stringify(body) }) });
  return { status: response.status, body: JSON.parse((await response.text()) || 'null') };
}

export async function hasQueue(node: Ports, name: string): Promise<boolean> {
  return (await manage(node, `queues/%2F/${name}`)).status !== 404;
}

/** Consumes and acknowledges. The list grows, and gets `cancelled` if the broker ends the consumer. */
export async function collect({ channel }: AmqpClient, queue: string): Promise<string[]> {
  const bodies: string[] = [];
  await channel.consume(queue, (message) => {
    bodies.push(message?.content.toString() ?? 'cancelled');
    if (message !== null) channel.ack(message);
  });
  return bodies;
}

export function publish({ channel }: AmqpClient, exchange: string, key: string, body: string): Promise<void> {
  channel.publish(exchange, key, Buffer.from(body));
  return channel.waitForConfirms();
}

/** amqplib has no methods for transactions. */
export async function transactional({ connection }: AmqpClient) {
  const channel = (await connection.createChannel()).on('error', () => undefined);
  const raw = channel as unknown as { rpc(method: number, fields: object, answer: number): Promise<unknown> };
  const call = (method: number) => raw.rpc((90 << 16) + method, {}, (90 << 16) + method + 1);
  await call(10);
  return {
    channel,
    commit: () => call(20),
    async acknowledgeNext(queue: string): Promise<void> {
      const message = await channel.get(queue);
      if (message === false) throw new Error(`Queue ${queue} is empty`);
      channel.ack(message);
    },
  };
}
