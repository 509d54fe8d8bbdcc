import type { Drop } from '../../../core/drop-reasons.ts';
import type { ConsumerConnection } from '../../../core/ports/observer.ts';
import type { ProtocolClient } from '../../kit/access/clients.ts';
import type { DirectCopy } from '../publishing/copies.ts';
import type { OutgoingPublish } from '../wire/encode.ts';
import type { Acknowledgement } from '../wire/packets.ts';
import type { PublishLedger } from '../../../transport/publishes/publish-ledger.ts';

/** What a session needs of the connection that its client has. */
export interface Link {
  readonly clientId: string;
  readonly client: ProtocolClient;
  /** The unacknowledged QoS 1 and 2 messages that the client takes. */
  readonly receiveMaximum: number;
  /** More bytes wait for the client than `maxBufferedBytes`. */
  readonly isCongested: boolean;
  /** Resolves when it is no longer congested, or has closed. */
  whenWritable(): Promise<void>;
  /** So little waits for the client that a retained message leaves room for live ones. */
  readonly hasReplayRoom: boolean;
  /** Resolves when it has that room, or has closed. Only one caller may wait at a time. */
  whenReplayRoom(): Promise<void>;
  /** Whether the access rules let the client read this topic. */
  mayRead(topic: string): boolean;
  /** Returns why the message is dropped, or undefined if it was sent. */
  sendDirect(copy: DirectCopy, retain: boolean, subscriptionIds: readonly number[]): Drop | undefined;
  /** Like `sendDirect`, but also while the connection is congested. */
  send(publish: OutgoingPublish): Drop | undefined;
  acknowledge(type: Acknowledgement['type'], packetId: number, reason?: number): void;
  /** The client's publishes on this connection. */
  readonly publishes: PublishLedger;
  describeConnection(): ConsumerConnection | undefined;
  /** Tells the client the reason if its version can, and closes the connection. The session is detached before it returns. */
  fail(error: unknown): void;
}
