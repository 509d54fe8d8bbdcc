import type { OpenBroker } from '../../core/broker-types.ts';
import type { Faults } from '../../core/faults/faults.ts';
import type { MessageEvent, MessageEventKind } from '../../core/ports/observer.ts';
import { RecentIds } from '../trace/recent-ids.ts';
import type { Tracer } from '../trace/tracer.ts';
import type { ReaderLag } from '../../core/ports/log-readers.ts';

/** Dead-letter queues that are remembered. The messages of further ones count as work. */
const DEAD_LETTER_QUEUES_MAX = 10_000;

const DEPARTURES: readonly MessageEventKind[] = [
  'acked',
  'dropped',
  'filtered',
  'dead-lettered',
  'expired',
  'purged',
  'moved',
];

export interface BusyQueue {
  readonly channel: string;
  readonly ready: number;
  readonly inFlight: number;
  /** What is left to do, as a sentence fragment, where the counts do not say it: for a log, which reader has `ready` messages left. */
  readonly lag?: string;
}

/** Knows which queues have work. It follows events by itself, because the trace store forgets them and may not get them all. */
export class Backlog {
  readonly #broker: OpenBroker;
  readonly #tracer: Tracer;
  /** The queues and logs that had messages at the start, which no event has reported. */
  #untraced: ReadonlySet<string>;
  /** By source and target: how many dead letters are on their way from a queue. Other messages may take the same way. */
  #deadLetterWays = new RecentIds<number>();
  /** The numbers of the publishes with which dead letters reached a topic. */
  #deadLetterPublications = new RecentIds<true>();
  readonly #deadLetterQueues = new Set<string>();
  /** By slot: the queue of each message that is not a dead letter. */
  #workAt: (string | undefined)[] = [];

  constructor(broker: OpenBroker, tracer: Tracer) {
    this.#broker = broker;
    this.#tracer = tracer;
    const queues = broker.queues('').filter((name) => {
      const { ready = 0, delayed = 0, inFlight = 0 } = broker.queueStats(name) ?? {};
      return ready + delayed + inFlight > 0;
    });
    const logs = broker.logs('').filter((name) => (broker.logStats(name)?.events ?? 0) > 0);
    this.#untraced = new Set([...queues, ...logs]);
  }

  /** The channels that had messages before the broker started, and have not been reset since. */
  get untraced(): readonly string[] {
    return [...this.#untraced];
  }

  observe(observed: MessageEvent): void {
    const { event, resource, target, queueSlot, publication, messageId } = observed;
    if (event === 'dead-lettered' && target !== undefined && isFromQueue(observed)) {
      const way = `${resource} ${target}`;
      this.#deadLetterWays.set(way, (this.#deadLetterWays.get(way) ?? 0) + 1);
    }
    const isDeadLetter = this.#endsDeadLetterWay(observed) || observed.isSideCopy === true;
    if (event === 'published' && isDeadLetter) this.#deadLetterPublications.set(String(publication), true);
    if (queueSlot === undefined) {
      const isBulkRemoval = messageId === '' && (event === 'purged' || event === 'dropped');
      if (isBulkRemoval) this.#workAt = this.#workAt.map((queue) => (queue === resource ? undefined : queue));
    } else if (event === 'enqueued') {
      this.#workAt[queueSlot] = isDeadLetter ? undefined : resource;
      if (isDeadLetter && this.#deadLetterQueues.size < DEAD_LETTER_QUEUES_MAX)
        this.#deadLetterQueues.add(resource);
    } else if (DEPARTURES.includes(event)) this.#workAt[queueSlot] = undefined;
  }

  /** Call it when the broker has been emptied. */
  clear(): void {
    this.#untraced = new Set();
    this.#deadLetterWays = new RecentIds();
    this.#deadLetterPublications = new RecentIds();
    this.#deadLetterQueues.clear();
    this.#workAt = [];
  }

  /** Ready messages count unless nobody reads their queue and they are known to be dead letters, exports, or a connector's own state. */
  busyQueues(isChannel: (name: string) => boolean): readonly BusyQueue[] {
    return this.#broker.queues('').flatMap((queue) => {
      const resource = this.#tracer.resourceOf(queue);
      const channel = resource ?? queue;
      const stats = isChannel(channel) || isChannel(queue) ? this.#broker.queueStats(queue) : undefined;
      if (stats === undefined || stats.ready + stats.inFlight === 0) return [];
      const { ready, inFlight, consumers, waiters } = stats;
      const needsReader =
        resource !== undefined &&
        this.#tracer.viewOf(queue).isSink?.(resource) !== true &&
        !this.#hasOnlyDeadLetters(resource);
      const isBusy = inFlight + consumers + waiters > 0 || needsReader;
      return isBusy ? [{ channel, ready, inFlight }] : [];
    });
  }

  /** The queues in which a fault of this kind holds a message back. */
  heldQueues(
    faults: Faults,
    kind: 'reorder' | 'delay',
    isChannel: (name: string) => boolean,
  ): readonly BusyQueue[] {
    return this.#broker.queues('').flatMap((queue) => {
      if (faults.holdOn(queue) !== kind) return [];
      const channel = this.#tracer.resourceOf(queue) ?? queue;
      const lag = `a ${kind} fault holds a message back. Move the clock to end that`;
      return isChannel(channel) || isChannel(queue) ? [{ channel, ready: 0, inFlight: 0, lag }] : [];
    });
  }

  /** The logs in which a running reader has messages left, once for each such reader. */
  async busyLogs(isChannel: (name: string) => boolean): Promise<readonly BusyQueue[]> {
    const lags = await readLags(this.#broker, this.#tracer, isChannel);
    return lags.map(({ resource, messages, sentence }) => ({
      channel: resource,
      ready: messages,
      inFlight: 0,
      lag: sentence,
    }));
  }

  #hasOnlyDeadLetters(queue: string): boolean {
    return (
      this.#deadLetterQueues.has(queue) &&
      !this.#untraced.has(queue) &&
      this.#tracer.rules.every(({ enable }) => enable) &&
      !this.#workAt.includes(queue)
    );
  }

  /** Whether it is the first event of a dead letter at its target, or that of a copy which a dead-letter topic has made. */
  #endsDeadLetterWay({ source, resource, publication }: MessageEvent): boolean {
    const ways = this.#deadLetterWays;
    const publications = this.#deadLetterPublications;
    // Building the keys would slow every fan-out.
    if (source === undefined || (ways.isEmpty && publications.isEmpty)) return false;
    const way = `${source} ${resource}`;
    const expected = ways.get(way) ?? 0;
    if (expected > 0) ways.set(way, expected - 1);
    return expected > 0 || publications.get(String(publication)) === true;
  }
}

/** Whether a dead letter has left a queue, or a full queue has refused it. Those of topics and endpoints arrive as side copies. */
function isFromQueue({ queueSlot, content, consumer }: MessageEvent): boolean {
  return queueSlot !== undefined || (content !== undefined && consumer === undefined);
}

/** What the readers and subscribers of the chosen logs have left. */
export async function readLags(
  broker: OpenBroker,
  tracer: Tracer,
  isChannel: (name: string) => boolean,
): Promise<readonly ReaderLag[]> {
  const all = new Set(broker.logs('').flatMap((log) => tracer.viewOf(log).readers ?? []));
  const ofReaders = await Promise.all([...all].map((readers) => readers.lags(isChannel)));
  const ofSubscribers = broker.logs('').flatMap((log) => {
    const resource = tracer.resourceOf(log) ?? log;
    return broker
      .subscriberLags(log)
      .filter(({ events }) => events > 0 && isChannel(resource))
      .map(({ consumer, events }) => ({
        resource,
        messages: events,
        sentence: `consumer '${consumer}' has ${events} left`,
      }));
  });
  return [...ofReaders.flat(), ...ofSubscribers];
}
