import type { Vhost } from './vhost.ts';
import type { Content } from '../wire/frame-writer.ts';
import type { Delivery } from '../../../core/queue-types.ts';

/**
 * The pseudo-queue that requesters consume from and put in `reply-to`, where the broker replaces it
 * with a generated name.
 */
export const REPLY_QUEUE = 'amq.rabbitmq.reply-to';
const REPLY_PREFIX = `${REPLY_QUEUE}.`;

/** Whether a name belongs to direct reply-to. No real queue has such a name. */
export function isReplyName(name: string): boolean {
  return name === REPLY_QUEUE || name.startsWith(REPLY_PREFIX);
}

export interface DeliveredContent extends Content {
  /** Absent for a direct reply, which is never stored. */
  readonly delivery?: Delivery | undefined;
  /** Of a message that was sent over AMQP 1.0. */
  readonly sections?: Uint8Array | undefined;
}

/** The direct reply-to consumer of a channel. */
export interface ReplyConsumer {
  /** The routing key that reaches it. */
  readonly name: string;
  readonly vhost: Vhost;
  readonly tag: string;
  /** Returns false if the reply was dropped because the client is not reading from its socket. */
  readonly deliver: (content: DeliveredContent) => boolean;
}

/** Consumers of replies, by name. Replies go from channel to channel and are never stored. */
export class DirectReplies {
  readonly #byName = new Map<string, ReplyConsumer>();

  /** A new name; `secret` keeps others from guessing it. */
  nameOf(secret: Uint8Array): string {
    return `${REPLY_PREFIX}${Buffer.from(secret).toString('base64url')}`;
  }

  add(consumer: ReplyConsumer): void {
    this.#byName.set(consumer.name, consumer);
  }

  remove(consumer: ReplyConsumer): void {
    this.#byName.delete(consumer.name);
  }

  /** The consumer a routing key of the default exchange reaches. */
  find(vhost: Vhost, name: string): ReplyConsumer | undefined {
    if (!name.startsWith(REPLY_PREFIX)) return undefined;
    const consumer = this.#byName.get(name);
    return consumer?.vhost === vhost ? consumer : undefined;
  }

  /** Makes the next `find` exact, which it always is on a single node. Never rejects. */
  verify(_vhost: Vhost, _name: string): Promise<void> | undefined {
    return undefined;
  }
}
