import type { Clock } from '../../base/clock.ts';
import type { IdSource } from '../../base/ids.ts';
import type { Log } from '../../base/log.ts';
import { MemoryAccount } from '../../base/memory/account.ts';
import type { Scheduler, Timeouts } from '../../base/scheduler.ts';
import { channelNameProblem, type ChannelName } from '../channel-name.ts';
import { BrokerError, shuttingDown } from '../errors.ts';
import type { LivePeers } from '../ports/live-peers.ts';
import { addedUp } from './activities.ts';
import { BufferedMessages } from './buffered-messages.ts';
import { PeerLink } from './peer-link.ts';
import { Requests } from './requests.ts';
import { LiveRouter } from './router.ts';
import { isWild, patternProblem } from './subject-trie.ts';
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
} from './types.ts';
import type { MessageEvents } from '../ports/observer.ts';
import { LiveReports } from './live-reports.ts';
import type { ConsumerQuery, SeenConsumer } from '../ports/consumers.ts';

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
