import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { BrokerError } from '../errors.ts';
import { Activities, type Activity } from './activities.ts';
import type { BufferedMessages } from './buffered-messages.ts';
import { DeliveryTime } from './delivery-time.ts';
import { Interest } from './interest.ts';
import { LIVE_LIMITS } from './limits.ts';
import type { LiveReports } from './live-reports.ts';
import type { Forwarded, GroupKey } from './peer-messages.ts';
import { SubjectTrie, isWild } from './subject-trie.ts';
import { Subscriber, type SubscriberHost } from './subscriber.ts';
import type { LiveKind, LiveMessage, LiveRequest, LiveSink, LiveSubscription } from './types.ts';
import type { ConsumerQuery, SeenConsumer } from '../ports/consumers.ts';

/** Events and requests on their way to subscribers. */
type Message = LiveMessage | LiveRequest;

/** Sends messages and interest updates to other nodes. */
export interface RouterLink {
  forward(member: string, forwarded: Forwarded): void;
  /** Called when the number of local subscribers for a pattern and group has changed. */
  changed(interest: Interest<Message>): void;
}

type GroupsByMember = Map<string, GroupKey[]>;

const NO_SUBSCRIBERS = { reason: 'the channel has no subscribers' };
const SUBSCRIBER_LEFT = { reason: 'the subscriber left before it had read the message' };

interface Route {
  readonly kind: LiveKind;
  readonly channel: string;
  readonly interests: readonly Interest<Message>[];
  readonly activity: Activity;
}

export interface SubscribeParts {
  readonly kind: LiveKind;
  readonly pattern: string;
  readonly group: string;
  readonly sink: LiveSink<never>;
}

/** Routes a live message to every subscriber without a group, and to one member of each group. */
export class LiveRouter implements SubscriberHost<Message> {
  readonly clock: Clock;
  readonly buffered: BufferedMessages;
  readonly activities = new Activities();
  readonly reports: LiveReports;
  readonly #log: Log;
  readonly #isWanted: (message: Message) => boolean;
  readonly #interests = new Map<string, Interest<Message>>();
  readonly #trie = new SubjectTrie<Interest<Message>>();
  /** Caches the trie's matches by kind and channel. Cleared when a pattern is added or removed. */
  readonly #routes = new Map<string, Route>();
  readonly #time = new DeliveryTime();
  #lastRoute: Route | undefined;
  link: RouterLink | undefined;
  subscribers = 0;
  published = 0;
  deliveredCount = 0;
  droppedCount = 0;

  constructor(options: {
    clock: Clock;
    buffered: BufferedMessages;
    log: Log;
    reports: LiveReports;
    isWanted: (message: Message) => boolean;
  }) {
    this.clock = options.clock;
    this.buffered = options.buffered;
    this.#log = options.log;
    this.reports = options.reports;
    this.#isWanted = options.isWanted;
    this.activities.onForget = () => this.#forgetRoutes();
  }

  isWanted(message: Message): boolean {
    return this.#isWanted(message);
  }

  hasTimeFor(message: Message, subscriber: { resume(): void }): boolean {
    return this.#time.hasTimeFor(message.body.byteLength, subscriber);
  }

  delivered(message: Message, consumer: string | undefined): void {
    this.reports.delivered(message, consumer);
    this.deliveredCount++;
    const kind = 'kind' in message ? message.kind : 'events';
    const { activity } = this.#routeOf(kind, message.channel);
    activity.outMessages++;
    activity.outBytes += message.body.byteLength;
  }

  dropped(message: Message, isFirst: boolean, consumer: string | undefined): void {
    this.reports.dropped('slow-subscriber', message, {
      consumer,
      reason: 'the subscriber reads too slowly, and its buffer is full',
    });
    this.droppedCount++;
    if (isFirst)
      this.#log.warn('Dropping messages for a subscriber that reads too slowly', {
        channel: message.channel,
      });
  }

  subscribe({ kind, pattern, group, sink }: SubscribeParts): LiveSubscription {
    if (this.subscribers >= LIVE_LIMITS.subscribersMax)
      throw new BrokerError('limit', `Too many subscribers (limit ${LIVE_LIMITS.subscribersMax})`);
    const interest = this.#interestOf(kind, pattern, group);
    // Widening the type is safe, because a subscriber only gets messages of the kind that it subscribed to.
    const subscriber = new Subscriber<Message>(sink, this);
    interest.locals = [...interest.locals, subscriber];
    this.subscribers++;
    if (!isWild(pattern)) this.activities.of(kind, pattern).subscribers++;
    this.link?.changed(interest);
    return {
      resume: () => {
        this.#time.begin();
        subscriber.resume();
      },
      cancel: () => this.#cancel(interest, subscriber),
    };
  }

  #cancel(interest: Interest<Message>, subscriber: Subscriber<Message>): void {
    if (!interest.locals.includes(subscriber)) return;
    interest.locals = interest.locals.filter((other) => other !== subscriber);
    this.subscribers--;
    if (!isWild(interest.pattern)) this.activities.of(interest.kind, interest.pattern).subscribers--;
    const waiting = subscriber.takeWaiting();
    for (const message of waiting) {
      if (interest.group === '') this.reports.dropped('inactive-subscriber', message, SUBSCRIBER_LEFT);
      else if (this.isWanted(message)) this.#reroute(interest, message);
    }
    this.#removeIfEmpty(interest);
    this.link?.changed(interest);
  }

  /** Reroutes a message to another member of the group, preferably a local one. */
  #reroute(interest: Interest<Message>, message: Message): void {
    const { kind, pattern, group } = interest;
    const picked = interest.pickLocal() ?? interest.pick();
    if (picked === undefined) this.reports.dropped('inactive-subscriber', message, SUBSCRIBER_LEFT);
    else if (typeof picked !== 'string') picked.offer(message);
    else this.link?.forward(picked, { kind, message, groups: [[pattern, group]], isRerouted: true });
  }

  /** Routes a message that was published on this node. Returns the number of recipients. */
  route(kind: LiveKind, message: Message): number {
    const { interests, activity } = this.#routeOf(kind, message.channel);
    this.#time.begin();
    this.published++;
    this.reports.published(message);
    activity.lastAt = message.sentAt;
    activity.inMessages++;
    activity.inBytes += message.body.byteLength;
    let reached = 0;
    let remote: GroupsByMember | undefined;
    for (const interest of interests) {
      if (interest.group === '') {
        for (const subscriber of interest.locals) subscriber.offer(message);
        reached += interest.locals.length + interest.elsewhere;
        for (const member of interest.peers.keys())
          groupsFor((remote ??= new Map<string, GroupKey[]>()), member);
      } else {
        const picked = interest.pick();
        if (picked === undefined) continue;
        reached++;
        if (typeof picked === 'string') {
          groupsFor((remote ??= new Map<string, GroupKey[]>()), picked).push([
            interest.pattern,
            interest.group,
          ]);
        } else picked.offer(message);
      }
    }
    if (reached === 0) this.reports.dropped('unrouted', message, NO_SUBSCRIBERS);
    if (remote === undefined) return reached;
    for (const [member, groups] of remote)
      this.link?.forward(member, { kind, message, groups, isRerouted: false });
    return reached;
  }

  /** Delivers a message from another node to the subscribers without a group, and to one member of each listed group. */
  arrive({ kind, message, groups, isRerouted }: Forwarded): void {
    this.#time.begin();
    for (const interest of this.#routeOf(kind, message.channel).interests) {
      if (interest.group === '') {
        if (!isRerouted) for (const subscriber of interest.locals) subscriber.offer(message);
      } else if (
        groups.some(([pattern, group]) => pattern === interest.pattern && group === interest.group)
      ) {
        // The group's local member may have left meanwhile. A message is rerouted only once, so it cannot loop.
        const local = isRerouted ? interest.pickLocal() : undefined;
        if (local !== undefined) local.offer(message);
        else if (isRerouted) this.reports.dropped('inactive-subscriber', message, SUBSCRIBER_LEFT);
        else this.#reroute(interest, message);
      }
    }
  }

  /** Whether any node has a subscriber for exactly this name. Wildcard patterns do not count. */
  isListenedTo(kind: LiveKind, channel: string): boolean {
    const patterns: string[] = [];
    this.#trie.match(subjectOf(kind, channel), ({ pattern }) => patterns.push(pattern));
    return patterns.includes(channel);
  }

  /** The local subscribers of the matching channels, and those whose wildcards cover the channel. */
  findSubscribers({ channel, matches }: ConsumerQuery): SeenConsumer[] {
    const found = new Set([...this.#interests.values()].filter(({ pattern }) => matches(pattern)));
    this.#trie.match(subjectOf('events', channel), (interest) => found.add(interest));
    return [...found].flatMap(({ locals, group }) => locals.map(() => (group === '' ? {} : { group })));
  }

  /** Records that another node has `count` subscribers for a pattern and group. */
  setPeer(member: string, kind: LiveKind, of: { pattern: string; group: string; count: number }): void {
    const key = keyOf(kind, of.pattern, of.group);
    if (of.count === 0 && !this.#interests.has(key)) return;
    const interest = this.#interestOf(kind, of.pattern, of.group);
    interest.setPeer(member, of.count);
    this.#removeIfEmpty(interest);
  }

  forgetPeer(member: string): void {
    for (const interest of [...this.#interests.values()]) {
      if (!interest.peers.has(member)) continue;
      interest.setPeer(member, 0);
      this.#removeIfEmpty(interest);
    }
  }

  get subscribersElsewhere(): number {
    let count = 0;
    for (const { elsewhere } of this.#interests.values()) count += elsewhere;
    return count;
  }

  /** The interests that have subscribers on this node. */
  *localInterests(): Iterable<Interest<Message>> {
    for (const interest of this.#interests.values()) if (interest.locals.length > 0) yield interest;
  }

  #interestOf(kind: LiveKind, pattern: string, group: string): Interest<Message> {
    const key = keyOf(kind, pattern, group);
    let interest = this.#interests.get(key);
    if (interest === undefined) {
      interest = new Interest<Message>(kind, pattern, group);
      this.#interests.set(key, interest);
      this.#trie.add(subjectOf(kind, pattern), interest);
      this.#forgetRoutes();
    }
    return interest;
  }

  /** Removes an interest that has no subscribers left on any node. */
  #removeIfEmpty(interest: Interest<Message>): void {
    if (!interest.isEmpty) return;
    const { kind, pattern, group } = interest;
    this.#interests.delete(keyOf(kind, pattern, group));
    this.#trie.remove(subjectOf(kind, pattern), interest);
    this.#forgetRoutes();
  }

  #forgetRoutes(): void {
    this.#routes.clear();
    this.#lastRoute = undefined;
  }

  /** Remembers the last route, because consecutive lookups are usually for the same channel. */
  #routeOf(kind: LiveKind, channel: string): Route {
    const last = this.#lastRoute;
    if (last?.channel === channel && last.kind === kind) return last;
    return (this.#lastRoute = this.#findRoute(kind, channel));
  }

  #findRoute(kind: LiveKind, channel: string): Route {
    const subject = subjectOf(kind, channel);
    let route = this.#routes.get(subject);
    if (route === undefined) {
      const interests: Interest<Message>[] = [];
      this.#trie.match(subject, (interest) => interests.push(interest));
      route = { kind, channel, interests, activity: this.activities.of(kind, channel) };
      if (this.#routes.size >= LIVE_LIMITS.routesMax) this.#forgetRoutes();
      this.#routes.set(subject, route);
    }
    return route;
  }
}

function groupsFor(remote: GroupsByMember, member: string): GroupKey[] {
  return remote.getOrInsert(member, []);
}

/** The kind is the first token, so each kind has its own subtree. */
function subjectOf(kind: LiveKind, channel: string): string {
  return `${kind}.${channel}`;
}

/** Names contain no white space, so the spaces separate the parts unambiguously. */
function keyOf(kind: LiveKind, pattern: string, group: string): string {
  return `${kind} ${pattern} ${group}`;
}
