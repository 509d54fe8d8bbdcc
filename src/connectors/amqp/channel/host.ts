import type { Broker, BrokerView } from '../../../core/broker-api.ts';
import type { Placement } from '../../../core/ports/placement.ts';
import type { LeaseToken } from '../../../core/queue-types.ts';
import type { Clock } from '../../../base/clock.ts';
import type { IdSource } from '../../../base/ids.ts';
import type { Faults } from '../../../core/faults/faults.ts';
import type { AccessPolicy } from '../access/access-policy.ts';
import type { Identity } from '../model/clients.ts';
import type { Limits } from '../access/limits.ts';
import type { AmqpConfig } from '../config.ts';
import type { Topology } from '../topology/topology.ts';
import type { Vhost } from '../topology/vhost.ts';
import type { ReplyError } from '../wire/reply.ts';
import type { AmqpChannel } from './amqp-channel.ts';
import type { ClientWriter } from './client-writer.ts';
import type { Consumer } from './consuming/consumer.ts';
import type { DirectReplies } from '../topology/direct-replies.ts';
import type { HeldBytes, Commit } from './transaction.ts';
import type { ConsumerConnection, MessageEvents } from '../../../core/ports/observer.ts';
import type { Grants } from '../../../core/access/grants.ts';
import type { StrictMode } from '../../../core/strict/strict-mode.ts';
import type { RequeueCause } from '../mapping/requeues.ts';
import type { Clients } from '../../kit/access/clients.ts';
import type { Traffic } from '../model/message-counts.ts';
import type { Queue } from '../model/types.ts';
import type { QueueLifetimes } from '../topology/queue-lifetimes.ts';
import type { NodeReports, OpenSender, RemoteUses } from './cluster-ports.ts';
import type { FanOutContext } from '../../kit/fan-out/part-writer.ts';
import type { PublishLedger, Removal } from '../../../transport/publishes/publish-ledger.ts';
import type { Nack } from '../../../core/lease-ends.ts';
import type { Holder } from '../../../base/memory/holder.ts';

/** The capabilities that a client announced. */
export interface ClientCapabilities {
  readonly consumerCancelNotify: boolean;
  readonly connectionBlocked: boolean;
  readonly authenticationFailureClose: boolean;
}

/** A session can always settle what it holds. To send or take messages, it needs a grant from `access/grants.ts`. */
export type SessionBroker = BrokerView & Pick<Broker, 'settle'>;

/** The queues in which the messages of delayed exchanges wait if they have no queue yet. */
export interface Delays {
  /** The virtual host's queue. Undefined while it is missing; such messages are then unroutable. */
  queuesOf(vhost: Vhost): readonly [Queue] | undefined;
  /** The metadata by which a waiting message's later events are linked to its publish. */
  metadataFor(publication: number): string;
}

/** What every session uses of the connector. */
export interface SessionServices {
  readonly broker: SessionBroker;
  readonly grants: Grants;
  readonly clients: Clients;
  readonly events: MessageEvents;
  readonly placement: Placement;
  readonly clock: Clock;
  readonly ids: IdSource;
  readonly config: AmqpConfig;
  readonly topology: Topology;
  readonly replies: DirectReplies;
  readonly access: AccessPolicy;
  readonly limits: Limits;
  readonly delays: Delays;
  readonly lifetimes: QueueLifetimes;
  readonly remoteUses: RemoteUses | undefined;
  readonly reports: NodeReports | undefined;
  readonly openSender: OpenSender | undefined;
  readonly fanOuts: FanOutContext;
}

/** What a channel needs of its connection. */
export interface ChannelHost extends SessionServices {
  /** Defined only for the session of a shovel. */
  readonly isMoving?: (() => boolean) | undefined;
  /** Absent without the test API, and for clients inside the broker. */
  readonly faults?: Faults | undefined;
  /** Absent for the management API and the configuration, whose stored declarations must never be refused. */
  readonly strict?: StrictMode | undefined;
  /** Logs the setting that caused a refusal. Absent for clients inside the broker. */
  logRefusal?(setting: string, reason: string): void;
  readonly vhost: Vhost;
  readonly traffic: Traffic;
  readonly writer: ClientWriter;
  /** Bytes the socket has not taken yet. */
  readonly bufferedBytes: number;
  readonly memory: Holder;
  readonly connectionId: number;
  readonly isAmqp10: boolean;
  /** How traces name the connection. Absent for clients inside the broker. */
  readonly connection?: ConsumerConnection;
  readonly frameMax: number;
  readonly identity: Identity;
  readonly capabilities: ClientCapabilities;
  /** Flushes the frame writer at the end of this tick. */
  flushSoon(): void;
  /** Settles a delivery. All settlements of one tick are passed to the broker together. */
  settle(token: SettledToken, how: Settling): void;
  /** Acknowledges or rejects a delivery, if and when the ledger allows it. The client may have published its copy without waiting. */
  remove(token: DeliveredToken, how: Removal, ledger: PublishLedger): void;
  /** Set where a client publishes and acknowledges on different channels of the model. Otherwise each channel has its own ledger. */
  readonly connectionLedger: PublishLedger | undefined;
  /** Whether commands that the client has sent may be waiting behind one that is slow. Absent for clients inside the broker. */
  readonly hasWaitingCommands?: boolean;
  /** A stop has begun, so consumers get no more messages. */
  readonly hasEndedDeliveries?: boolean;
  /** Refills the consumer's credit together with the pending settlements, so that it competes for the messages that it has requeued. */
  requeuedBy(consumer: Consumer): void;
  /** Passes the pending settlements to the broker now. */
  flushSettlements(): void;
  /** Resolves when the flushed settlements that could be overtaken have taken effect, as far as `where` selects them. */
  settlementsDone(where: (token: SettledToken) => boolean): Promise<unknown> | undefined;
  /** The body bytes in this connection's open transactions. */
  readonly heldBytes: HeldBytes;
  /**
   * Stores messages and acknowledges deliveries atomically. Returns false if nothing was stored.
   */
  commit(commit: Commit): Promise<boolean>;
  /**
   * Schedules a refill of the consumer's credit for the end of this tick, or for when the socket
   * has room.
   */
  creditDue(consumer: Consumer): void;
  /** Closes a channel because of an error that no command of the client caused. */
  closeChannel(channel: AmqpChannel, error: ReplyError): void;
}

/** What becomes of a delivery that a client has had. */
export type SettleHow = 'ack' | 'reject' | RequeueCause;

/** A settlement as the broker gets it. `requeueOf` makes the nack for a delivery that a client has had. */
export type Settling = 'ack' | 'reject' | Nack;

export interface SettledToken extends LeaseToken {
  /** The channel that has passed the delivery to its client, if one has. */
  readonly owner?: Pick<AmqpChannel, 'onDeliveriesLost'>;
}

export interface DeliveredToken extends SettledToken {
  /** The `count` of its channel's ledger at the time of the delivery. */
  readonly publishesBefore: number;
}
