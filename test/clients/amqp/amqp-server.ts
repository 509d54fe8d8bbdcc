import { inspect } from 'node:util';
import * as v from 'valibot';
import { TestRunner } from 'vitest';
import { SystemClock } from '../../../src/base/clock.ts';
import type { Clock } from '../../../src/base/clock.ts';
import type { Log } from '../../../src/base/log.ts';
import type { AmqpConfig } from '../../../src/connectors/amqp/config.ts';
import { amqpConfigSchema } from '../../../src/connectors/amqp/config.ts';
import type { Connector, Address } from '../../../src/connectors/kit/connector.ts';
import type { Identity } from '../../../src/connectors/kit/access/identity.ts';
import type { OwnBroker } from '../../../src/core/own-broker.ts';
import type { TlsSource } from '../../../src/transport/net/tls-gate.ts';
import type { OpenBroker } from '../../../src/core/broker.ts';
import { openBroker } from '../../../src/core/broker.ts';
import type { CoreLimits } from '../../../src/core/core-context.ts';
import { UNCONTESTED, type Leadership } from '../../../src/core/ports/leadership.ts';
import { MemoryJournal } from '../../../src/journal/memory/index.ts';
import type { MemoryFaults } from '../../../src/journal/memory/index.ts';
import { startConnector, withConnectors } from '../../support/broker/access.ts';
import { startServer } from '../../support/broker/server.ts';
import { clusterUrl } from '../../support/cluster/test-cluster.ts';
import { watchedLog } from '../../support/harness/internal-errors.ts';

declare module 'vitest' {
  interface TaskMeta {
    alone?: boolean;
  }
}

/** The options of a test that uses `core`, `connector`, `journal` or `faults`. Its servers are `alone`, also those from `beforeEach`. */
export const ONE_NODE = { meta: { alone: true } };

export interface AmqpServerOptions {
  /** Stays one node in `npm run test:cluster`. So does a server with a `journal`, `leadership`, `identity`, `tls` or `limits`. */
  readonly alone?: boolean;
  readonly config?: Partial<AmqpConfig>;
  readonly limits?: Partial<CoreLimits>;
  readonly journal?: MemoryJournal;
  readonly clock?: Clock;
  /** By default, this broker is always the leader. */
  readonly leadership?: Leadership;
  /** Verifies tokens. Without it, none is required. */
  readonly identity?: Identity;
  readonly tls?: TlsSource;
}

/** AMQP on a free port of 127.0.0.1: one broker on a journal in memory, or three nodes in `npm run test:cluster`. */
export interface AmqpServer {
  readonly broker: OwnBroker;
  readonly core: OpenBroker;
  readonly connector: Connector;
  readonly journal: MemoryJournal;
  readonly faults: MemoryFaults;
  readonly port: number;
  /** All ports, by the names of their addresses. */
  readonly ports: ReadonlyMap<string, number>;
  readonly url: string;
  /** Errors and warnings that were logged, except those about strict mode and a cluster's set-up. */
  readonly logged: string[];
  stop(): Promise<void>;
}

export async function startAmqpServer(options: AmqpServerOptions = {}): Promise<AmqpServer> {
  const logged: string[] = [];
  const note = (message: string, fields?: Readonly<Record<string, unknown>>): void => {
    if (fields?.['strictPoint'] === undefined) logged.push(`${message} ${inspect(fields)}`);
  };
  // A cluster rightly warns that the tests' NATS servers are unfit for production.
  const errors = watchedLog({ error: note });
  const log: Log = {
    ...errors,
    warn: note,
    child: (fields) => (fields['component'] === 'cluster' ? errors : log),
  };
  const {
    alone = TestRunner.getCurrentTest()?.meta.alone,
    journal,
    leadership,
    identity,
    tls,
    limits,
  } = options;
  const isAlone = alone === true || (journal ?? leadership ?? identity ?? tls ?? limits) !== undefined;
  return (clusterUrl === undefined || isAlone ? startAlone : startCluster)(options, log, logged);
}

function portsOf(addresses: readonly Address[]): Pick<AmqpServer, 'port' | 'ports' | 'url'> {
  const ports = new Map(addresses.map(({ name, port }) => [name, port]));
  const port = ports.get('amqp') ?? 0;
  return { port, ports, url: `amqp://guest:guest@127.0.0.1:${port}` };
}

async function startCluster(
  { config = {}, clock = new SystemClock() }: AmqpServerOptions,
  log: Log,
  logged: string[],
): Promise<AmqpServer> {
  const nodes = await startServer({
    connectors: ['amqp'],
    config: { connectors: { amqp: config } },
    clock,
    log,
  });
  const missing = (): never => {
    throw new Error('A cluster does not have this part. Give the test the options ONE_NODE');
  };
  return {
    ...portsOf(nodes.addresses),
    broker: nodes.broker,
    get core() {
      return missing();
    },
    get connector() {
      return missing();
    },
    get journal() {
      return missing();
    },
    get faults() {
      return missing();
    },
    logged,
    stop: () => nodes.stop(),
  };
}

async function startAlone(options: AmqpServerOptions, log: Log, logged: string[]): Promise<AmqpServer> {
  const { clock = new SystemClock(), journal = new MemoryJournal() } = options;
  const broker = await openBroker({
    journal,
    clock,
    log,
    limits: options.limits ?? {},
    leadership: options.leadership ?? UNCONTESTED,
  });
  const config = v.parse(amqpConfigSchema, {
    enable: true,
    port: 0,
    shovelAllow: 'loopback',
    ...options.config,
  });
  const { connector, addresses } = await startConnector('amqp', withConnectors({ amqp: config }), {
    broker,
    ...(options.identity && { identity: options.identity }),
    tls: options.tls,
    clock,
    log,
    version: '0.1.0',
  });
  return {
    ...portsOf(addresses),
    broker,
    core: broker,
    connector,
    journal,
    faults: journal.faults,

    logged,
    stop: async () => {
      await connector.drain(1000);
      await connector.stop();
      await broker.close();
    },
  };
}
