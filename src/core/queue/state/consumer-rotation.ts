import { LinkedList, type Link } from '../../../base/linked-list.ts';
import type { ChannelName } from '../../channel-name.ts';
import type { ConsumeRequest } from '../../queue-types.ts';
import type { Queue } from './queue.ts';
import type { MayStall, Pause } from './pauses.ts';

/** Finds the ready messages of one queue that a selector wants. */
export interface Selection {
  /** Set while the search waits for the disk or for its next turn. The queue is served again afterwards. */
  readonly paused: Promise<void> | undefined;
  /** The member's first wanted message by priority and sequence, or -1. In an ordered group, no message overtakes another. */
  front(member: Queue): number;
}

/** A consumer and its remaining credit. */
export interface ConsumerState extends MayStall {
  readonly only: ChannelName | undefined;
  readonly request: ConsumeRequest;
  /** The number that marks this consumer's leases in the message table. See `Receivers`. */
  readonly holder: number;
  readonly priority: number;
  readonly selection: Selection | undefined;
  readonly recipient: Recipient;
  credit: number;
  creditBytes: number;
  /** The consumer's connection has used up its allowance in the memory account, and gets no messages for now. */
  waitsForMemory: boolean;
  cancelled: boolean;
  /** Its place in the rotation, while it has one. */
  link: Link<ConsumerState> | undefined;
}

/** Consecutive messages that were picked for one consumer. */
export interface Run {
  readonly consumer: ConsumerState;
  readonly slots: number[];
}

/** The consumers that one connection has on a queue. Together they get its messages in the queue's order. */
export interface Recipient {
  consumers: number;
  /** True while bodies are read from disk. None of its consumers gets anything else meanwhile. */
  loading: boolean;
  /** Resolved when `loading` ends. Set only if a hand-over waits for that. */
  loaded: PromiseWithResolvers<void> | undefined;
  /** Credit was taken back while bodies were being read, so the picked messages go back to the queue. */
  isRecalled: boolean;
  /** What has been picked in this round. */
  runs: Run[];
}

/** How many messages the consumer's client would take, whether or not they can be dispatched now. */
export function wantedBy({ cancelled, credit, creditBytes, request }: ConsumerState): number {
  if (cancelled) return 0;
  if (request.pendingCredit === undefined) return creditBytes > 0 ? credit : 0;
  return credit + request.pendingCredit();
}

/** Why a consumer that wants messages cannot get one now. Undefined if it can. */
export function pauseOf(consumer: ConsumerState): Pause | undefined {
  if (consumer.waitsForMemory || consumer.creditBytes <= 0) return 'output';
  if (consumer.recipient.loading) return 'loading';
  return consumer.credit <= 0 ? 'credit' : undefined;
}

/** Call when a consumer has got credit or memory. If it lacks neither now, it is no longer blocked. */
export function noteRoom(consumer: ConsumerState): void {
  if (consumer.credit > 0 && consumer.creditBytes > 0 && !consumer.waitsForMemory)
    consumer.blockedSince = undefined;
}

/** Whether a consumer can take a message now. */
export function hungry(consumer: ConsumerState): boolean {
  return !consumer.cancelled && pauseOf(consumer) === undefined;
}

function wantsAnyMessage(consumer: ConsumerState): boolean {
  return consumer.selection === undefined && consumer.only === undefined && wantedBy(consumer) > 0;
}

/**
 * Whether `other` must wait for a paused consumer of higher priority. It must if they share a connection, or if `paused`
 * only waits for the disk. Otherwise other connections go first, as in RabbitMQ.
 */
function holdsBack(paused: ConsumerState, other: ConsumerState): boolean {
  if (paused.priority <= other.priority) return false;
  return paused.recipient === other.recipient || pauseOf(paused) === 'loading';
}

interface Line {
  readonly priority: number;
  readonly consumers: LinkedList<ConsumerState>;
}

/**
 * The order in which a queue's consumers are served, which is RabbitMQ's. Each priority has a line of consumers. A consumer
 * goes to the end of its line when it joins, and after each turn. A consumer that has no credit at its turn leaves the line
 * until it gets credit.
 */
export class Rotation {
  /** The highest priority comes first. No line is empty. */
  readonly #lines: Line[] = [];
  readonly #recipients = new Map<string, Recipient>();

  /** Counts a new consumer of this connection. */
  recipientFor({ connection }: ConsumeRequest): Recipient {
    const known = connection && this.#recipients.get(connection.id);
    const recipient = known ?? {
      consumers: 0,
      loading: false,
      loaded: undefined,
      isRecalled: false,
      runs: [],
    };
    if (recipient.consumers++ === 0 && connection !== undefined)
      this.#recipients.set(connection.id, recipient);
    return recipient;
  }

  /** Call it once, when the consumer ends. */
  remove(consumer: ConsumerState): void {
    this.#leave(consumer);
    consumer.recipient.consumers--;
    this.forgetIfIdle(consumer);
  }

  /**
   * Forgets a recipient that has no consumers, unless it is still reading bodies. It is kept until then, so that a new
   * consumer of its connection cannot overtake those messages.
   */
  forgetIfIdle({ recipient, request: { connection } }: ConsumerState): void {
    if (recipient.consumers === 0 && !recipient.loading && connection !== undefined)
      this.#recipients.delete(connection.id);
  }

  /** Puts a consumer with credit at the end of its line, unless it is in it. */
  join(consumer: ConsumerState): void {
    if (consumer.link !== undefined || consumer.credit <= 0 || consumer.cancelled) return;
    const { priority } = consumer;
    let line = this.#lineOf(consumer);
    if (line === undefined) {
      line = { priority, consumers: new LinkedList() };
      this.#lines.splice(this.#lines.findLastIndex((other) => other.priority > priority) + 1, 0, line);
    }
    consumer.link = line.consumers.push(consumer);
  }

  /** The consumer whose turn it is. Call it only if there is a message to offer. */
  next(mayTake: (consumer: ConsumerState) => boolean): ConsumerState | undefined {
    let awaited: ConsumerState[] | undefined;
    for (let i = 0; i < this.#lines.length;) {
      const { consumers } = this.#lines[i] as Line;
      for (let link = consumers.first; link !== undefined;) {
        const consumer = link.value;
        link = link.next;
        if (consumer.credit <= 0) this.#leave(consumer);
        else if (hungry(consumer)) {
          if (mayTake(consumer) && awaited?.some((other) => holdsBack(other, consumer)) !== true)
            return consumer;
        } else if (i < this.#lines.length - 1 && wantsAnyMessage(consumer) && mayTake(consumer))
          (awaited ??= []).push(consumer);
      }
      // Advance only if the line still exists. An empty line has been removed, and the next line now has its index.
      if (consumers.size > 0) i++;
    }
    return undefined;
  }

  /**
   * Returns the first consumer in the lines that passes the test. The lines hold the consumers with credit, and some that
   * have just used it up.
   */
  find(test: (consumer: ConsumerState) => boolean): ConsumerState | undefined {
    for (const { consumers } of this.#lines)
      for (let link = consumers.first; link !== undefined; link = link.next)
        if (test(link.value)) return link.value;
    return undefined;
  }

  /** Ends a consumer's turn. */
  served(consumer: ConsumerState): void {
    if (consumer.credit <= 0 && consumer.request.rejoinsLast === true) this.#leave(consumer);
    else if (consumer.link?.next !== undefined) {
      const { consumers } = this.#lineOf(consumer) as Line;
      consumers.remove(consumer.link);
      consumer.link = consumers.push(consumer);
    }
  }

  #leave(consumer: ConsumerState): void {
    if (consumer.link === undefined) return;
    const line = this.#lineOf(consumer) as Line;
    line.consumers.remove(consumer.link);
    consumer.link = undefined;
    if (line.consumers.size === 0) this.#lines.splice(this.#lines.indexOf(line), 1);
  }

  #lineOf({ priority }: ConsumerState): Line | undefined {
    return this.#lines.find((line) => line.priority === priority);
  }
}
