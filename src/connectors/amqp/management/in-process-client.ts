import { Holder } from '../../../base/memory/holder.ts';
import type { LeaseToken } from '../../../core/queue-types.ts';
import type { Identity } from '../model/clients.ts';
import { AmqpChannel } from '../channel/amqp-channel.ts';
import { Confirms } from '../channel/confirms.ts';
import { operationOf, runSettled } from '../channel/dispatch.ts';
import type { ChannelHost, ClientCapabilities, SessionServices, Settling } from '../channel/host.ts';
import { HeldBytes } from '../channel/transaction.ts';
import { isTransient, replyErrorOf } from '../errors.ts';
import { Publisher, type PublisherHost } from '../publishing/publisher.ts';
import { encodeRoute } from '../mapping/message-origin.ts';
import type { Vhost } from '../topology/vhost.ts';
import { FrameWriter, type Content } from '../wire/frame-writer.ts';
import type { Method, MethodArgs, MethodName } from '../wire/methods.ts';
import { type Properties, encodeProperties } from '../wire/properties.ts';
import type { ReplyError } from '../wire/reply.ts';
import type { Queue } from '../model/types.ts';
import { SessionBase } from '../connection/session-base.ts';
import type { Log } from '../../../base/log.ts';
import type { Removal } from '../../../transport/publishes/publish-ledger.ts';
import { unansweredRefusalOf } from '../errors.ts';

const NO_CAPABILITIES: ClientCapabilities = {
  consumerCancelNotify: false,
  connectionBlocked: false,
  authenticationFailureClose: false,
};

const FRAME_MAX = 131_072;

export interface PublishOutcome {
  /** Whether the message reached a queue. */
  readonly routed: boolean;
  /** Whether every queue that it reached accepted it. */
  readonly stored: boolean;
}

/**
 * A client without a connection. It runs the same operations as network clients, so the same rules
 * and errors apply. The frames written to it are discarded.
 */
export class InProcessClient extends SessionBase implements ChannelHost, PublisherHost {
  readonly writer = new FrameWriter();
  /** Its callers report the publishes that it refuses. */
  readonly isInProcess = true;
  readonly bufferedBytes = 0;
  readonly connectionLedger = undefined;
  /** No connection has this id, so the client owns no exclusive queue. */
  readonly connectionId = 0;
  readonly frameMax = FRAME_MAX;
  readonly capabilities = NO_CAPABILITIES;
  readonly memory = new Holder();
  readonly heldBytes = new HeldBytes(this.memory);
  readonly #log: Log;
  readonly #publisher: Publisher;
  readonly #channel: AmqpChannel;

  constructor(context: SessionServices & { readonly log: Log }, vhost: Vhost, identity: Identity) {
    super(context, vhost, identity);
    this.#log = context.log;
    this.#publisher = new Publisher(this);
    this.#channel = new AmqpChannel(1, this);
  }

  /** Runs one method. Rejects with the ReplyError that would close a network client's channel. */
  async call<N extends MethodName>(name: N, args: MethodArgs<N>): Promise<void> {
    // The pair is one of the union's; TypeScript cannot see that for a name that is a parameter.
    const method = { name, args } as unknown as Method;
    const operation = operationOf(method);
    if (operation !== undefined) await runSettled(operation, this.#channel, method);
    this.writer.take();
  }

  /** Publishes one message, mandatory and confirmed. Throws what a publisher's channel would be closed with. */
  async publish(
    exchange: string,
    routingKey: string,
    properties: Properties | Buffer,
    body: Buffer,
  ): Promise<PublishOutcome> {
    const { returned } = this.#publisher;
    const stored = new Promise<boolean>((resolve) => {
      this.#channel.confirms = new Confirms({ ack: () => resolve(true), nack: () => resolve(false) });
    });
    const args = { ticket: 0, exchange, routingKey, mandatory: true, immediate: false };
    const publish = { args, route: encodeRoute(exchange, routingKey), isTranslated: true as const };
    const bytes = Buffer.isBuffer(properties) ? properties : encodeProperties(properties);
    this.#channel.ledger.receive(true, unansweredRefusalOf, (recorded) =>
      this.#publisher.publish(this.#channel, recorded, { publish, properties: bytes, body }),
    );
    this.#publisher.batches.flush();
    const outcome = { stored: await stored, routed: this.#publisher.returned === returned };
    this.writer.take();
    return outcome;
  }

  /** Tells the firehose of a publish whose copies the caller stores itself. */
  trace(content: Content, queues: readonly Queue[]): void {
    this.vhost.tracer?.published(this.#channel, content, queues);
  }

  settle(token: LeaseToken, how: Settling): void {
    this.broker
      .settle({ tokens: [token], settlement: typeof how === 'string' ? { kind: how } : how })
      .catch((error: unknown) => this.onFailure(error));
  }

  /** Its callers wait for the outcome of each publish. */
  remove(token: LeaseToken, how: Removal): void {
    this.settle(token, how);
  }

  commit(): Promise<boolean> {
    return Promise.resolve(false);
  }

  flushSettlements(): void {
    // `settle` passes each settlement to the broker at once.
  }

  settlementsDone(): undefined {
    return undefined;
  }

  requeuedBy(): void {
    // It has no consumers.
  }

  flushSoon(): void {
    // There is no socket to write to.
  }

  creditDue(): void {
    // This client has no consumers.
  }

  closeChannel(_channel: AmqpChannel, error: ReplyError): void {
    this.onFailure(error);
  }

  onFailure(error: unknown): void {
    if (!isTransient(replyErrorOf(error)))
      this.#log.error('Internal error while serving an AMQP client', { error });
  }
}
