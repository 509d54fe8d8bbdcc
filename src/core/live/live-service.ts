import type { Clock } from '../../base/clock.js';
import type { IdSource } from '../../base/ids.js';
import type { Log } from '../../base/log.js';
import { MemoryAccount } from '../../base/memory/account.js';
import type { Scheduler, Timeouts } from '../../base/scheduler.js';
import { channelNameProblem, type ChannelName } from '../channel-name.js';
import { BrokerError, shuttingDown } from '../errors.js';
import type { LivePeers } from '../ports/live-peers.js';
import { addedUp } from './activities.js';
import { BufferedMessages } from './buffered-messages.js';
import { PeerLink } from './peer-link.js';
import { Requests } from './requests.js';
import { LiveRouter } from './router.js';
import { isWild, patternProblem } from './subject-trie.js';
import type {
  EventSubscribeRequest,
  LiveActivity,
  LiveStats,
  LiveKind,
  LiveReply,
  LiveSubscription,
  LiveTraffic,
  NewEvent,
  NewRequest,
  PendingReply,
  ServeRequest,
} from './types.js';
import type { MessageEvents } from '../ports/observer.js';
import { LiveReports } from './live-reports.js';
import type { ConsumerQuery, SeenConsumer } from '../ports/consumers.js';

export interface LiveOptions {
  readonly clock: Clock;
  readonly memory?: MemoryAccount | undefined;
  readonly ids: IdSource;
  readonly log: Log;
  readonly events?: MessageEvents | undefined;
  readonly scheduler: Scheduler;
  readonly timeouts: Timeouts;
  readonly peers: LivePeers;
  /** Resolves an alias to its real channel name. */
  readonly resolve: (name: ChannelName) => ChannelName;
}

/** Live traffic of this node and, through its peers, of the others. */
export class LiveService implements LiveTraffic {
  readonly #options: LiveOptions;
  readonly #router: LiveRouter;
  readonly #requests: Requests;
  readonly #link: PeerLink;
  #isClosed = false;

  constructor(options: LiveOptions) {
    this.#options = options;
    const { clock, ids, log, scheduler, timeouts, peers } = options;
    this.#router = new LiveRouter({
      clock,
      log,
      buffered: new BufferedMessages(options.memory ?? new MemoryAccount(clock)),
      reports: new LiveReports(clock, options.events),
      isWanted: (message) => !('replyTo' in message) || this.#requests.isWanted(message),
    });
    this.#requests = new Requests({
      self: peers.self,
      clock,
      ids,
      scheduler,
      timeouts,
      router: this.#router,
    });
    this.#link = new PeerLink({ peers, router: this.#router, requests: this.#requests, clock, log });
    this.#link.start();
  }

  publish(event: NewEvent): number {
    const channel = this.#channel(event.channel);
    return this.#router.route('events', { ...event, channel, sentAt: this.#options.clock.now() });
  }

  subscribe({ pattern, group, sink }: EventSubscribeRequest): LiveSubscription {
    const problem = patternProblem(pattern);
    if (problem !== undefined) throw new BrokerError('invalid-argument', problem);
    const real = isWild(pattern) ? pattern : this.#options.resolve(pattern as ChannelName);
    return this.#router.subscribe({ kind: 'events', pattern: real, group, sink });
  }

  request(request: NewRequest): PendingReply {
    if (this.#isClosed) throw shuttingDown();
    if (!(request.timeoutMs > 0))
      throw new BrokerError('invalid-argument', 'A request needs a timeout greater than 0');
    return this.#requests.request({ ...request, channel: this.#channel(request.channel) });
  }

  reply(replyTo: string, reply: LiveReply): void {
    this.#requests.reply(replyTo, reply);
  }

  serve({ kind, channel, group, sink }: ServeRequest): LiveSubscription {
    return this.#router.subscribe({ kind, pattern: this.#channel(channel), group, sink });
  }

  activity(kind: LiveKind): readonly LiveActivity[] {
    return this.#router.activities.list(kind);
  }

  findSubscribers(query: ConsumerQuery): SeenConsumer[] {
    return this.#router.findSubscribers(query);
  }

  async activityOfAll(kind: LiveKind): Promise<readonly LiveActivity[]> {
    const others = await this.#link.survey(kind);
    return others.length === 0 ? this.activity(kind) : addedUp([this.activity(kind), ...others]);
  }

  announced(): Promise<void> | undefined {
    return this.#link.announced();
  }

  forget(kind: LiveKind, name: ChannelName): void {
    const channel = this.#options.resolve(name);
    if (kind === 'queries') this.#requests.forgetReplies(channel);
    if (this.#router.isListenedTo(kind, channel)) return;
    this.#router.activities.forget(kind, channel);
    this.#link.forget(kind, channel);
  }

  stats(): LiveStats {
    return {
      subscribers: this.#router.subscribers,
      subscribersElsewhere: this.#router.subscribersElsewhere,
      pendingRequests: this.#requests.pending,
      published: this.#router.published,
      delivered: this.#router.deliveredCount,
      dropped: this.#router.droppedCount,
      cachedReplies: this.#requests.cachedReplies,
    };
  }

  /** Drops the cached replies to queries. */
  clearCache(): void {
    this.#requests.clearCache();
  }

  /** Ends all pending requests without a reply. */
  close(): void {
    this.#isClosed = true;
    this.#requests.close();
    this.#link.close();
  }

  #channel(name: ChannelName): ChannelName {
    const problem = channelNameProblem(name);
    if (problem !== undefined) throw new BrokerError('invalid-argument', problem);
    return this.#options.resolve(name);
  }
}
