import { realTime } from '../../../base/clock.ts';
import { Slice, type Steps } from '../../../base/slices.ts';
import type { Parts } from '../parts.ts';
import type { Link } from '../sessions/link.ts';
import type { MqttSession } from '../sessions/session.ts';
import type { Publisher } from './publisher.ts';
import { qosFor, type Subscription } from './subscriber.ts';

/** Retained messages fill only this part of a session's queue, so that the rest stays free for live messages. */
const QUEUE_PART = 1 / 2;
/** How often a replay looks whether the client has made room in its queue. */
const QUEUE_POLL_MS = 50;

/** The retained messages that one filter has yet to get. */
interface Cursor {
  readonly topics: Iterator<string | undefined, void>;
  /** The topic whose message is next, and may be waiting for room. */
  topic?: string | undefined;
}

interface Replay {
  readonly link: Link;
  readonly session: MqttSession;
  /** By filter, so that a client which repeats a subscription starts it again instead of adding work. */
  readonly cursors: Map<string, Cursor>;
  readonly slice: Slice;
}

type Wait = 'socket' | 'queue' | undefined;

/** Sends new subscriptions their retained messages, no faster than the client reads and acknowledges them, so that none is dropped. */
export class RetainedReplays {
  readonly #parts: Parts;
  readonly #publisher: Publisher;
  readonly #running = new WeakMap<Link, Replay>();

  constructor(parts: Parts, publisher: Publisher) {
    this.#parts = parts;
    this.#publisher = publisher;
  }

  /** Resolves when all are sent, or when the rest must wait for the client, whose acknowledgements and pings are then read meanwhile. */
  async send(link: Link, session: MqttSession, subscriptions: readonly Subscription[]): Promise<void> {
    if (subscriptions.length === 0) return;
    const running = this.#running.get(link);
    const replay = running ?? { link, session, cursors: new Map<string, Cursor>(), slice: new Slice() };
    for (const { filter } of subscriptions)
      replay.cursors.set(filter, { topics: this.#parts.retained.topicsMatching(filter) });
    if (running !== undefined) return;
    this.#running.set(link, replay);
    const wait = await this.#sendWhatFits(replay);
    if (wait !== undefined) this.#sendRest(replay, wait).catch((error: unknown) => link.fail(error));
  }

  async #sendRest(replay: Replay, firstWait: Wait): Promise<void> {
    const clock = realTime(this.#parts.context.clock);
    for (let wait = firstWait; wait !== undefined; wait = await this.#sendWhatFits(replay)) {
      if (wait === 'socket') await replay.link.whenReplayRoom();
      else await new Promise<void>((resolve) => void clock.after(QUEUE_POLL_MS, resolve));
    }
  }

  /** It ends with its copies stored, so that the next call finds them in the queue's counts. */
  async #sendWhatFits(replay: Replay): Promise<Wait> {
    const { writer } = this.#parts;
    for (;;) {
      const wait = await replay.slice.run(this.#steps(replay));
      await writer.whenIdle();
      if (wait !== undefined) return wait;
      // Another SUBSCRIBE may have added filters meanwhile.
      if (replay.cursors.size > 0) continue;
      this.#running.delete(replay.link);
      return undefined;
    }
  }

  *#steps({ link, session, cursors }: Replay): Steps<Wait> {
    const { config, queues, retained } = this.#parts;
    const load = queues.loadOf(session.channel);
    for (const filter of cursors.keys()) {
      for (;;) {
        yield;
        const cursor = cursors.get(filter);
        const subscription = session.link === link ? session.subscriptions?.get(filter) : undefined;
        if (cursor === undefined || subscription === undefined) break;
        if (cursor.topic === undefined) {
          const { done, value } = cursor.topics.next();
          if (done === true) break;
          cursor.topic = value;
          continue;
        }
        const message = retained.get(cursor.topic)?.message;
        if (message !== undefined && qosFor(message, subscription) > 0) {
          load.bytes += message.payload.length;
          const isFull =
            load.messages >= config.maxQueuedMessages * QUEUE_PART ||
            load.bytes > config.maxQueuedBytes * QUEUE_PART;
          if (isFull && load.messages > 0) return 'queue';
          load.messages++;
        } else if (!link.hasReplayRoom) return 'socket';
        this.#publisher.sendRetained(cursor.topic, subscription, link);
        cursor.topic = undefined;
      }
      cursors.delete(filter);
    }
    return undefined;
  }
}
