import { hasWaitingSlices, runInSlices } from '../../base/slices.ts';
import type { Clock } from '../../base/clock.ts';
import { globMatcher } from '../../base/glob.ts';
import type { MovableClock } from '../../base/movable-clock.ts';
import type { ResourceManager } from '../../connectors/kit/resources/resource-manager.ts';
import { BROKER_ITSELF } from '../../core/access/own-authority.ts';
import { OpenGate } from '../../core/access/gatekeeper.ts';
import type { OpenBroker } from '../../core/broker-types.ts';
import { channelNameProblem, type ChannelName } from '../../core/channel-name.ts';
import { BrokerError } from '../../core/errors.ts';
import { runWaiting, type WaitingSteps } from '../messages/decode/waiting-steps.ts';
import type { Tracer } from '../trace/tracer.ts';
import { waitingOf, type CopyWaiting } from '../trace/waiting.ts';
import { Backlog, type BusyQueue } from './backlog.ts';
import { ChannelMap } from './channel-map.ts';
import { aliasViewsOf, ChannelPattern, namingOf, type Naming } from './channel-pattern.ts';
import { shortened, shown } from './differences.ts';
import { doubtsAbout, requireOwnSpelling, whyImpossible } from './doubts.ts';
import { ExpectationFailed } from './expectation-failed.ts';
import { MessageSearch, type FoundMessage } from './message-search.ts';
import { nearestTo, nearLines, refusalLines, type NearMessage } from './nearest.ts';
import { IDLE_TIMEOUT_MS, TEST_API_LIMITS, type IdleQuery, type MessageQuery } from './requests.ts';
import type { RouteHost } from '../routes/host.ts';
import { blockedRoutes, withRoutes } from './busy-routes.ts';
import { requireApplicable, requireKnown, type NameParts } from './name-checks.ts';
import { resolveAddress } from '../resources/resolve-address.ts';
import type { StrictMode } from '../../core/strict/strict-mode.ts';
import type { Faults } from '../../core/faults/faults.ts';
import type { FaultInput } from '../../core/ports/faults.ts';
import { TEST_KIT_POINTS } from './strict-points.ts';
import { OpenMessages } from './open-messages.ts';
import { ReturnedMessages } from './returned-messages.ts';
import { NO_HOST } from '../../core/access/resource.ts';

/** How long the broker must stay idle. Clients may have messages on the way that it cannot see yet. */
const QUIET_MS = 50;
const IDLE_POLL_MS = 10;
/** Paused work may hold messages that are in no queue yet. It may also be unrelated, so it only extends a wait, by up to this many polls. */
const PAUSED_POLLS_MAX = 100;
/** Busy queues that an error lists. */
const BUSY_LISTED_MAX = 10;
/** The channels that resets have removed, which are remembered for errors. */
const REMOVED_MAX = 1_000;
/** How long a wait that has matched JSON in a string goes on looking for an exact match. */
const EXACT_MATCH_MS = 200;
const UNREAD = TEST_KIT_POINTS['idle-with-unread-log'];
const DELAYED = TEST_KIT_POINTS['idle-with-delay-fault'];

interface WaitsParts {
  readonly broker: OpenBroker;
  readonly tracer: Tracer;
  readonly strict: StrictMode;
  readonly faults: Faults;
  readonly clock: MovableClock;
  readonly openResources: () => Promise<ResourceManager>;
  readonly routes: Pick<RouteHost, 'running'>;
}

/** Waits for message events, on real time and without consuming anything. */
export class Waits {
  readonly returned = new ReturnedMessages();
  readonly #parts: WaitsParts;
  readonly #clock: Clock;
  readonly #backlog: Backlog;
  readonly #open: OpenMessages;
  readonly #naming: Naming;
  #removed: readonly ChannelName[] = [];
  /** Each running wait is aborted with the error that it ends with. */
  readonly #running = new Set<AbortController>();
  /** Told where each event happens. */
  readonly #watchers = new Set<(resource: string) => void>();
  #resources: Promise<ResourceManager> | undefined;

  constructor(parts: WaitsParts) {
    this.#parts = parts;
    this.#clock = parts.clock.real;
    this.#backlog = new Backlog(parts.broker, parts.tracer);
    this.#open = new OpenMessages(parts.broker, parts.tracer);
    this.#naming = namingOf(parts.broker, parts.tracer);
    parts.tracer.store.keepAliasViews((resource) => aliasViewsOf(resource, this.#naming));
    parts.tracer.internalSubscription((event) => {
      this.#backlog.observe(event);
      this.#open.observe(event);
      this.returned.observe(event);
      // A client that keeps retrying a refused send moves no message.
      if (event.event !== 'refused') for (const watcher of this.#watchers) watcher(event.resource);
    });
  }

  async forMessage(query: MessageQuery, signal?: AbortSignal): Promise<FoundMessage> {
    const { store } = this.#parts.tracer;
    const search = await this.#search(query, signal);
    if (search.found !== undefined && search.conditions.strings.wereParsed) {
      const timeoutMs = Math.min(query.timeoutMs, EXACT_MATCH_MS);
      return (await this.#search({ ...query, timeoutMs }, signal, { isExact: true })).found ?? search.found;
    }
    if (search.found !== undefined) return search.found;
    const nearest = await runWaiting(nearestTo(search, store));
    // Only a wait for a later event can fail because the message is still in a queue.
    const waiting = query.event === undefined ? [] : await this.#waitingOf(nearest);
    const channels = await this.channels();
    const meant = channels.suggestionFor(search.pattern.address.channel, search.isChannel);
    const impossible = whyImpossible(search, channels);
    const what = search.matches === 0 ? 'No message' : `Only ${search.matches} of ${query.count} events`;
    const lines = [
      `${what} matched ${describe(query)} within ${query.timeoutMs} ms.`,
      ...(meant === undefined ? [] : [`Nothing is named ${query.channel ?? ''}. Did you mean ${meant}?`]),
      ...(impossible === undefined ? [] : [impossible]),
      ...this.#removed
        .filter((name) => search.pattern.text !== '*' && search.isChannel(name) && this.#isMissing(name))
        .slice(-1)
        .map((name) => `A reset has removed ${name}. Declare it, or reset with keepResources.`),
      ...refusalLines(search, nearest),
      ...this.#doubts(search, channels).map((doubt) => `Cannot know whether that is all: ${doubt}.`),
      nearest.length === 0
        ? 'No message has been traced since the start or the last reset.'
        : 'Nearest messages:',
      ...nearest.flatMap((near) => nearLines(near, waiting)),
    ];
    throw new ExpectationFailed('timeout', lines.join('\n'), { nearest });
  }

  #waitingOf(nearest: readonly NearMessage[]): Promise<CopyWaiting[]> {
    const { broker } = this.#parts;
    const inQueues = nearest
      .flatMap(({ events }) => events)
      .map(({ event, messageId, resource }) => ({ event, messageId, resource: resource as ChannelName }))
      .filter(({ resource }) => broker.queueStats(resource) !== undefined);
    return waitingOf(inQueues, new OpenGate(broker).clientOf('', NO_HOST));
  }

  /** Rejects if a message matches, and also if none could have been found. */
  async forNoMessage(query: MessageQuery, signal?: AbortSignal): Promise<void> {
    const search = await this.#search(query, signal);
    const { found } = search;
    if (found !== undefined) {
      const what = `${found.messageId} was ${found.event} at ${found.channel}: ${shortened(found.decoded?.body ?? found.body ?? '')}`;
      const text = `Expected no message to match ${describe(query)}, but ${what}`;
      throw new ExpectationFailed('unexpected-message', text, { found });
    }
    // The channel is checked last, because it may have been created during the wait.
    const channels = await this.channels();
    requireOwnSpelling(search.pattern, channels);
    const impossible = whyImpossible(search, channels);
    if (impossible !== undefined)
      throw new BrokerError('invalid-argument', `This check could only pass: ${impossible}`);
    const doubts = this.#doubts(search, channels);
    if (doubts.length > 0)
      throw new BrokerError(
        'precondition',
        `Cannot know whether a message matched ${describe(query)}: ${doubts.join('; ')}.`,
      );
    const {
      pattern,
      conditions: { untracedProperty, missingSchema },
    } = search;
    if (missingSchema !== undefined) {
      const problem = `Cannot know whether a message matched ${describe(query)}: only its raw bytes were searched. ${missingSchema}`;
      throw new BrokerError('invalid-argument', problem);
    }
    if (untracedProperty !== undefined) {
      const problem = `Cannot know whether a message matched ${describe(query)}: the trace does not have the property ${untracedProperty}.`;
      throw new BrokerError('invalid-argument', problem);
    }
    // A send can be refused at a name that does not exist.
    if (query.event !== 'refused')
      requireKnown(pattern, this.#nameParts(channels), query.event === undefined);
  }

  /** Resolves when no message is in flight or ready, no running reader of a log lags, and no event has happened for a moment. Dead letters and what a sender has delayed do not count. */
  async untilIdle(query: IdleQuery, signal?: AbortSignal): Promise<readonly string[]> {
    const { isIdle, busy, warnings, timeoutMs } = await this.whileRunning(signal, async (ended) =>
      this.#pollUntilIdle(query, await this.#patternOf(query), ended),
    );
    if (isIdle) return warnings;
    const lines = [
      `The broker did not become idle within ${timeoutMs} ms.`,
      ...busy
        .slice(0, BUSY_LISTED_MAX)
        .map(
          ({ channel, ready, inFlight, lag }) =>
            `  ${channel}: ${lag ?? `${ready} ready, ${inFlight} in flight`}`,
        ),
    ];
    if (busy.length === 0) lines.push('Messages are still moving.');
    else if (query.channel === undefined) lines.push('To wait for some queues only, give a channel pattern.');
    throw new ExpectationFailed('timeout', lines.join('\n'), { busy });
  }

  /** Rejects if a fault would never apply, as on a message group or on another spelling of a channel that exists. */
  async checkFault(fault: FaultInput, pattern: ChannelPattern): Promise<void> {
    const { text, isGroup } = pattern;
    const channels = await this.channels();
    requireOwnSpelling(
      isGroup ? { text, matches: globMatcher(text) } : pattern,
      channels,
      'this fault would never apply',
    );
    requireApplicable(fault, pattern, channels);
  }

  async checkTraced(channel: string): Promise<void> {
    const address = resolveAddress(channel, this.#parts.broker, await this.#manager());
    requireKnown(new ChannelPattern(channel, this.#naming, address), this.#nameParts(await this.channels()));
  }

  /** Forgets what has happened. Call it when the broker has been emptied, with the queues and logs that it had before. */
  clear(before: readonly ChannelName[]): void {
    this.#removed = [...this.#removed, ...before].filter((name) => this.#isMissing(name)).slice(-REMOVED_MAX);
    this.#open.clear();
    this.returned.clear();
    this.#parts.tracer.clear();
    this.#backlog.clear();
  }

  /** Ends all running waits. */
  stop(): void {
    for (const wait of this.#running)
      wait.abort(new BrokerError('draining', 'The broker was stopped during the wait.'));
  }

  /** Resolves when the search has found its message, or has read every event up to the timeout. */
  #search(
    query: MessageQuery,
    signal: AbortSignal | undefined,
    { isExact = false } = {},
  ): Promise<MessageSearch> {
    const { store } = this.#parts.tracer;
    return this.whileRunning(signal, async (ended) => {
      const search = new MessageSearch(query, await this.#patternOf(query), store);
      search.conditions.strings.mayParse = !isExact;
      search.decoders = (await this.#manager()).decodersFor(BROKER_ITSELF);
      ended.throwIfAborted();
      return new Promise<MessageSearch>((resolve, reject) => {
        let end = Infinity;
        let isSearching = false;
        function* steps(): WaitingSteps {
          while (!ended.aborted && (yield* search.step(Math.min(end, store.next)))) yield;
          isSearching = false;
          if (!ended.aborted && (search.found !== undefined || end < Infinity)) resolve(search);
        }
        const wake = (): void => {
          if (isSearching) return;
          isSearching = true;
          runWaiting(steps()).catch((error: unknown) => reject(BrokerError.from(error)));
        };
        const unfollow = store.follow(wake);
        const timer = this.#clock.after(query.timeoutMs, () => {
          end = store.next;
          wake();
        });
        ended.addEventListener('abort', () => {
          unfollow();
          timer.cancel();
        });
        wake();
      });
    });
  }

  async #pollUntilIdle(
    query: IdleQuery,
    pattern: ChannelPattern,
    ended: AbortSignal,
  ): Promise<{
    isIdle: boolean;
    busy: readonly BusyQueue[];
    warnings: readonly string[];
    timeoutMs: number;
  }> {
    const { matches } = pattern;
    const { strict, faults } = this.#parts;
    const startedAt = this.#clock.now();
    let timeoutMs = query.timeoutMs ?? IDLE_TIMEOUT_MS.queues;
    let channels = query.channel === undefined ? undefined : await this.channels();
    let fed = channels?.fedBy(matches);
    const isChannel = (name: string): boolean => matches(name) || fed?.has(name) === true;
    let quietPolls = 0;
    let pausedPolls = 0;
    const watcher = (resource: string): void => {
      if (isChannel(resource)) quietPolls = 0;
    };
    if (!ended.aborted) this.#watchers.add(watcher);
    ended.addEventListener('abort', () => this.#watchers.delete(watcher));
    for (;;) {
      await new Promise<void>((resolve) => this.#clock.after(IDLE_POLL_MS, resolve));
      ended.throwIfAborted();
      const isLate = this.#clock.now() >= startedAt + timeoutMs + QUIET_MS;
      const isLast = isLate || (quietPolls + 1) * IDLE_POLL_MS >= QUIET_MS;
      // The channel may have been created, or have got a subscription, during the wait.
      if (isLast && channels !== undefined) fed = (channels = await this.channels()).fedBy(matches);
      // Without a channel, the topics that an application only writes to would never be idle.
      const unread = pattern.text === '*' ? [] : this.#open.unreadLogs(isChannel);
      const logs = [...(await this.#backlog.busyLogs(isChannel)), ...(strict.enforces(UNREAD) ? unread : [])];
      if (logs.length > 0 && !isLate) timeoutMs = query.timeoutMs ?? IDLE_TIMEOUT_MS.logs;
      const lagging = [
        ...logs,
        ...this.#open.unansweredRequests(isChannel),
        ...(await blockedRoutes(this.#parts.routes, this.#parts.broker, isChannel)),
        ...this.#backlog.heldQueues(faults, 'reorder', isChannel),
        ...(strict.enforces(DELAYED) ? this.#backlog.heldQueues(faults, 'delay', isChannel) : []),
      ];
      const busy = withRoutes(
        [...this.#backlog.busyQueues(isChannel), ...lagging],
        this.#parts.routes,
        isChannel,
      );
      const isPushing = query.channel === undefined && this.#parts.clock.work.size > 0;
      quietPolls = busy.length > 0 || isPushing ? 0 : quietPolls + 1;
      if (quietPolls > 1 && hasWaitingSlices() && pausedPolls++ < PAUSED_POLLS_MAX) quietPolls--;
      // A slow machine may reach the timeout before it has polled often enough.
      const isIdle = quietPolls * IDLE_POLL_MS >= QUIET_MS || (isLate && quietPolls > 0);
      if (isIdle) {
        if (channels !== undefined) {
          requireOwnSpelling(pattern, channels);
          requireKnown(pattern, this.#nameParts(channels));
        }
        return { isIdle, busy, warnings: this.#warnOfUncounted(unread, isChannel), timeoutMs };
      }
      if (isLate) return { isIdle, busy, warnings: [], timeoutMs };
    }
  }

  /** The warnings of an idle broker for the work that only a strict point would have waited for. */
  #warnOfUncounted(unread: readonly BusyQueue[], isChannel: (name: string) => boolean): readonly string[] {
    const { strict, faults } = this.#parts;
    return [
      ...unread.map(({ channel, ready }) =>
        strict.hit(
          UNREAD,
          channel,
          `${channel} counts as idle, although nobody has read ${ready} of its records. Call waitForConsumer first.`,
        ),
      ),
      ...this.#backlog
        .heldQueues(faults, 'delay', isChannel)
        .map(({ channel }) =>
          strict.hit(
            DELAYED,
            channel,
            `${channel} counts as idle, although a delay fault holds a message back. Move the clock first.`,
          ),
        ),
    ];
  }

  /** Runs a wait until it ends, its client goes away or the broker stops. `ended` is aborted in each of these cases. */
  async whileRunning<T>(
    signal: AbortSignal | undefined,
    run: (ended: AbortSignal) => Promise<T>,
  ): Promise<T> {
    if (this.#running.size >= TEST_API_LIMITS.waitsMax)
      throw new BrokerError(
        'unavailable',
        `Too many waits at once: the limit is ${TEST_API_LIMITS.waitsMax}.`,
      );
    const wait = new AbortController();
    this.#running.add(wait);
    signal?.addEventListener('abort', () =>
      wait.abort(new BrokerError('unavailable', 'The wait was cancelled.')),
    );
    try {
      return await new Promise<T>((resolve, reject) => {
        wait.signal.addEventListener('abort', () => reject(wait.signal.reason as Error));
        run(wait.signal).then(resolve, reject);
      });
    } finally {
      this.#running.delete(wait);
      wait.abort();
    }
  }

  #patternOf({ channel = '*' }: IdleQuery): Promise<ChannelPattern> {
    if (!this.#parts.tracer.rule.enable)
      throw new BrokerError(
        'precondition',
        'Cannot wait for messages, because tracing is off. Set TRACE_ENABLE=true.',
      );
    return this.resolve(channel);
  }

  /** Rejects with `invalid-argument` for a text that is neither a pattern nor an address. */
  async resolve(channel: string): Promise<ChannelPattern> {
    const address = resolveAddress(channel, this.#parts.broker, await this.#manager());
    const fault = channelNameProblem(address.channel.replaceAll('*', 'x'));
    if (fault !== undefined)
      throw new BrokerError(
        'invalid-argument',
        `channel: must be a channel name, in which * stands for any text, but ${fault}`,
      );
    return new ChannelPattern(channel, this.#naming, address);
  }

  #isMissing(name: ChannelName): boolean {
    return (this.#parts.broker.queueStats(name) ?? this.#parts.broker.logStats(name)) === undefined;
  }

  #nameParts(channels: ChannelMap): NameParts {
    return { channels, store: this.#parts.tracer.store };
  }

  #manager(): Promise<ResourceManager> {
    return (this.#resources ??= this.#parts.openResources());
  }

  async channels(): Promise<ChannelMap> {
    const manager = await this.#manager();
    return runInSlices(ChannelMap.read({ ...this.#parts, manager }));
  }

  #doubts(search: MessageSearch, channels: ChannelMap): readonly string[] {
    return doubtsAbout(search, { tracer: this.#parts.tracer, channels, untraced: this.#backlog.untraced });
  }
}

function describe({ timeoutMs: _timeoutMs, count: _count, ...conditions }: MessageQuery): string {
  return shown(conditions);
}
