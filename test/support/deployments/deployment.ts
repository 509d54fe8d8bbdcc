import { programArguments } from '../../support/broker/process.ts';
import { inheritedFlags } from '../../support/harness/optimizer.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { watchOutput } from '../../support/harness/internal-errors.ts';
import type { Endpoint } from '../uniform-clients/client.ts';
import { until, type Poll } from '../harness/patience.ts';
import { Disturbances } from './disturbances.ts';
import { Program, type Environment } from './program.ts';

export const ANSWER_MS = 3_000;

export interface DeploymentOptions {
  /** Further settings for every node. All protocols are enabled. */
  readonly environment?: Environment | undefined;
  /** The flags and the main file that Node.js runs. Default: this checkout. */
  readonly program?: readonly string[] | undefined;
}

type QueueCounts = { channel: string } & Record<'ready' | 'delayed' | 'inFlight' | 'bytes', number>;

/** A Polymq process, and where clients find it. */
export class BrokerNode extends Program implements Endpoint {
  readonly host: string;
  readonly ports = new Map<string, number>();

  constructor(name: string, host: string, command: readonly string[], environment: Environment) {
    super(name, command, {
      CONNECTORS_KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: '0',
      LOG_FORMAT: 'json',
      ...environment,
    });
    this.host = host;
    this.on('line', (line) => watchOutput(line, this.command));
  }

  readonly port = (listener: string): number => {
    const port = this.ports.get(listener);
    if (port === undefined) throw new Error(`${this.name} has no listener ${listener}`);
    return port;
  };

  get apiUrl(): string {
    return `http://${this.host}:${this.port('api')}`;
  }

  /** Reads from the admin API. Returns undefined if the node fails or does not answer. */
  async get<T>(path: string): Promise<T | undefined> {
    try {
      const response = await fetch(this.apiUrl + path, { signal: AbortSignal.timeout(ANSWER_MS) });
      const body = (await response.json()) as T;
      return response.ok ? body : undefined;
    } catch {
      return undefined;
    }
  }
}

export function serveCommand(program = programArguments()): string[] {
  return [process.execPath, ...inheritedFlags(), ...program, 'serve', '--all'];
}

/** The programs under test. `suffer` in faults.ts injects faults into them. */
export abstract class Deployment {
  abstract readonly nodes: readonly BrokerNode[];
  /** The NATS servers. */
  abstract readonly servers: readonly Program[];
  readonly folder = temporaryFolder();
  readonly disturbances = new Disturbances();

  /** Starts what the store needs, and returns the settings that name it, for `polymq store`. */
  abstract store(): Promise<Environment>;

  /** Waits until every node serves, and the deployment could take another fault. */
  abstract settled(): Promise<void>;

  /** The node that leads the controller partition. */
  abstract leader(): Promise<BrokerNode>;

  get programs(): Program[] {
    return [...this.nodes, ...this.servers];
  }

  get isCluster(): boolean {
    return this.nodes.length > 1;
  }

  /** Whether every node has ended, or has been told to. */
  get isDown(): boolean {
    return this.nodes.every(({ pid }) => pid === undefined);
  }

  async start(): Promise<void> {
    await this.store();
    for (const node of this.nodes) node.start();
    await this.settled();
  }

  /** Ends the nodes, and leaves their store. */
  async stop(signal?: NodeJS.Signals): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.end(signal)));
  }

  async close(): Promise<void> {
    await Promise.all(this.programs.map((program) => program.end()));
    this.folder.remove();
  }

  /** Whether the queue exists, and holds no message in any state. */
  async isEmpty(channel: string): Promise<boolean> {
    const path = `/api/v1/queues?prefix=${encodeURIComponent(channel)}`;
    const answer = await this.nodes[0]!.get<{ queues: QueueCounts[] }>(path);
    const queue = answer?.queues.find((one) => one.channel === channel);
    // The bytes also count messages that are being read from the disk for a receiver.
    return queue !== undefined && queue.ready + queue.delayed + queue.inFlight + queue.bytes === 0;
  }

  partitionOf(channel: string): Promise<number> {
    const path = `/api/v1/cluster?channel=${encodeURIComponent(channel)}`;
    return this.until(`the partition of ${channel}`, async () => {
      const status = await this.nodes[0]!.get<{ channel?: { partition: number } }>(path);
      return status?.channel?.partition;
    });
  }

  /** Like `until`, but fails as soon as a program has ended by itself. */
  until<T>(what: string, poll: Poll<T>): Promise<T> {
    return until(what, () => {
      for (const { crashed, output } of this.programs)
        if (crashed !== undefined) throw new Error([crashed, ...output].join('\n'));
      return poll();
    });
  }

  /** The programs' last output, for error messages. */
  async describe(): Promise<string> {
    return this.programs.flatMap(({ name, output }) => [`--- ${name}`, ...output]).join('\n');
  }
}
