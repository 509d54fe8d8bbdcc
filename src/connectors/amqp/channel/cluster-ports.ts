// What sessions need of the other nodes. `cluster/` implements it, and a single node has none of it.
import type { Clock } from '../../../base/clock.ts';
import type { Holder } from '../../../base/memory/holder.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import type { SendOutcome } from '../../../core/queue-types.ts';
import type { NewMessages } from '../../../core/send-types.ts';
import type { PublishGrant } from '../../../core/access/grants.ts';
import type { BrokerView } from '../../../core/broker-api.ts';
import type { MessageEvents } from '../../../core/ports/observer.ts';
import type { ResourceAlarm } from '../../../core/queue-types.ts';
import type { Binding, Queue } from '../model/types.ts';
import type { Vhost } from '../topology/vhost.ts';

export interface RemoteUses {
  noteConsumer(vhost: Vhost, queue: Queue): void;
  /** Fetches the counts with which `queue.declare` is answered. */
  beforeDeclare(vhost: Vhost, queue: Queue): Promise<void>;
  /**
   * Call it before confirming the declaration of an existing queue or exchange. Afterwards that is either gone, or will not be auto-deleted
   * because of a client that had already left. Undefined if there is nothing to wait for.
   */
  redeclare(vhost: Vhost, resource: Binding['destination']): Promise<void> | undefined;
}

export interface NodeReports {
  /** Call it when a connection or a channel opens or closes. */
  sendSoon(): void;
  /** Call it before checking a limit, because what a client has just opened or closed on another node may not be reported yet. */
  refresh(): Promise<unknown>;
  /** The alarms of all partitions, each kind once. */
  alarms(): readonly ResourceAlarm[];
}

/** The connection whose publishes are being stored. */
export interface SendingClient {
  readonly broker: BrokerView;
  readonly clock: Clock;
  readonly events: MessageEvents;
  /** Charged for the publishes that wait while it is blocked. */
  readonly memory?: Holder;
  /** A stop is closing its connection. What it has sent passes a resource alarm, because it may have acknowledged the originals. */
  readonly isLeaving?: boolean;
  /** Gets the reason when the broker stops accepting publishes, and undefined when it accepts them again. */
  onBlocked?(reason: string | undefined): void;
  /** Called when the bytes of its pending publishes have gone down. */
  updateReading?(): void;
}

/** Stores one connection's publishes in several partitions, and keeps their order in each. */
export interface PartitionedSender {
  send(messages: readonly OutgoingMessage[], options: NewMessages): Promise<readonly SendOutcome[]>;
  /** The memory of the publishes that wait, which pile up while a partition has no leader. */
  readonly pendingBytes: number;
  /** Whether a partition has no room. */
  readonly isBlocked: boolean;
  /** Call it when the client has left. What it has published still waits for a failover, but not for room. */
  stop(): void;
}

export type OpenSender = (client: SendingClient, grant: PublishGrant) => PartitionedSender;
