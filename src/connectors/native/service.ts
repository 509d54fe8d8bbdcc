import type { Client } from '../../core/access/gatekeeper.js';
import type { PrefixFinder } from '../kit/channel-prefixes.js';
import type { Clients } from '../kit/access/clients.js';
import type { Broker } from '../../core/broker-api.js';
import type { Placement } from '../../core/ports/placement.js';
import type { Faults } from '../../core/faults/faults.js';
import type { ServerStreamCall } from '../kit/grpc/service-calls.js';
import type { Identity } from '../kit/access/identity.js';
import type { Clock } from '../../base/clock.js';
import type { IdSource } from '../../base/ids.js';
import type { Log } from '../../base/log.js';
import type { ChannelLists } from './channels/channel-lists.js';
import type { Sessions } from './sessions.js';
import type { EventReceive, Subscribe } from './wire/messages.js';

/** Figures of the native API since the start of the process. */
export interface NativeCounters {
  messages_sent: number;
  messages_delivered: number;
  messages_settled: number;
  events_stored: number;
  events_delivered: number;
  live_events_published: number;
  live_events_delivered: number;
  requests_sent: number;
  requests_timed_out: number;
  requests_delivered: number;
  responses_sent: number;
  requests_refused: number;
}

export function newCounters(): NativeCounters {
  return {
    messages_sent: 0,
    messages_delivered: 0,
    messages_settled: 0,
    events_stored: 0,
    events_delivered: 0,
    live_events_published: 0,
    live_events_delivered: 0,
    requests_sent: 0,
    requests_timed_out: 0,
    requests_delivered: 0,
    responses_sent: 0,
    requests_refused: 0,
  };
}

/** What every operation of the native API works with. */
export interface NativeService {
  /** Whom this serves. */
  readonly client: Client;
  /** The client's. */
  readonly broker: Broker;
  /** The connector's own: what a client held is given back whatever it may do by then. */
  readonly ownBroker: Broker;
  /** Absent: the test API is off. */
  readonly faults?: Faults | undefined;
  /** Absent: this node has all channels. */
  readonly placement?: Placement | undefined;
  readonly clients: Clients;
  readonly identity: Identity;
  /** Whether a client certificate says who a client is. */
  readonly certificates: boolean;
  readonly clock: Clock;
  readonly ids: IdSource;
  readonly log: Log;
  readonly sessions: Sessions;
  readonly counters: NativeCounters;
  /** Tells which channels belong to other connectors. */
  readonly prefixOf: PrefixFinder;
  /** Live messages that wait for one subscriber without condition. */
  readonly subscriberBuffer: number;
  /** Name of this machine, and what Ping says of the product. */
  readonly hostName: string;
  readonly version: string;
  /** Unix ms. */
  readonly startedAt: number;
}

/** Serves a validated subscription to an Events Store channel. */
export type SubscribeToStore = (
  service: NativeService,
  call: ServerStreamCall<Subscribe, EventReceive>,
) => void;

/** The context that the dispatcher passes to operations. There is one for each client. */
export interface ClientService extends NativeService {
  readonly subscribeToStore: SubscribeToStore;
  readonly channelLists: ChannelLists;
}
