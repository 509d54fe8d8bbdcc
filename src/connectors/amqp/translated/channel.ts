import { type CacheCopier } from '../../../base/memory/owned-bytes.ts';
import type { AmqpChannel } from '../channel/amqp-channel.ts';
import type { DeliveredContent } from '../topology/direct-replies.ts';
import { catchUpFor, isInOrder, operationOf, runSettled } from '../channel/dispatch.ts';
import type { SettleHow } from '../channel/host.ts';
import type { Unacked } from '../channel/unacked.ts';
import type { OpenSession } from '../connection/open-session.ts';
import { reportRefusedPublish } from '../tracing/refused-publishes.ts';
import { replyErrorOf } from '../errors.ts';
import { encodeRoute } from '../mapping/message-origin.ts';
import type { PublishMethod } from '../wire/command-reader.ts';
import type { Method, MethodArgs, MethodName } from '../wire/methods.ts';
import { ReplyError, type ReplyCode } from '../wire/reply.ts';
import type { RecordedPublish } from '../../../transport/publishes/publish-ledger.ts';
import type { IncomingPublish } from '../publishing/publisher.ts';

export interface ChannelDelivery {
  readonly consumerTag: string;
  /** For `settle`. */
  readonly tag: number;
  readonly redelivered: boolean;
  readonly content: DeliveredContent;
}

/** These run inside the broker's tick, so they must be fast and must not throw. */
export interface ChannelEvents {
  deliver?(delivery: ChannelDelivery): void;
  /** The broker has ended a consumer: its queue is gone, its user may no longer read it, or it acknowledged too late. */
  cancelled?(consumerTag: string): void;
  /** The broker has closed the channel for an error that no call caused. Publishes without an outcome get none. */
  closed(error: ReplyError): void;
}

/** `unroutable`: it reached no queue. `refused`: at least one queue did not store it. */
export type PublishOutcome = 'stored' | 'unroutable' | 'refused';

interface ChannelOwner {
  readonly session: OpenSession;
  endTickSoon(): void;
  forget(): void;
}

interface Unconfirmed {
  /** `fullQueue` is the first queue that refused the message for its length limit. */
  readonly done: ((outcome: PublishOutcome, fullQueue: string | undefined) => void) | undefined;
  isUnroutable: boolean;
  fullQueue: string | undefined;
}

const ROUTE_PART_BYTES_MAX = 255;

/** Where a publish goes. Use the same object for repeated publishes, because routes are cached by it. Throws 406 for a long name or key. */
export function publishTarget(exchange: string, routingKey: string, copier: CacheCopier): PublishMethod {
  if (Math.max(Buffer.byteLength(exchange), Buffer.byteLength(routingKey)) > ROUTE_PART_BYTES_MAX)
    throw new ReplyError(406, `an exchange name or a routing key has at most ${ROUTE_PART_BYTES_MAX} bytes`);
  const args = { ticket: 0, exchange, routingKey, mandatory: true, immediate: false };
  return { args, route: copier.copy(encodeRoute(exchange, routingKey)), isTranslated: true };
}

/**
 * An AMQP 0-9-1 channel without frames. Where a network client's channel would be closed, its methods throw the `ReplyError` instead, and
 * the channel stays open. A publish does not wait for an earlier `call`, so await that first where their order matters.
 */
export class TranslatedChannel {
  /** For the checks in `channel/checks.ts`, and for the state of its consumers. */
  readonly model: AmqpChannel;
  readonly #events: ChannelEvents;
  readonly #owner: ChannelOwner;
  #calls: Promise<unknown>;
  #answer: Method | undefined;
  #unconfirmed: Unconfirmed[] = [];
  /** The confirm number of the first of `#unconfirmed`. */
  #firstUnconfirmed = 1;
  #lastTagBytes: Uint8Array | undefined;
  #lastTag = '';
  /** The last publish that waits for this node to catch up with its cluster. */
  #delayed: Promise<void> | undefined;

  constructor(model: AmqpChannel, events: ChannelEvents, owner: ChannelOwner) {
    this.model = model;
    this.#events = events;
    this.#owner = owner;
    this.#calls = model.host.vhost.opening ?? Promise.resolve();
    model.onReturned = (number) => {
      const unconfirmed = this.#unconfirmed[number - this.#firstUnconfirmed];
      if (unconfirmed !== undefined) unconfirmed.isUnroutable = true;
    };
    model.onQueueFull = (number, queue) => {
      const unconfirmed = this.#unconfirmed[number - this.#firstUnconfirmed];
      if (unconfirmed !== undefined) unconfirmed.fullQueue ??= model.host.vhost.queueOfChannel(queue)?.name;
    };
  }

  /** Runs a method, after the earlier calls. Resolves with its answer, if it has one. `basic.get` is not supported. */
  call<N extends MethodName>(name: N, args: MethodArgs<N>): Promise<Method | undefined> {
    // The pair is one of the union's; TypeScript cannot see that for a name that is a parameter.
    const result = this.#calls.then(() => this.#run({ name, args } as unknown as Method));
    this.#calls = result.catch(() => undefined);
    return result;
  }

  /**
   * Publishes a message with an encoded property list. After `confirm.select`, `done` gets the outcome, in the order of the publishes.
   * The buffers must not change afterwards. If this throws, the caller refuses `recorded`.
   */
  publish(recorded: RecordedPublish, message: IncomingPublish, done?: Unconfirmed['done']): void {
    const { model } = this;
    const behind =
      model.transaction === undefined ? (this.#delayed ?? model.host.placement.current()) : undefined;
    if (behind === undefined) {
      this.#publishNow(recorded, message, done);
      return;
    }
    const delayed = model.publishes
      .later(recorded, behind, () => this.#publishNow(recorded, message, done))
      .catch((caught: unknown) => model.fail(replyErrorOf(caught)))
      .finally(() => {
        if (this.#delayed === delayed) this.#delayed = undefined;
      });
    this.#delayed = delayed;
  }

  #publishNow(recorded: RecordedPublish, message: IncomingPublish, done: Unconfirmed['done']): void {
    const { publish, properties, body } = message;
    const { session } = this.#owner;
    const { publisher, config } = session;
    const isConfirmed = this.model.confirms !== undefined;
    this.#requireOpen();
    if (isConfirmed) this.#unconfirmed.push({ done, isUnroutable: false, fullQueue: undefined });
    this.model.isConfirmIgnored = done === undefined;
    try {
      if (body.length > config.maxMessageSize) throw tooLarge(body.length, config.maxMessageSize);
      publisher.publish(this.model, recorded, message);
    } catch (caught) {
      if (isConfirmed) this.#unconfirmed.pop();
      reportRefusedPublish(session, { route: publish.args, properties, body }, caught);
      throw this.#refusal(caught);
    }
    this.#owner.endTickSoon();
  }

  /** Settles a delivery, or with `multiple` all up to it. Throws 406 for an unknown tag. */
  settle(tag: number, how: SettleHow, multiple = false): void {
    if (this.model.closed) return;
    this.model.acknowledgements.settle(tag, multiple, how);
    this.#owner.endTickSoon();
  }

  /** Like `settle`, but the caller settles the delivery at the broker. Undefined if the channel is closed. */
  handOver(tag: number): Unacked | undefined {
    if (this.model.closed) return undefined;
    this.#owner.endTickSoon();
    return this.model.acknowledgements.handOver(tag);
  }

  /** Ends its consumers and requeues its unacknowledged deliveries. Publishes without an outcome get none. */
  close(): void {
    if (this.model.closed) return;
    if (this.#delayed !== undefined) {
      void this.#delayed.then(() => this.close());
      return;
    }
    this.#owner.forget();
    this.#owner.session.channels.onMethod(this.model.number, {
      name: 'channel.close',
      args: { replyCode: 200, replyText: '', failedClassId: 0, failedMethodId: 0 },
    });
  }

  onMethod(method: Method): void {
    if (method.name === 'basic.cancel') this.#events.cancelled?.(method.args.consumerTag);
    else if (method.name === 'channel.close') this.#onClosed(method.args);
    else this.#answer = method;
  }

  /** Confirms come in order, so one for `number` covers all earlier ones. */
  onConfirm(number: number, isStored: boolean): void {
    const confirmed = this.#unconfirmed.splice(0, number + 1 - this.#firstUnconfirmed);
    this.#firstUnconfirmed = number + 1;
    for (const one of confirmed) {
      if (!isStored) one.done?.('refused', one.fullQueue);
      else one.done?.(one.isUnroutable ? 'unroutable' : 'stored', undefined);
    }
  }

  onDeliver(tagBytes: Uint8Array, tag: number, redelivered: boolean, content: DeliveredContent): void {
    if (tagBytes !== this.#lastTagBytes) this.#lastTag = Buffer.from(tagBytes).toString('utf8', 1);
    this.#lastTagBytes = tagBytes;
    this.#events.deliver?.({ consumerTag: this.#lastTag, tag, redelivered, content });
  }

  async #run(method: Method): Promise<Method | undefined> {
    const { session } = this.#owner;
    const operation = operationOf(method);
    if (operation === undefined) throw new ReplyError(503, 'unimplemented method');
    try {
      const behind = catchUpFor(this.model, method.name);
      if (behind !== undefined) await behind;
      if (isInOrder(operation, this.model, method)) {
        session.endOfTick();
        await this.model.publishesDone();
      }
      this.#requireOpen();
      this.#answer = undefined;
      await runSettled(operation, this.model, method);
      this.#requireOpen();
      return this.#answer;
    } catch (caught) {
      throw this.#refusal(caught);
    } finally {
      this.#owner.endTickSoon();
    }
  }

  #requireOpen(): void {
    if (this.model.closed) throw new ReplyError(504, 'the channel is closed');
  }

  #refusal(caught: unknown): ReplyError {
    const { session } = this.#owner;
    const error = replyErrorOf(caught);
    if (error.code === 541) session.onFailure(caught);
    if (error.setting !== undefined) session.logRefusal(error.setting, error.message);
    return error;
  }

  #onClosed({ replyCode, replyText }: MethodArgs<'channel.close'>): void {
    this.#owner.forget();
    this.#owner.session.channels.onMethod(this.model.number, { name: 'channel.close-ok', args: {} });
    this.#events.closed(new ReplyError(replyCode as ReplyCode, replyText.replace(/^[A-Z_]+ - /, '')));
  }
}

function tooLarge(bytes: number, bytesMax: number): ReplyError {
  return new ReplyError(406, `message size ${bytes} is larger than configured max size ${bytesMax}`, {
    setting: 'CONNECTORS_AMQP_MAX_MESSAGE_SIZE',
  });
}
