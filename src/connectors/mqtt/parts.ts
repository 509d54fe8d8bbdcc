import { realTime } from '../../base/clock.ts';
import { BrokerError } from '../../core/errors.ts';
import type { ServerContext } from '../kit/hosting/protocol.ts';
import type { MqttConfig } from './config.ts';
import { newCounters, Traffic, type Counters } from './counters.ts';
import type { SubscriptionTree } from './publishing/subscriber.ts';
import { Queues } from './store/queues.ts';
import { Retained } from './store/retained.ts';
import { StateMap } from './store/state-map.ts';
import { Writer } from './store/writer.ts';
import { FilterTree } from './topics/filter-tree.ts';
import { RecentTopics } from './topics/recent-topics.ts';
import { createGrants } from '../../core/access/own-authority.ts';
import type { Grants } from '../../core/access/grants.ts';
import type { Broker } from '../../core/broker-api.ts';
import { withFaults } from '../kit/access/with-faults.ts';

/** Clients decide how often work fails, so each warning is logged at most this often. */
const WARNING_MS = 10_000;

/** What the services of the server are built on. No connection gets it. */
export interface Parts {
  readonly config: MqttConfig;
  readonly context: Omit<ServerContext, 'ownBroker'>;
  readonly grants: Grants;
  /** Reads the queues of sessions. The rules apply to each message's topic when it is delivered. */
  readonly reader: Pick<Broker, 'consume' | 'settle'>;
  readonly counters: Counters;
  readonly traffic: Traffic;
  readonly queues: Queues;
  readonly state: StateMap;
  readonly writer: Writer;
  readonly retained: Retained;
  readonly tree: SubscriptionTree;
  readonly recent: RecentTopics;
  /** Logs the failure of work that no client waits for, unless the broker is stopping. */
  readonly warn: (message: string, error: unknown) => void;
}

export function createParts(config: MqttConfig, context: ServerContext): Parts {
  const { ownBroker, clock, log } = context;
  const counters = newCounters();
  const queues = new Queues(ownBroker);
  const state = new StateMap(ownBroker, queues, log);
  const writer = new Writer(context, ownBroker, state, (error) => {
    counters.dropped_messages_total++;
    context.events.countRefusedCopy(error);
  });
  const warnedAt = new Map<string, number>();
  const warn = (message: string, error: unknown): void => {
    const now = realTime(clock).now();
    if (
      BrokerError.from(error).kind === 'draining' ||
      now < (warnedAt.get(message) ?? -Infinity) + WARNING_MS
    )
      return;
    warnedAt.set(message, now);
    log.warn(message, { error });
  };
  const [retained, recent] = [new Retained(config, clock, writer, context.memory), new RecentTopics(clock)];
  const quotas = context.storageQuotas;
  retained.meter = quotas && { quotas, tally: quotas.open('retained messages') };
  const reader = context.faults === undefined ? ownBroker : withFaults(ownBroker, context.faults);
  return {
    config,
    context,
    grants: createGrants(ownBroker),
    reader,
    counters,
    traffic: new Traffic(),
    queues,
    state,
    writer,
    retained,
    recent,
    tree: new FilterTree(),
    warn,
  };
}
