/**
 * The contract between the AMQP 1.0 transport and a dialect, which gives addresses and messages their meaning.
 * `serveConnection` in connection.ts joins the two.
 *
 * Every method of a connection, link or delivery may be called at any time. Once its subject has ended, it writes nothing.
 * If a callback throws or rejects with an `AmqpError`, the client gets that error. Any other error is logged and reported as internal.
 * An error ends the link whose callback it came from, or else the connection.
 */
import type { DeliveryState, Outcome } from './delivery-state.ts';
import type { Limits } from './limits.ts';
import type { ErrorInfo } from './types/errors.ts';
import type { Fields, FieldsInput } from './types/value.ts';
import type { TransactionParts } from './transaction-parts.ts';
import type { PublishLedger, RecordedPublish } from '../publishes/publish-ledger.ts';

/** One connection's dialect. */
export interface Dialect {
  readonly sasl: Sasl;
  /** Answers the client's `open`, or throws to refuse it. No further frame is read until it has answered. */
  open(request: OpenRequest): OpenAnswer | Promise<OpenAnswer>;
  /** A client attaches a link. Call its `accept` or `detach`, now or later, or throw to refuse it. */
  attach(link: Link): void | Promise<void>;
  /** Called once, after all links have ended. `error` is the one that either side closed with. */
  closed(error: ErrorInfo | undefined): void;
}

export interface Sasl {
  /** In the order of preference. */
  readonly mechanisms: readonly string[];
  /** If false, a client may also skip SASL. */
  readonly isRequired: boolean;
  /** Whether some credentials are refused. Absent: every client is let in. */
  readonly checksCredentials?: boolean;
  /** Whether the client may go on. The mechanism is one of `mechanisms`. See `readPlain` in sasl.ts. */
  authenticate(mechanism: string, response: Buffer): boolean | Promise<boolean>;
}

export interface OpenRequest {
  readonly containerId: string;
  readonly hostname: string | undefined;
  readonly channelMax: number;
  readonly offeredCapabilities: readonly string[];
  readonly desiredCapabilities: readonly string[];
  readonly properties: Fields;
}

export interface OpenAnswer {
  readonly containerId: string;
  readonly offeredCapabilities?: readonly string[];
  readonly properties?: FieldsInput;
}

export interface Connection {
  /** True once either side has closed it. */
  readonly isClosed: boolean;
  /** Every message that the client has begun to send, on any link. */
  readonly publishes: PublishLedger;
  /** Changes limits, for example after a login. */
  setLimits(limits: Partial<Limits>): void;
  /** Ends all links, tells the client, and ends the stream. */
  close(error?: ErrorInfo): void;
  /** For a graceful stop: grants no more credit, waits until the dialect has settled what has arrived, and closes with `error`. Default: `connection:forced`. */
  drain(error?: ErrorInfo): void;
  /** Ends all links and destroys the stream at once. */
  destroy(): void;
}

/** An AMQP session. Links of the same session have the same object, which can be the key of a `WeakMap`. */
export interface LinkSession {
  readonly isEnded: boolean;
  /** The same for all sessions of a connection. */
  readonly transactionParts: TransactionParts;
  /** Whether the client has given several received deliveries their outcome in one frame. */
  readonly hasSettledRange: boolean;
  /** Ends it with all its links. */
  end(error: ErrorInfo): void;
}

/** A source or target (sections 3.5.3 and 3.5.4). The last four fields exist only in a source. */
export interface Terminus {
  readonly address?: string | undefined;
  readonly durable?: number | undefined;
  readonly expiryPolicy?: string | undefined;
  readonly timeoutSeconds?: number | undefined;
  readonly dynamic?: boolean | undefined;
  readonly dynamicNodeProperties?: Fields | undefined;
  readonly capabilities?: readonly string[] | undefined;
  readonly distributionMode?: string | undefined;
  readonly filter?: Fields | undefined;
  readonly defaultOutcome?: Outcome | undefined;
  readonly outcomes?: readonly string[] | undefined;
}

export type SenderSettleMode = 'unsettled' | 'settled' | 'mixed';
export type ReceiverSettleMode = 'first' | 'second';

/** What the client's `attach` says. */
export interface AttachRequest {
  readonly name: string;
  readonly source: Terminus | undefined;
  /** Undefined also when the target is a coordinator. */
  readonly target: Terminus | undefined;
  /** Present when the target is a transaction coordinator. See transactions.ts. */
  readonly coordinator: { readonly capabilities: readonly string[] } | undefined;
  readonly senderSettleMode: SenderSettleMode;
  readonly receiverSettleMode: ReceiverSettleMode;
  /** The largest message that the client takes. Undefined: any. The transport does not check outgoing messages against it. */
  readonly messageBytesMax: number | undefined;
  readonly desiredCapabilities: readonly string[];
  readonly properties: Fields;
}

/** The termini and settle modes default to the client's. The default source has no filter, because naming one promises to apply it. */
export interface AttachAnswer {
  readonly source?: Terminus | undefined;
  readonly target?: Terminus | undefined;
  readonly coordinator?: { readonly capabilities: readonly string[] } | undefined;
  readonly senderSettleMode?: SenderSettleMode | undefined;
  readonly receiverSettleMode?: ReceiverSettleMode | undefined;
  /** The `max-message-size` that the client is told. An incoming link enforces it, and defaults to the connection's limit. */
  readonly messageBytesMax?: number | undefined;
  readonly offeredCapabilities?: readonly string[] | undefined;
  readonly properties?: FieldsInput | undefined;
}

export interface LinkEnd {
  /** `client` and `server` mean a detach of this link alone. */
  readonly cause: 'client' | 'server' | 'session' | 'connection';
  /** Whether the link was closed for good, rather than suspended or cut off. */
  readonly isClosed: boolean;
  readonly error: ErrorInfo | undefined;
}

interface LinkBase {
  readonly request: AttachRequest;
  readonly session: LinkSession;
  /** True once it has ended for any reason, even before it was accepted. */
  readonly isEnded: boolean;
  /** Adds a listener that is called once when the link ends, whichever side ends it. If it has ended, the listener is called at once. */
  onEnd(listener: (end: LinkEnd) => void): void;
  /** Closes the link. Before `accept`, this refuses it: the client gets an attach without termini, and then the detach. */
  detach(error?: ErrorInfo): void;
}

export type Link = IncomingLink | OutgoingLink;

/** A link on which the client sends. */
export interface IncomingLink extends LinkBase {
  readonly direction: 'incoming';
  /** Answers the attach and grants credit. False if the link has ended meanwhile. */
  accept(answer: AttachAnswer, handler: IncomingHandler): boolean;
  /** Sets how many messages may be on their way or unsettled. Credit is renewed as they are settled, and 0 stops renewing it. */
  setWindow(messages: number): void;
}

export interface IncomingHandler {
  /** The first value for `setWindow`. Default: 1,000. */
  readonly window?: number;
  /** A complete message has arrived. */
  message(delivery: IncomingDelivery): void | Promise<void>;
  /** If present, a message above the size limit is discarded and rejected with this error. Otherwise it ends the link, as the standard says. */
  tooLarge?(sizeBytes: number, bytesMax: number, beginning: Buffer): ErrorInfo;
}

export interface IncomingDelivery {
  /** The encoded message. It may be a view of a larger read, so copy what is kept for long. */
  readonly payload: Buffer;
  /** The message format, which is 0 for a standard message. */
  readonly format: number;
  /** The client sent it settled, and hears no answer. */
  readonly isSettled: boolean;
  /** The state that came with the transfer, which names its transaction if it has one. */
  readonly state: DeliveryState | undefined;
  /** Its entry in the connection's `publishes`. `settle` gives it an outcome, unless the dialect has given it a more exact one. */
  readonly recorded: RecordedPublish;
  /** Must be called for every delivery, settled ones too, because it renews credit and frees the bytes. Later calls do nothing. */
  settle(state: DeliveryState): void;
}

/** A link on which the client receives. */
export interface OutgoingLink extends LinkBase {
  readonly direction: 'outgoing';
  /** Answers the attach. Undefined if the link has ended meanwhile. `Context` is what the dialect keeps with each delivery. */
  accept<Context>(answer: AttachAnswer, handler: OutgoingHandler<Context>): Sender<Context> | undefined;
}

export interface OutgoingHandler<Context> {
  /** Without it, a settlement in a transaction ends the link and makes the commit fail. */
  readonly takesTransactions?: boolean;
  /** The sender's `credit`, `isBlocked` or `isDraining` may have changed. It is never called from inside `accept` or `send`. */
  flow(): void | Promise<void>;
  /**
   * The client has settled a delivery or given it a state. Unless `delivery.isSettled`, answer with `delivery.settle`.
   * A client that settles without a state gives the source's default outcome, or undefined if there is none.
   */
  disposition(delivery: OutgoingDelivery<Context>, state: DeliveryState | undefined): void | Promise<void>;
  /** The link has ended, and these deliveries were unsettled or not yet written. It is called before the listeners of `onEnd`. */
  abandoned?(deliveries: readonly OutgoingDelivery<Context>[]): void;
}

export interface Sender<Context> {
  /** How many more messages the client has asked for. It is 0 once the link has ended. */
  readonly credit: number;
  /** The socket or the session's window is full. Fetch no more messages until `flow` is called. */
  readonly isBlocked: boolean;
  /** The client wants what is available now, and then `finishDrain`. A drain also ends by itself when the credit is used up. */
  readonly isDraining: boolean;
  /** The bytes of the messages that `send` has taken but not written. */
  readonly waitingBytes: number;
  /**
   * Sends an encoded message, whose buffers must not change afterwards. Without credit, or while blocked, it waits in order.
   * Undefined if the link has ended.
   */
  send(
    payload: Buffer | readonly Buffer[],
    options: SendOptions<Context>,
  ): OutgoingDelivery<Context> | undefined;
  /** Gives up the remaining credit, after the messages that wait. It does nothing unless `isDraining`. */
  finishDrain(): void;
}

export interface SendOptions<Context> {
  readonly context: Context;
  /** At most 32 bytes. Default: a counter. */
  readonly tag?: Buffer | undefined;
  /** Default: whether the link's sender settle mode is `settled`. */
  readonly isSettled?: boolean | undefined;
  readonly format?: number | undefined;
}

export interface OutgoingDelivery<Context> {
  readonly context: Context;
  /** False while it waits, so that the client cannot have seen all of it. */
  readonly isSent: boolean;
  /** By either side. */
  readonly isSettled: boolean;
  /** Settles it and tells the client. If it is settled already, this does nothing. If it still waits, it is never sent. */
  settle(state?: DeliveryState): void;
  /** Tells the client its state and leaves it unsettled, as a transaction needs until it ends. It does nothing unless it is sent and unsettled. */
  update(state: DeliveryState): void;
}
