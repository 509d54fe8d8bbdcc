import * as v from 'valibot';
import type { ClusterRoot } from '../../../src/app/cluster/root.ts';
import { SystemClock, type Clock, type ManualClock } from '../../../src/base/clock.ts';
import { silentLog } from '../../../src/base/log.ts';
import {
  cloudEventsConfigSchema,
  type CloudEventsConfig,
} from '../../../src/connectors/native/cloud-events/config.ts';
import type { Connector } from '../../../src/connectors/kit/connector.ts';
import type { Identity } from '../../../src/connectors/kit/access/identity.ts';
import { nativeConfigSchema } from '../../../src/connectors/native/config.ts';
import { openBroker, type OpenBroker } from '../../../src/core/broker.ts';
import type { Broker } from '../../../src/core/broker-api.ts';
import { MemoryJournal, type MemoryJournalOptions } from '../../../src/journal/memory/index.ts';
import { startConnector, withConnectors } from '../../support/broker/access.ts';
import { clusterUrl, type ForwardedBroker } from '../../support/cluster/test-cluster.ts';
import { NativeClient } from '../../support/protocol-helpers/native-client.ts';
import { startServer } from '../../support/broker/server.ts';
import { restConfigSchema, type RestConfig } from '../../../src/connectors/native/rest/config.ts';

/** The native API, and clients of it. */
export interface NativeServer {
  readonly broker: Broker;
  readonly connector: Connector;
  /** Absent in a cluster. */
  readonly journal?: MemoryJournal;
  readonly port: number;
  readonly address: string;
  /** `http://host:port` of the REST API. */
  readonly restUrl: string;
  /** A client that is closed with the server. */
  client(clientId?: string): NativeClient;
  stop(): Promise<void>;
}

/** Only the native API, on an in-memory broker. */
export interface MemoryServer extends NativeServer {
  readonly broker: OpenBroker;
  readonly journal: MemoryJournal;
}

export interface NativeServerOptions extends MemoryJournalOptions {
  readonly rest?: Partial<RestConfig>;
  readonly cloudEvents?: Partial<CloudEventsConfig>;
  readonly identity?: Identity;
  readonly clock?: Clock;
}

/** Starts a cluster if the tests run against one, unless the options need an in-memory server. */
export function startNativeServer(options: NativeServerOptions = {}): Promise<NativeServer> {
  const fits = Object.keys(options).every((name) => name === 'clock' || name === 'rest');
  return clusterUrl !== undefined && fits ? startInCluster(options) : startMemoryServer(options);
}

export async function startMemoryServer(options: NativeServerOptions = {}): Promise<MemoryServer> {
  const { clock = new SystemClock(), rest = {}, cloudEvents = {}, identity, ...journalOptions } = options;
  const journal = new MemoryJournal(journalOptions);
  const broker = await openBroker({ journal, clock, log: silentLog });
  const config = {
    ...withConnectors({ ce: v.parse(cloudEventsConfigSchema, cloudEvents) }),
    grpc: v.parse(nativeConfigSchema, { enable: true, port: 0 }),
    rest: v.parse(restConfigSchema, { enable: true, port: 0, ...rest }),
  };
  const { connector, addresses } = await startConnector('native', config, {
    broker,
    ...(identity && { identity }),
    clock,
    log: silentLog,
    version: '0.0.0',
  });
  const [bound, boundRest] = addresses;
  const stop = async (): Promise<void> => {
    await connector.drain(0);
    await connector.stop();
    await broker.close();
  };
  return { broker, connector, journal, ...reachedAt(bound?.port ?? 0, boundRest?.port ?? 0, stop) };
}

/** Starts a cluster, and connects to the node that leads no partition. */
async function startInCluster({ clock, rest }: NativeServerOptions): Promise<NativeServer> {
  // Many tests have a server each: with one replica it starts sooner.
  const config = { rest: { ...rest }, nats: { replicas: 1 } as const };
  const running = (await startServer({
    connectors: ['native'],
    config,
    ...(clock && { clock }),
  })) as ForwardedBroker;
  const [connector] = (running.nodes[0] as ClusterRoot).connectors as [Connector];
  const { port } = running.address('native-grpc');
  const stop = async (): Promise<void> => {
    await connector.drain(0);
    await running.stop(0);
  };
  return {
    broker: running.broker,
    connector,
    ...reachedAt(port, running.address('native-rest').port, stop),
  };
}

function reachedAt(
  port: number,
  restPort: number,
  stop: () => Promise<void>,
): Omit<NativeServer, 'broker' | 'connector' | 'journal'> {
  const address = `127.0.0.1:${String(port)}`;
  const clients: NativeClient[] = [];
  return {
    port,
    address,
    restUrl: `http://127.0.0.1:${String(restPort)}`,
    client: (clientId) => {
      const client = new NativeClient(address, clientId);
      clients.push(client);
      return client;
    },
    stop: async () => {
      for (const client of clients) client.close();
      await stop();
    },
  };
}

/** Polls until `isTrue` holds, for work that the server does in the background. */
export async function until(isTrue: () => boolean): Promise<void> {
  while (!isTrue()) await new Promise((resolve) => setTimeout(resolve, 1));
}

/** Moves time in steps that are short against every deadline of the broker, letting its calls run in between. */
export async function pass(clock: ManualClock, ms: number): Promise<void> {
  for (let left = ms; left > 0; left -= 50) {
    clock.advance(Math.min(50, left));
    await new Promise((resolve) => setImmediate(resolve));
  }
}
