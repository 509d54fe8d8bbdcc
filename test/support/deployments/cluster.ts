import { randomInt } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { configFrom } from '../../../src/app/read-config.ts';
import { DESCRIPTORS } from '../../../src/app/serving/connectors.ts';
import { natsMissing } from '../../support/cluster/nats-server.ts';
import { natsServer } from '../../support/harness/foreign.ts';
import { BrokerNode, serveCommand, type DeploymentOptions } from './deployment.ts';
import { NatsDeployment } from './nats-deployment.ts';
import { Program, type Environment } from './program.ts';

/** Why a cluster cannot run here, or undefined if it can. */
export const clusterMissing =
  process.platform === 'linux' ? natsMissing : 'a cluster needs Linux, where all of 127.0.0.0/8 is loopback';

const NODES = ['b0', 'b1', 'b2'];
/** Each host has its own address, so ports are fixed. They are not the default ones, which another program may hold on all addresses. */
const CLIENT_PORT = 14_222;
const ROUTE_PORT = 14_223;
const LISTENERS = [
  { name: 'api', variable: 'API_PORT' },
  ...DESCRIPTORS.flatMap((one) => one.listeners(configFrom({}))),
].map(({ name, variable }, i) => ({ name, variable, port: 14_300 + i }));

export interface ClusterOptions extends DeploymentOptions {
  /** Default: the product's. */
  readonly partitions?: number | undefined;
  /** The number of NATS servers, and of each stream's replicas. Default: 3. */
  readonly servers?: 1 | 3;
}

/** Three nodes and their NATS servers, each on a loopback address of its own, without TLS or logins. */
export class Cluster extends NatsDeployment {
  readonly nodes: readonly BrokerNode[];
  readonly servers: readonly Program[];
  protected readonly natsEndpoints;
  readonly #serverNames: readonly string[];
  readonly #loopback = `127.${randomInt(1, 255)}.${randomInt(1, 255)}`;
  readonly #store: Environment;

  constructor({ partitions, servers = 3, ...options }: ClusterOptions = {}) {
    super();
    this.#serverNames = Array.from({ length: servers }, (_, i) => `n${i}`);
    this.natsEndpoints = this.#serverNames.map((name) => ({
      name,
      address: `${this.#address(name)}:${CLIENT_PORT}`,
    }));
    this.#store = {
      STORE_ENGINE: 'nats',
      NATS_URL: this.natsAddresses.join(','),
      NATS_REPLICAS: String(servers),
      ...(partitions !== undefined && { NATS_PARTITIONS: String(partitions) }),
    };
    this.servers = this.#serverNames.map((name) => this.#createServer(name));
    this.nodes = NODES.map((name) => this.#createNode(name, options));
  }

  async store(): Promise<Environment> {
    await this.startServers();
    return this.#store;
  }

  #address(name: string): string {
    const index = [...this.#serverNames, ...NODES].indexOf(name);
    return `${this.#loopback}.${index + 1}`;
  }

  #createServer(name: string): Program {
    const address = this.#address(name);
    const routes = this.#serverNames.map((one) => `nats-route://${this.#address(one)}:${ROUTE_PORT}`);
    const file = join(this.folder.path, `${name}.conf`);
    const lines = [
      `server_name: ${name}`,
      `listen: "${address}:${CLIENT_PORT}"`,
      `jetstream { store_dir: "${join(this.folder.path, name)}" }`,
    ];
    if (routes.length > 1)
      lines.push(
        `cluster { name: faults, listen: "${address}:${ROUTE_PORT}", routes: [${routes.join(', ')}] }`,
      );
    writeFileSync(file, lines.join('\n'));
    return new Program(name, [natsServer() ?? 'nats-server', '-c', file]);
  }

  #createNode(name: string, { program, environment }: DeploymentOptions): BrokerNode {
    const host = this.#address(name);
    const node = new BrokerNode(name, host, serveCommand(program), {
      POLYMQ_HOST: host,
      AUTHENTICATION_ENABLE: 'false',
      CONNECTORS_KAFKA_ADVERTISED_HOST: host,
      ...Object.fromEntries(LISTENERS.map(({ variable, port }) => [variable, String(port)])),
      ...this.#store,
      ...environment,
    });
    for (const listener of LISTENERS) node.ports.set(listener.name, listener.port);
    return node;
  }
}
