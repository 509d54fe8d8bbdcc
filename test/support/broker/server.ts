import { afterAll, beforeAll } from 'vitest';
import type { ConfigOverrides } from '../../../src/app/read-config.ts';
import { startPolymq, type RunningBroker, type StartOptions } from '../../../src/app/start.ts';
import { ManualClock } from '../../../src/base/clock.ts';
import { answerHolderChecksAtOnce } from '../cluster/holder-checks.ts';
import { clusterUrl, removeCluster, startForwarded } from '../cluster/test-cluster.ts';
import { temporaryFolder } from '../harness/folder.ts';
import { IO_THREADS } from '../harness/switches.ts';

export type ConnectorName = 'native' | 'aws' | 'gcp' | 'amqp' | 'kafka' | 'service-bus' | 'mqtt';

export interface ServerOptions extends Omit<StartOptions, 'config'> {
  /** Default: all. */
  readonly connectors?: readonly ConnectorName[];
  /** On top of: loopback only, free ports, a store of its own on disk. */
  readonly config?: ConfigOverrides;
  /** The store's folder; default: a fresh one that goes when the server stops. */
  readonly folder?: string;
  /** Never in a cluster: processes beside it use the same folder. */
  readonly alone?: boolean;
}

const ALL: readonly ConnectorName[] = ['native', 'aws', 'gcp', 'amqp', 'kafka', 'service-bus', 'mqtt'];

/** Starts the whole product in this process, silent, on free loopback ports. */
export async function startServer(options: ServerOptions = {}): Promise<RunningBroker> {
  const { connectors = ALL, config = {}, folder, alone = false, ...rest } = options;
  const on = (name: ConnectorName): boolean => connectors.includes(name);
  const own = folder === undefined ? temporaryFolder() : undefined;
  const base: ConfigOverrides = {
    host: '127.0.0.1',
    api: { port: 0 },
    io: { threads: IO_THREADS },
    store: { path: folder ?? own?.path ?? '' },
    shutdown: { graceMs: 2_000 },
    grpc: { enable: on('native'), port: 0 },
    rest: { enable: on('native'), port: 0 },
    connectors: {
      aws: { enable: on('aws'), port: 0 },
      gcp: { enable: on('gcp') },
      pubSub: { port: 0 },
      amqp: { enable: on('amqp'), port: 0 },
      stomp: { port: 0, tlsPort: 0, webSocketPort: 0 },
      kafka: { enable: on('kafka'), port: 0, tlsPort: 0 },
      serviceBus: { enable: on('service-bus'), port: 0 },
      mqtt: { enable: on('mqtt'), port: 0, tlsPort: 0, wsPort: 0 },
    },
  };
  try {
    const whole = { ...rest, config: merged(base, config) };
    const store = whole.config.store?.path ?? '';
    const natsUrl = alone || rest.journal !== undefined ? undefined : clusterUrl;
    const running = await (natsUrl === undefined
      ? startPolymq(whole)
      : startForwarded(whole, store, natsUrl));
    if (natsUrl !== undefined && rest.clock instanceof ManualClock) answerHolderChecksAtOnce();
    let removing: Promise<void> | undefined;
    const stop = running.stop.bind(running);
    running.stop = async (graceMs) => {
      await stop(graceMs);
      if (own !== undefined && natsUrl !== undefined) await (removing ??= removeCluster(store, natsUrl));
      own?.remove();
    };
    return running;
  } catch (error) {
    own?.remove();
    throw error;
  }
}

/** A server for all tests of a file or a `describe`: started before them, stopped after them. */
export function useServer(options: ServerOptions = {}): () => RunningBroker {
  let running: RunningBroker | undefined;
  beforeAll(async () => {
    running = await startServer(options);
  });
  afterAll(async () => {
    await running?.stop();
  });
  return () => {
    if (running === undefined) throw new Error('the server is not running');
    return running;
  };
}

/** `http://host:port` of a listener. */
export function urlOf(running: RunningBroker, name: string): string {
  const { host, port } = running.address(name);
  return `http://${host}:${port}`;
}

/** The metrics of the channels. In a cluster each node has those of its own partitions: these are their sums. */
export async function metricsOf(
  running: RunningBroker & { readonly owner?: RunningBroker; readonly nodes?: readonly RunningBroker[] },
): Promise<string> {
  const { owner = running, nodes = [] } = running;
  const scrape = async (node: RunningBroker): Promise<string> =>
    (await fetch(`${urlOf(node, 'api')}/metrics`)).text();
  if (nodes.length === 0) return scrape(owner);
  const comments = new Set<string>();
  const sums = new Map<string, number>();
  for (const text of await Promise.all(nodes.map(scrape))) {
    for (const [comment] of text.matchAll(/^#.*\n/gm)) comments.add(comment);
    for (const [, sample = '', value] of text.matchAll(/^([^#\n].*) (\S+)$/gm))
      sums.set(sample, (sums.get(sample) ?? 0) + Number(value));
  }
  return [...comments, ...[...sums].map(([sample, sum]) => `${sample} ${sum}\n`)].join('');
}

function merged<T>(below: T, above: T): T {
  if (!isGroup(below) || !isGroup(above)) return above === undefined ? below : above;
  const keys = new Set([...Object.keys(below), ...Object.keys(above)]);
  return Object.fromEntries([...keys].map((key) => [key, merged(below[key], above[key])])) as T;
}

function isGroup(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
