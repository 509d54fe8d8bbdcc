import { labelOf } from '../../connectors/kit/resources/resource-manager.ts';
import { nameOf } from '../../core/access/principal.ts';
import type { Resource } from '../../connectors/kit/resources/resources.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { BrokerError } from '../../core/errors.ts';
import type { RouteBatch, RouteSource, Taken } from './endpoints.ts';
import { LogReader } from './log-reader.ts';
import type { Reading } from './message.ts';
import { clientOf, isReadDirectly, requireEndpoint, requirementOf } from './names.ts';
import type { RouteParts } from './parts.ts';
import { QueueReader } from './queue-reader.ts';
import { routeLabel, type RouteRecord } from './records.ts';
import {
  followInternalSubscriptions,
  storeBuiltIn,
  internalSubscriptionNames,
  internalSubscriptionOf,
  type Subscribed,
} from './internal-subscriptions.ts';
import { readPlain } from '../../connectors/kit/portable/message.ts';
import type { InternalSubscription } from '../../connectors/kit/resources/route-endpoints.ts';
import { realTime, type Timer } from '../../base/clock.ts';
import type { NameWatch } from './name-watch.ts';
import type { Readers } from './readers.ts';
import type { ResolvedEndpoints } from './resolved-endpoints.ts';
import { choosePlace } from './place.ts';

/** The wait before a route tries a failed change again, or repairs an internal subscription whose deletion may be the first step of its source's. */
export const RETRY_MS = 500;

/** What a route reads at the moment. */
interface Plan extends Omit<Reading, 'parts'> {
  /** One queue, or the logs. */
  readonly channels: readonly ChannelName[];
  readonly internalSubscription: InternalSubscription | undefined;
}

/** A source in this broker. The resource may come, go and gain partitions while the route runs. */
export class LocalSource implements RouteSource {
  /** The resource that had the source's name at the last `follow`. */
  resource: Resource | undefined;
  /** Called after each `follow`. */
  onFollowed: (() => void) | undefined;
  readonly record: RouteRecord;
  readonly #parts: RouteParts;
  readonly #ends: ResolvedEndpoints;
  readonly #watch: NameWatch;
  readonly #readers: Readers;
  #problem: BrokerError | undefined;
  #retry: Timer | undefined;
  #readsFormerInternalSubscription = false;
  #plan: Plan | undefined;
  /** The queue of its internal subscription, which also fills while the route may not read it. */
  #copies: ChannelName | undefined;
  #reader: { readonly plan: Plan; readonly source: RouteSource } | undefined;
  /** Ends the running `take`. It is set from the start of a `take` until its batch is released. */
  #taking: AbortController | undefined;
  #following: Promise<void> = Promise.resolve();
  #isFollowQueued = false;
  #isClosed = false;

  constructor(parts: RouteParts, ends: ResolvedEndpoints, watch: NameWatch, readers: Readers) {
    this.#parts = parts;
    this.record = ends.record;
    this.#ends = ends;
    this.#watch = watch;
    this.#readers = readers;
  }

  /** Why nothing can be read. */
  get problem(): BrokerError | undefined {
    return this.#problem ?? (this.#plan && this.#problemWithTopics(this.#plan));
  }

  /** False if only a `follow` can give it something to read. */
  get isOpen(): boolean {
    return this.#plan !== undefined;
  }

  /** The queue or logs whose counts `backlog` reads. */
  get channels(): readonly ChannelName[] {
    return this.#plan?.channels ?? (this.#copies === undefined ? [] : [this.#copies]);
  }

  get readsLog(): boolean {
    return this.#plan?.resource.usesLog === true;
  }

  /** Looks the ends up again, and opens or closes the internal subscriptions. Never rejects. */
  follow(): Promise<void> {
    if (this.#isFollowQueued) return this.#following;
    this.#isFollowQueued = true;
    return (this.#following = this.#following.then(async () => {
      this.#isFollowQueued = false;
      if (this.#isClosed) return;
      try {
        await this.#follow();
        await this.#ends.followTarget(() => this.hasBacklog());
        this.#ends.moveTo(choosePlace(this.#parts, this.#ends.record, this));
      } catch (error) {
        this.#problem = BrokerError.from(error);
        this.#followLater();
      }
      // The route also runs during a resource alarm, which refuses this.
      await this.#ends.store().catch(this.#followLater);
      this.onFollowed?.();
    }));
  }

  async take(signal: AbortSignal, max: number): Promise<RouteBatch | undefined> {
    // A former internal subscription can be seen to be empty only while no batch is out.
    if (this.#readsFormerInternalSubscription) await this.follow();
    const taking = (this.#taking = new AbortController());
    const abort = (): void => taking.abort();
    signal.addEventListener('abort', abort);
    // Its last messages may expire instead of arriving.
    const timer = this.#readsFormerInternalSubscription
      ? realTime(this.#parts.clock).after(RETRY_MS, abort)
      : undefined;
    let batch: RouteBatch | undefined;
    try {
      await this.#applyPlan();
      if (this.#reader === undefined && this.problem !== undefined) throw this.problem;
      batch = signal.aborted ? undefined : await this.#reader?.source.take(taking.signal, max);
    } finally {
      timer?.cancel();
      signal.removeEventListener('abort', abort);
      if (batch === undefined) this.#taking = undefined;
    }
    return batch && this.#tracked(batch);
  }

  backlog(): number {
    if (this.#reader !== undefined) return this.#reader.source.backlog();
    return this.#copies === undefined ? 0 : (this.#parts.broker.queueStats(this.#copies)?.ready ?? 0);
  }

  async hasBacklog(): Promise<boolean> {
    await this.#parts.broker.refresh(this.channels);
    return this.backlog() > 0;
  }

  async close(isRemoved: boolean): Promise<void> {
    this.#isClosed = true;
    await this.#following;
    this.#retry?.cancel();
    this.#watch.listen(this.#followNow, []);
    this.#watch.listen(this.#followLater, []);
    this.#readers.set(this, undefined);
    await this.#reader?.source.close(isRemoved);
  }

  readonly #followNow = (): void => void this.follow();

  readonly #followLater = (): void => {
    this.#retry ??= realTime(this.#parts.clock).after(RETRY_MS, () => {
      this.#retry = undefined;
      this.#followNow();
    });
  };

  #tracked(batch: RouteBatch): RouteBatch {
    return {
      ...batch,
      ...(this.record.owner !== undefined && { forbidden: () => this.#forbiddenAmong(batch.messages) }),
      release: () => batch.release().finally(() => (this.#taking = undefined)),
    };
  }

  /** Rights may have changed since the last `follow`, and since the messages were copied. */
  #forbiddenAmong(messages: readonly Taken[]): ReadonlySet<Taken> {
    const client = clientOf(this.#parts, this.record);
    if (this.resource !== undefined && !client.may(requirementOf(this.resource, 'read')))
      requireEndpoint(this.#parts, this.record, this.#ends.source);
    const internalSubscription = this.#reader?.plan.internalSubscription;
    return new Set(
      messages.filter(({ stored }) => {
        const channel = internalSubscription?.topicOf?.(stored.message);
        return channel !== undefined && !client.may({ kind: 'queue', access: 'read', channel });
      }),
    );
  }

  #problemWithTopics({ internalSubscription, resource }: Plan): BrokerError | undefined {
    if (internalSubscription?.skipsAll?.(resource.channel) !== true) return undefined;
    return new BrokerError(
      'forbidden',
      `Its owner ${nameOf(this.record.owner ?? '')} may read its filter, but not the topics that match it, so their messages are skipped.`,
    );
  }

  async #follow(): Promise<void> {
    const parts = this.#parts;
    const { record } = this;
    await storeBuiltIn(parts, this.#ends.source);
    if (this.#ends.mayBeHalfCreated) await parts.broker.change([]);
    const { source, names } = this.#ends.resolve();
    this.resource = source;
    this.#watch.listen(this.#followNow, names);
    this.#readers.set(this, source);
    const subscribed = await followInternalSubscriptions(parts, record, source);
    this.#watch.listen(this.#followLater, internalSubscriptionNames(parts, record.id));
    const problem = this.#problemWith(source);
    const direct = source && isReadDirectly(parts, source) ? source : undefined;
    // The copies that a deleted source has left in its internal subscription are still delivered.
    const resource =
      source === undefined || problem === undefined ? (subscribed?.queue ?? direct) : undefined;
    const plan = resource && (await this.#planOf(resource, subscribed));
    this.#copies = subscribed?.queue.channel;
    this.#problem = problem;
    if (subscribed?.isFormer === true && !this.#readsFormerInternalSubscription) this.#taking?.abort();
    this.#readsFormerInternalSubscription = subscribed?.isFormer === true;
    if (plan?.channels.join() === this.#plan?.channels.join() && resource?.kind === this.#plan?.resource.kind)
      return;
    this.#plan = plan;
    if (this.#taking === undefined) await this.#applyPlan();
    else this.#taking.abort();
  }

  async #planOf(resource: Resource, subscribed: Subscribed | undefined): Promise<Plan> {
    const collection = this.#parts.manager.collection(subscribed?.kind ?? resource.kind);
    const source = subscribed === undefined ? resource : collection.get(subscribed.source);
    return {
      resource,
      read: (await collection.routeEndpoint?.reader?.()) ?? readPlain,
      topic: source?.role === 'queue' ? undefined : source,
      internalSubscription: subscribed && collection.routeEndpoint?.internalSubscription,
      endedAt: subscribed?.endedAt,
      channels: channelsOf(resource),
    };
  }

  #problemWith(source: Resource | undefined): BrokerError | undefined {
    const parts = this.#parts;
    const { record } = this;
    try {
      requireEndpoint(parts, record, this.#ends.source);
    } catch (error) {
      const problem = BrokerError.from(error);
      // No change announces the end of a doubt about the leadership.
      if (problem.kind === 'unavailable') throw problem;
      return problem;
    }
    if (source === undefined) return undefined;
    if (internalSubscriptionOf(parts, source.kind) !== undefined) return undefined;
    const isRunning = parts.manager.isRunning(source.kind);
    if (
      !isReadDirectly(parts, source) ||
      (!isRunning && parts.manager.prefixOf(source.channel) !== undefined)
    )
      return new BrokerError('unavailable', `Cannot read ${labelOf(source)}. Is its connector enabled?`);
    const rival = source.role === 'queue' ? this.#readers.rivalOf(record, source) : undefined;
    return rival === undefined ? undefined : secondRoute(source, rival);
  }

  /** Runs only while no batch is out. */
  async #applyPlan(): Promise<void> {
    const [plan, old] = [this.#plan, this.#reader];
    if (old?.plan === plan) return;
    // A log allows one reader for each position, so the old reader is closed first.
    const closed = old?.source.close(false);
    this.#reader = plan && { plan, source: this.#readerOf(plan) };
    await closed;
  }

  #readerOf({ channels, ...plan }: Plan): RouteSource {
    const reading = { parts: this.#parts, ...plan };
    return plan.resource.usesLog
      ? new LogReader(reading, this.record, channels)
      : new QueueReader(reading, routeLabel(this.record));
  }
}

/** Two routes would each get a part of the messages, and a filter would drop those that were meant for the other. */
export function secondRoute(queue: Resource, rival: string): BrokerError {
  return new BrokerError(
    'precondition',
    `The route '${rival}' already moves the messages of ${labelOf(queue)}. To reach several targets, route the queue to a topic, and the topic to each of them.`,
  );
}

function channelsOf({ partitions, partition, channel }: Resource): readonly ChannelName[] {
  const all = partitions?.() ?? [channel];
  return partition === undefined ? all : all.slice(partition, partition + 1);
}
