import type { OpenBroker } from '../../core/broker-types.ts';
import type { MessageEvent } from '../../core/ports/observer.ts';
import type { Tracer } from '../trace/tracer.ts';
import type { BusyQueue } from './backlog.ts';

/** The records, and the requests, that are followed at one time. Further ones are not counted. */
const FOLLOWED_MAX = 100_000;
const LOGS_MAX = 10_000;
/** Longer ids are compared by their end. */
const ID_LENGTH_MAX = 200;

interface FollowedLog {
  appended: number;
  /** By id: the value of `appended` after that record. */
  readonly unread: Map<string, number>;
}

/** Follows the work that is in no queue: records that no reader has got, and commands and queries that await their response. */
export class OpenMessages {
  readonly #broker: OpenBroker;
  readonly #tracer: Tracer;
  readonly #logs = new Map<string, FollowedLog>();
  #unreadCount = 0;
  /** The channel of each request, by the number of its publish. */
  readonly #requests = new Map<number | undefined, string>();

  constructor(broker: OpenBroker, tracer: Tracer) {
    this.#broker = broker;
    this.#tracer = tracer;
  }

  observe(observed: MessageEvent): void {
    const { event, resource, resourceKind, publication } = observed;
    if (resourceKind === 'log') this.#observeRecord(observed);
    if (resourceKind !== 'commands' && resourceKind !== 'queries') return;
    if (event !== 'delivered') this.#requests.delete(publication);
    else if (this.#requests.size < FOLLOWED_MAX) this.#requests.set(publication, resource);
  }

  clear(): void {
    this.#logs.clear();
    this.#requests.clear();
    this.#unreadCount = 0;
  }

  unreadLogs(isChannel: (name: string) => boolean): readonly BusyQueue[] {
    return [...this.#logs].flatMap(([channel, { appended, unread }]) => {
      if (unread.size === 0 || !isChannel(channel)) return [];
      // Retention and deletion have no events. They remove the oldest records.
      const removed = appended - this.#countStored(channel);
      const ready = [...unread.values()].filter((place) => place > removed).length;
      return ready === 0
        ? []
        : [{ channel, ready, inFlight: 0, lag: `nobody has read ${ready} of its records` }];
    });
  }

  unansweredRequests(isChannel: (name: string) => boolean): readonly BusyQueue[] {
    // A request that its sender cancels has no last event.
    if (this.#requests.size > 0 && this.#broker.live.stats().pendingRequests === 0) this.#requests.clear();
    const counts = new Map<string, number>();
    for (const channel of this.#requests.values()) counts.set(channel, (counts.get(channel) ?? 0) + 1);
    return [...counts].flatMap(([channel, inFlight]) =>
      isChannel(channel) ? [{ channel, ready: 0, inFlight }] : [],
    );
  }

  #observeRecord({ event, resource, messageId, source }: MessageEvent): void {
    const id = messageId.slice(-ID_LENGTH_MAX);
    if (event === 'enqueued' && !this.#logs.has(resource) && this.#logs.size < LOGS_MAX)
      this.#logs.set(resource, { appended: 0, unread: new Map() });
    const log = this.#logs.get(resource);
    if (log === undefined) return;
    const before = log.unread.size;
    if (event === 'enqueued') {
      log.appended++;
      if (this.#unreadCount < FOLLOWED_MAX || before === 0) log.unread.set(id, log.appended);
    } else if (isReading(event) && source === undefined) log.unread.delete(id);
    this.#unreadCount += log.unread.size - before;
  }

  #countStored(resource: string): number {
    return this.#broker
      .logs(resource)
      .filter((log) => (this.#tracer.resourceOf(log) ?? log) === resource)
      .reduce((sum, log) => sum + (this.#broker.logStats(log)?.events ?? 0), 0);
  }
}

/** A route reports what it has done with a record instead of a delivery. */
function isReading(event: MessageEvent['event']): boolean {
  return ['delivered', 'acked', 'moved', 'filtered', 'dead-lettered'].includes(event);
}
