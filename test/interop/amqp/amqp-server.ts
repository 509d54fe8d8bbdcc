import { inspect } from 'node:util';
import * as v from 'valibot';
import { SystemClock } from '../../../src/base/clock.js';
import type { Clock } from '../../../src/base/clock.js';
import { silentLog } from '../../../src/base/log.js';
import type { Log } from '../../../src/base/log.js';
import type { AmqpConfig } from '../../../src/connectors/amqp/config.js';
import { amqpConfigSchema } from '../../../src/connectors/amqp/config.js';
import type { Connector } from '../../../src/connectors/kit/connector.js';
import type { Identity } from '../../../src/connectors/kit/access/identity.js';
import type { TlsSource } from '../../../src/transport/net/tls-gate.js';
import type { OpenBroker } from '../../../src/core/broker.js';
import { openBroker } from '../../../src/core/broker.js';
import type { CoreLimits } from '../../../src/core/core-context.js';
import { UNCONTESTED, type Leadership } from '../../../src/core/ports/leadership.js';
import { MemoryJournal } from '../../../src/journal/memory/index.js';
import type { MemoryFaults } from '../../../src/journal/memory/index.js';
import { startConnector, withConnectors } from '../../support/broker/access.js';

export interface AmqpServerOptions {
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

/** A broker on a journal in memory, with the AMQP connector on a free port of 127.0.0.1. */
export interface AmqpServer {
  readonly broker: OpenBroker;
  readonly connector: Connector;
  readonly journal: MemoryJournal;
  readonly faults: MemoryFaults;
  readonly port: number;
  /** All ports, by the names of their addresses. */
  readonly ports: ReadonlyMap<string, number>;
  readonly url: string;
  /** Errors and warnings that were logged, except those about strict mode. */
  readonly logged: string[];
  stop(): Promise<void>;
}

export async function startAmqpServer(options: AmqpServerOptions = {}): Promise<AmqpServer> {
  const clock = options.clock ?? new SystemClock();
  const journal = options.journal ?? new MemoryJournal();
  const logged: string[] = [];
  const note = (message: string, fields?: Readonly<Record<string, unknown>>): void => {
    if (fields?.['strictPoint'] === undefined) logged.push(`${message} ${inspect(fields)}`);
  };
  const log: Log = { ...silentLog, warn: note, error: note, child: () => log };
  const broker = await openBroker({
    journal,
    clock,
    log,
    limits: options.limits ?? {},
    leadership: options.leadership ?? UNCONTESTED,
  });
  const config = v.parse(amqpConfigSchema, { enable: true, port: 0, ...options.config });
  const { connector, addresses } = await startConnector('amqp', withConnectors({ amqp: config }), {
    broker,
    ...(options.identity && { identity: options.identity }),
    tls: options.tls,
    clock,
    log,
    version: '0.1.0',
  });
  const ports = new Map(addresses.map((address) => [address.name, address.port]));
  const port = ports.get('amqp') ?? 0;
  return {
    broker,
    connector,
    journal,
    faults: journal.faults,
    port,
    ports,
    url: `amqp://guest:guest@127.0.0.1:${String(port)}`,
    logged,
    stop: async () => {
      await connector.drain(1000);
      await connector.stop();
      await broker.close();
    },
  };
}
