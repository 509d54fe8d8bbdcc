import { writeFileSync } from 'node:fs';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Endpoint, Login } from '../../support/uniform-clients/client.ts';
import { EVERY_LISTENER, spawnBroker, type BrokerProcess } from '../../support/broker/process.ts';
import { startNats, type NatsServers } from '../../support/cluster/nats-server.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { MIB } from '../model/copy.ts';
import { TIGHT_MQTT_MESSAGES } from '../model/routes/room.ts';
import type { Setup } from '../script.ts';
import type { Effects } from '../variations/effects.ts';
import {
  basicAuthorization,
  bearerHeaders,
  loginOf,
  preloadFlags,
  variedEnvironment,
} from '../variations/start.ts';

const NODES = 2;
/** The controller, and two for each node. */
const PARTITIONS = 5;
const RESET_MS_MAX = 30_000;
const START_MS_MAX = 180_000;
/** How long a slow node is frozen before the other one is told to stop, and after that. */
const FROZEN_MS = { before: 100, after: 400 };
/** Enough for one script. Every wait reads them all. */
const TRACE_EVENTS_MAX = 2_000;

const SETTINGS = {
  ...EVERY_LISTENER,
  CONNECTORS_KAFKA_SCHEMA_REGISTRY_ENABLE: 'true',
  CONNECTORS_KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: '0',
  CONNECTORS_AWS_WEBHOOK_ALLOW: 'loopback',
  CONNECTORS_AWS_WEBHOOK_WARNING: 'false',
  CONNECTORS_PUB_SUB_PUSH_ALLOW: 'loopback',
  CONNECTORS_AMQP_SHOVEL_ALLOW: 'loopback',
  CONNECTORS_AWS_REGION: 'us-east-1',
  CONNECTORS_AWS_PURGE_WAIT_SECONDS: '0',
  CONNECTORS_AMQP_MAX_MESSAGE_SIZE: String(MIB),
  CONNECTORS_PUB_SUB_MAX_MESSAGE_BYTES: String(MIB),
  CONNECTORS_MQTT_CAPABILITIES_MAX_PACKET_SIZE_BYTES: String(MIB),
};

/** A broker lives for seconds here, in which optimizing its code costs more time than it saves. */
const NODE_FLAGS = ['--no-opt'];

const TIGHT_SETTINGS = {
  STORE_MEMORY_MAX_BYTES: String(8 * MIB),
  CONNECTORS_MQTT_MAX_QUEUED_MESSAGES: String(TIGHT_MQTT_MESSAGES),
  CONNECTORS_AMQP_MAX_FRAME_SIZE: '8192',
  CONNECTORS_AMQP10_MAX_FRAME_SIZE: '4096',
};

/** `natsUrl` is that of a cluster's server. */
export function environmentOf(setup: Setup, natsUrl?: string): Record<string, string> {
  const { hasBridge, isTraced = false, isTight, variations, settings } = setup;
  const store =
    natsUrl === undefined
      ? {
          TEST_API_ENABLE: 'true',
          TRACE_ENABLE: String(isTraced),
          TRACE_EVENTS_MAX: String(TRACE_EVENTS_MAX),
        }
      : {
          STORE_ENGINE: 'nats',
          NATS_URL: natsUrl,
          NATS_REPLICAS: '1',
          NATS_PARTITIONS: String(PARTITIONS),
          NATS_LEASE_MS: '6000',
          CONNECTORS_AMQP_SPREAD_VHOSTS: '*',
        };
  return {
    ...SETTINGS,
    ...store,
    ...(isTight && TIGHT_SETTINGS),
    ...(hasBridge && { CONNECTORS_MQTT_EXCHANGE: 'amq.topic' }),
    ...variedEnvironment(variations),
    ...settings,
  };
}

interface ClusterState {
  readonly node: string;
  readonly partitions: readonly {
    readonly owner?: string;
    readonly epoch?: number;
  }[];
  readonly channel: { readonly partition: number };
}

export class HttpError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** Node's client takes a fraction of the time of `fetch`, and every step makes several calls. */
async function request<T>(method: string, url: string, body?: object, headers: object = {}): Promise<T> {
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const options = { method, headers: { ...headers, ...(body && { 'content-type': 'application/json' }) } };
    httpRequest(url, options, resolve)
      .on('error', reject)
      .end(body && JSON.stringify(body));
  });
  const text = await readText(response);
  const status = response.statusCode!;
  if (status >= 300) throw new HttpError(status, `${method} ${new URL(url).pathname}: ${status} ${text}`);
  return JSON.parse(text || '{}') as T;
}

/** The broker's process with a store on disk, or the processes of a cluster. */
export class Broker {
  readonly setup: Setup;
  /** That of the clients. */
  readonly login: Login | undefined;
  clockOffsetMs = 0;
  readonly #operator: Login | undefined;
  readonly #build: string | undefined;
  readonly #effects: Effects;
  readonly #folder = temporaryFolder();
  readonly #effectsFile = join(this.#folder.path, 'effects');
  #nats: NatsServers | undefined;
  /** The controller's leader comes first. */
  #nodes: BrokerProcess[] = [];
  #spare: Broker | undefined;
  #aheadMs = 0;
  #hasDeclarations = false;
  #hasSchemas = false;
  #leaders = '';

  /** `build` is the folder of another built checkout. `effects` gets the broker's counts when it is removed. */
  constructor(setup: Setup, build: string | undefined, effects: Effects) {
    this.setup = setup;
    this.login = loginOf(setup.variations, 'application');
    this.#operator = loginOf(setup.variations, 'operator');
    this.#effects = effects;
    this.#build = build;
  }

  now(): number {
    return Date.now() + this.#aheadMs;
  }

  /** In a cluster, clients use the node that has to forward the most. */
  port(listener: string): number {
    return this.#nodes.at(-1)!.port(listener);
  }

  /** The controller's leader comes first. */
  get nodes(): readonly BrokerProcess[] {
    return this.#nodes;
  }

  /** For clients that stay with one node. The index wraps around, and -1 is the node of `port`. */
  endpointAt(index: number): Endpoint {
    const node = this.#nodes.at(index % this.#nodes.length)!;
    const { login, clockOffsetMs } = this;
    return { port: (listener) => node.port(listener), login, clockOffsetMs, now: () => this.now() };
  }

  get controller(): BrokerProcess {
    return this.#nodes[0]!;
  }

  api<T>(method: string, path: string, body?: object, node = this.#nodes[0]!): Promise<T> {
    return request(
      method,
      `http://127.0.0.1:${node.port('api')}/api/v1${path}`,
      body,
      bearerHeaders(this.#operator),
    );
  }

  /** RabbitMQ's management API. */
  manage<T>(method: string, path: string, body?: object): Promise<T> {
    const url = `http://127.0.0.1:${this.port('amqp-management')}/api${path}`;
    return request(method, url, body, { authorization: basicAuthorization(this.#operator) });
  }

  /** Returns the schema's id. */
  async register(subject: string, schema: object): Promise<number> {
    const url = `http://127.0.0.1:${this.port('schema-registry')}/subjects/${subject}/versions`;
    this.#hasSchemas = true;
    return (await request<{ id: number }>('POST', url, schema, bearerHeaders(this.login))).id;
  }

  /** The warnings and errors that the running nodes have logged. */
  complaints(): string[] {
    return (this.#spare ?? this).#nodes.flatMap((node) => [
      ...node.lines.filter(({ level }) => level !== 'info').map((line) => JSON.stringify(line)),
      ...node.errorOutput().split('\n').filter(Boolean),
    ]);
  }

  hasLogged(text: string): boolean {
    return this.#nodes.some(({ lines }) => JSON.stringify(lines).includes(text));
  }

  async advance(ms: number): Promise<void> {
    await this.api('POST', '/test/clock', { advanceMs: ms });
    this.#aheadMs += ms;
  }

  /** Removes what a failed script has left. Returns whether the broker can be used again. */
  async reset(): Promise<boolean> {
    if (this.setup.isCluster || this.#hasDeclarations || this.#hasSchemas || this.#nodes.length === 0)
      return false;
    const isReset = this.api('POST', '/test/reset', {}).then(
      () => true,
      () => false,
    );
    return Promise.race([isReset, sleep(RESET_MS_MAX, false, { ref: false })]);
  }

  /** Starts the nodes that do not run, with this configuration file and these further environment variables. */
  async start(config: object = {}, environment: Setup['settings'] = {}): Promise<void> {
    const { isCluster, variations } = this.setup;
    const file = join(this.#folder.path, 'polymq.json');
    writeFileSync(file, JSON.stringify(config));
    this.#hasDeclarations = Object.keys(config).length > 0;
    if (isCluster) this.#nats ??= await startNats();
    this.clockOffsetMs = this.#aheadMs;
    while (this.#nodes.length < (isCluster ? NODES : 1)) {
      const node = await spawnBroker({
        folder: join(this.#folder.path, 'store'),
        args: ['--all', '--config', file],
        environment: { ...environmentOf(this.setup, this.#nats?.url), ...environment },
        // A restart forgets the jumps of the test clock. Time must not run backwards, so the new process is that far ahead.
        nodeFlags: [
          ...NODE_FLAGS,
          ...preloadFlags(variations, this.#effectsFile),
          '--import',
          `data:text/javascript,const{now}=Date;Date.now=()=>now()+${this.#aheadMs}`,
        ],
        readyTimeoutMs: START_MS_MAX,
        ...(this.#build !== undefined && { main: join(this.#build, 'dist/app/main.js') }),
      });
      this.#nodes.push(node);
    }
    if (isCluster) await this.#awaitBalance();
  }

  async stop(signal: NodeJS.Signals): Promise<void> {
    await Promise.all(this.#nodes.splice(0).map((node) => node.kill(signal)));
  }

  /** Stops one node of a cluster gracefully. With `isSlow`, the other one does not answer at first. */
  async stopOne(which: 'clients' | 'controller', isSlow = false): Promise<void> {
    const [node, other] = which === 'controller' ? this.#nodes : this.#nodes.toReversed();
    if (isSlow) {
      process.kill(other!.pid, 'SIGSTOP');
      await sleep(FROZEN_MS.before);
    }
    const stopped = node!.kill('SIGTERM');
    if (isSlow) {
      await sleep(FROZEN_MS.after);
      process.kill(other!.pid, 'SIGCONT');
    }
    await stopped;
    this.#nodes = [other!];
  }

  async killLeader(): Promise<void> {
    await this.#nodes.shift()!.kill();
  }

  /** A second broker of the same build, for a conversation that needs its own settings or restarts. */
  spare(): Broker {
    return (this.#spare ??= new Broker({ isCluster: false, hasBridge: false }, this.#build, this.#effects));
  }

  async removeSpare(): Promise<void> {
    await this.#spare?.remove();
    this.#spare = undefined;
  }

  async remove(): Promise<void> {
    await this.removeSpare();
    await this.stop('SIGKILL');
    await this.#nats?.stop();
    this.#effects.addFile(this.#effectsFile);
    this.#folder.remove();
  }

  /** Most protocols confirm a settlement before it is stored. A later confirmed write in each partition shows that it is. */
  async syncSettlements(): Promise<void> {
    // Creating a queue is a write in the controller's partition.
    const synced = new Set([0]);
    const queues: string[] = [];
    do {
      const name = `sync${queues.length}`;
      queues.push(name);
      await this.api('POST', `/queues/${name}/messages`, { messages: [{ body: 'sync' }] });
      if (this.setup.isCluster)
        synced.add((await this.api<ClusterState>('GET', `/cluster?channel=${name}`)).channel.partition);
    } while (this.setup.isCluster && synced.size < PARTITIONS);
    for (const name of queues) await this.api('DELETE', `/queues/${name}?force=true`);
  }

  /** Whether the node with this index leads the channel's partition. */
  async leads(index: number, channel: string): Promise<boolean> {
    const path = `/cluster?channel=${encodeURIComponent(channel)}`;
    const state = await this.api<ClusterState>('GET', path, undefined, this.#nodes[index]);
    return state.partitions[state.channel.partition]!.owner === state.node;
  }

  /** With logins, the metrics need one too. */
  async metricsAt(port: number): Promise<string> {
    return (
      await fetch(`http://127.0.0.1:${port}/metrics`, { headers: bearerHeaders(this.#operator) })
    ).text();
  }

  /** The messages on their way from one partition to another. */
  async countOutbox(): Promise<number> {
    if (!this.setup.isCluster) return 0;
    // The admin API has these counts only as of each node's last heartbeat.
    const pages = await Promise.all(this.#nodes.map((node) => this.metricsAt(node.port('api'))));
    const counts = [...pages.join('\n').matchAll(/^polymq_\w*partition_outbox_messages\S* (\d+)/gm)];
    if (counts.length !== PARTITIONS)
      throw new Error(`${counts.length} of ${PARTITIONS} partitions report their outbox`);
    return counts.reduce((sum, [, count]) => sum + Number(count), 0);
  }

  /** Whether a partition has changed its leader although no step asked for it, as it does when a starved node loses its lease. */
  async hasFailedOver(): Promise<boolean> {
    if (this.#nodes.length < NODES) return false;
    const state = await this.api<ClusterState>('GET', '/cluster').catch(() => undefined);
    return state !== undefined && JSON.stringify(state.partitions, ['owner', 'epoch']) !== this.#leaders;
  }

  async #awaitBalance(): Promise<void> {
    for (const end = performance.now() + START_MS_MAX; performance.now() < end;) {
      const states = await Promise.all(
        this.#nodes.map((node) => this.api<ClusterState>('GET', '/cluster', undefined, node)),
      ).catch(() => []);
      const views = new Set(states.map(({ partitions }) => JSON.stringify(partitions, ['owner', 'epoch'])));
      const isEven = states.every(
        ({ node, partitions }) =>
          partitions.slice(1).filter(({ owner }) => owner === node).length === (PARTITIONS - 1) / NODES,
      );
      if (views.size !== 1 || !isEven) {
        await sleep(200);
        continue;
      }
      this.#leaders = [...views][0]!;
      const leader = states.findIndex(({ node, partitions }) => partitions[0]!.owner === node);
      this.#nodes.unshift(...this.#nodes.splice(leader, 1));
      return;
    }
    throw new Error('The nodes did not share the partitions evenly');
  }
}
