import type { MessageEvents } from '../../core/ports/observer.ts';
import type { PrefixFinder, QueueNameCheck } from '../kit/channel-prefixes.ts';
import type { Clients, ProtocolClient } from '../kit/access/clients.ts';
import type { Broker } from '../../core/broker-api.ts';
import type { Placement } from '../../core/ports/placement.ts';
import type { Faults } from '../../core/faults/faults.ts';
import type { ServerStreamCall } from '../../transport/grpc/service-calls.ts';
import type { Identity } from '../kit/access/identity.ts';
import type { Clock } from '../../base/clock.ts';
import type { IdSource } from '../../base/ids.ts';
import type { MemoryAccount } from '../../base/memory/account.ts';
import type { Log } from '../../base/log.ts';
import type { ChannelLists } from './channels/channel-lists.ts';
import type { Sessions } from './sessions.ts';
import type { EventReceive, Subscribe } from './wire/messages.ts';

/** The native API's totals since the process started. */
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
  /** The client that is served. */
  readonly client: ProtocolClient;
  /** The broker with the client's access rules applied. */
  readonly broker: Broker;
  /**
   * The unchecked broker. A client's messages must be requeued even if it has lost its access by
   * then.
   */
  readonly ownBroker: Broker;
  /** Absent when the test API is off. */
  readonly faults?: Faults | undefined;
  /** Absent when all channels are on this node. */
  readonly placement: Placement;
  readonly clients: Clients;
  readonly events: MessageEvents;
  readonly identity: Identity;
  /** Whether client certificates identify clients. */
  readonly certificates: boolean;
  readonly memory: MemoryAccount;
  readonly clock: Clock;
  readonly ids: IdSource;
  readonly log: Log;
  readonly sessions: Sessions;
  readonly counters: NativeCounters;
  /** Tells which channels belong to other connectors. */
  readonly prefixOf: PrefixFinder;
  readonly requireQueueName: QueueNameCheck;
  /** The number of live messages that are always buffered for a subscriber. */
  readonly subscriberBuffer: number;
  /** The host name and the version that Ping reports. */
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
