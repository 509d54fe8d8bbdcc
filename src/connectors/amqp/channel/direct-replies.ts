import type { RemoteReplies } from '../cluster/remote-replies.js';
import type { Vhost } from '../topology/vhost.js';
import type { DeliveredContent } from './client-writer.js';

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

  remote: RemoteReplies | undefined;

  /** A new name; `secret` keeps others from guessing it. */
  nameOf(secret: Uint8Array): string {
    return `${REPLY_PREFIX}${Buffer.from(secret).toString('base64url')}${this.remote?.suffix ?? ''}`;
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
    const consumer = this.#byName.get(name) ?? this.remote?.find(vhost, name);
    return consumer?.vhost === vhost ? consumer : undefined;
  }
}
