import { setTimeout } from 'node:timers/promises';
import { describeError } from '../../../core/errors.ts';
import { realTime, type Clock, type Timer } from '../../../base/clock.ts';
import { pause } from '../../kit/delivery/pause.ts';
import { channelOf } from '../mapping/queue-channel.ts';
import type { ConnectionContext } from '../connection/context.ts';
import { propertiesByName } from '../mapping/neutral-view.ts';
import { clusterNameOf } from '../topology/cluster-name.ts';
import { CopyQueue } from './copy-queue.ts';
import { ANY_MESSAGE, CYCLE, Cycles } from './cycles.ts';
import { SHOVEL_LIMITS } from './limits.ts';
import { LocalSession } from './local-session.ts';
import { copyBindingOf, type ShovelPlan, planOf, type EndpointPlan } from './plan.ts';
import { type ShovelStatus, type ShovelRecord, SHOVEL_KIND } from '../model/shovels.ts';
import { rewrite } from './rewrite.ts';
import { ensureQueue, type ShovelSession } from './session.ts';
import { Transfer } from './transfer.ts';
import type { ShovelUri } from './uri.ts';
import type { Worker } from '../../kit/delivery/worker-kind.ts';
import type { RunAsUser, PauseState } from '../../kit/delivery/run-as-user.ts';
import { ACCESSES } from '../../../core/access/resource.ts';
import { need, type Need } from '../../kit/access/declarations.ts';
import type { ImportedUsers } from '../access/imported-users.ts';
import type { RegistryEntry } from '../../../core/registry/types.ts';
import { ownBrokerOf } from '../../../core/access/own-authority.ts';
import { principalOfOwner } from '../../../core/access/owner.ts';

interface Endpoint {
  readonly title: 'source' | 'destination';
  readonly plan: EndpointPlan;
  uri: ShovelUri;
  /** Set while the endpoint works. */
  session: ShovelSession | undefined;
  /** Why its last session ended. */
  problem: string | undefined;
}

/** An endpoint in this broker is a session like a client's. */
export interface ShovelContext extends ConnectionContext {
  readonly importedUsers: ImportedUsers;
}

const STOP_POLL_MS = 5;

/** A running shovel. Each endpoint has its own loop of connections, so that a failure of one does not make the other start again. */
export class Shovel implements Worker<unknown> {
  readonly record: ShovelRecord;
  /** Resolves when a source exchange in this broker is being collected from, or the first attempt at that has failed. */
  readonly prepared: Promise<void>;
  #onPrepared = (): void => undefined;
  readonly #definition: RegistryEntry<ShovelRecord>;
  /** While its owner lacks a right, it makes no connection. */
  readonly #rights: PauseState;
  readonly #pausedFor: string | undefined;
  readonly #restart: () => void;
  readonly #context: ShovelContext;
  readonly #clock: Clock;
  readonly #plan: ShovelPlan;
  readonly #source: Endpoint;
  readonly #destination: Endpoint;
  readonly #transfer: Transfer;
  /** Undefined if the source is a queue. */
  readonly #copyQueue: CopyQueue | undefined;
  readonly #closing = new AbortController();
  readonly #loops: Promise<unknown>;
  #closed: Promise<void> | undefined;
  #finishing: Promise<void> | undefined;
  #stopped: Promise<void> | undefined;
  /** The source's session, from the moment at which it asks for messages. */
  #consuming: ShovelSession | undefined;
  /** A stop waits for the last deliveries of another broker. */
  #isCancelling = false;
  #forwarded = 0;
  #remaining: number;
  #since: number;
  #logged: string | undefined;
  /** How long a stop may wait for this broker's own writes, if that is longer than for another broker's. */
  graceMs = 0;

  constructor(
    context: ShovelContext,
    definition: RegistryEntry<ShovelRecord>,
    rights: PauseState,
    restart: () => void,
  ) {
    const record = definition.value;
    const plan = planOf(record.value);
    const endpointOf = (title: Endpoint['title']): Endpoint => ({
      title,
      plan: plan[title],
      uri: plan[title].uris[0],
      session: undefined,
      problem: undefined,
    });
    this.record = record;
    this.#context = context;
    this.#clock = realTime(context.clock);
    this.#plan = plan;
    this.#source = endpointOf('source');
    this.#destination = endpointOf('destination');
    this.#definition = definition;
    const binding = copyBindingOf(plan, record.copyQueue);
    this.#copyQueue = binding && new CopyQueue(context, definition, binding, plan.source.queueArguments);
    this.#rights = rights;
    this.#pausedFor = rights.reason;
    this.#restart = restart;
    this.#remaining = typeof plan.deleteAfter === 'number' ? plan.deleteAfter : Infinity;
    this.#since = context.clock.now();
    const passage = () => ({
      clusterName: clusterNameOf(context.broker.registry),
      sourceUri: this.#source.uri.shown,
      destinationUri: this.#destination.uri.shown,
      now: context.clock.now(),
    });
    this.#transfer = new Transfer({
      ...plan,
      clock: this.#clock,
      rewrite: (message) => rewrite(message, plan, record, passage),
      leadsBack: (message) =>
        plan.destination.queue === undefined && Cycles.of(context.topology).leadsBack(plan, message),
      // The queue may have been deleted. If it cannot be declared, the next refusal says so again.
      beforeRetry: (session) => this.#prepareDestination(session).then(undefined, () => undefined),
      onOutcome: (isConfirmed) => (isConfirmed ? this.#onForwarded() : this.#log(this.#transfer.problem)),
    });
    this.prepared = new Promise((resolve) => (this.#onPrepared = resolve));
    if (plan.source.exchange === undefined || this.#source.uri.remote !== undefined) this.#onPrepared();
    this.#destination.problem = rights.reason;
    if (rights.reason !== undefined) this.#closing.abort();
    this.#loops = Promise.all([
      this.#keepConnected(this.#source, (session) => this.#serveSource(session)),
      this.#keepConnected(this.#destination, (session) => this.#serveDestination(session)),
    ]);
  }

  status(): ShovelStatus {
    const [source, destination] = [this.#source, this.#destination];
    const failure = destination.problem ?? source.problem;
    const isRunning = source.session !== undefined && destination.session !== undefined;
    return {
      state: failure !== undefined ? 'terminated' : isRunning ? 'running' : 'starting',
      since: this.#since,
      reason: destination.problem ?? this.#transfer.problem ?? source.problem,
      isBlocked: destination.session?.isBlocked === true,
      sourceUri: source.uri.shown,
      destinationUri: destination.uri.shown,
      forwarded: this.#forwarded,
      pending: this.#transfer.size,
      remaining: this.#remaining,
    };
  }

  /** It starts again whenever its owner gains or loses a right that it needs. */
  update(): void {
    if (this.#closed === undefined && this.#rights.reason !== this.#pausedFor) this.#restart();
  }

  stop(): Promise<void> {
    return (this.#stopped ??= this.#stop());
  }

  async #stop(): Promise<void> {
    await (this.#finishing ?? (this.#closed ??= this.#close()));
    await this.cleanUp();
  }

  /** After a stop: deletes the queue of a source exchange, if the registry's definition no longer has it. Only a removal deletes a backlog. */
  async cleanUp(): Promise<void> {
    const now = this.#context.broker.registry.get<ShovelRecord>(SHOVEL_KIND, this.#definition.key);
    const isKept = now !== undefined && this.#copyQueue?.isUsedBy(now.value) === true;
    if (!isKept) await this.#deleteCopyQueue(now !== undefined);
  }

  /**
   * Call it when the shovel has moved as many messages as `src-delete-after` asks for. The definition is deleted after the acknowledgements
   * have been sent, so whoever sees it gone finds the source settled.
   */
  #finish(): void {
    if (this.#closed !== undefined) return;
    const { key, version } = this.#definition;
    const remove = async (): Promise<void> => {
      await (this.#closed = this.#close());
      await ownBrokerOf(this.#context).change([{ do: 'remove', kind: SHOVEL_KIND, key, expected: version }]);
    };
    this.#finishing = remove().catch((error: unknown) =>
      this.#context.log.error('Failed to delete a shovel that has finished', { shovel: key, error }),
    );
  }

  /** Waits a short time for the deliveries and confirms that are due, so that a stop neither repeats a message nor uses up its last delivery. */
  async #close(): Promise<void> {
    const cancelled = this.#consuming?.cancel?.();
    this.#isCancelling = cancelled !== undefined;
    void cancelled?.catch(() => undefined).then(() => (this.#isCancelling = false));
    // The caller may be in the middle of settling a message.
    await Promise.resolve();
    const { uri, session } = this.#destination;
    const waitMs = Math.max(
      SHOVEL_LIMITS.stopStepMs,
      uri.remote === undefined && session?.isBlocked !== true ? this.graceMs : 0,
    );
    const isDue = (ms: number): boolean =>
      this.#transfer.isBusy || (this.#isCancelling && ms < SHOVEL_LIMITS.stopStepMs);
    // Unlike the clock's timers, this one keeps a stopping process alive.
    for (let ms = 0; isDue(ms) && ms < waitMs; ms += STOP_POLL_MS) await setTimeout(STOP_POLL_MS);
    this.#closing.abort();
    await this.#loops;
    this.#reportLost();
  }

  /** With `on-publish` or `no-ack`, the source no longer has the messages that the shovel still holds. */
  #reportLost(): void {
    const { events, clock, topology } = this.#context;
    const { name, vhost, copyQueue = '' } = this.record;
    for (const { properties } of this.#transfer.takeAcknowledged())
      events.drop('delivery-failed', () => ({
        at: clock.now(),
        resource: channelOf(topology.mapping, vhost, this.#plan.source.queue ?? copyQueue),
        messageId: propertiesByName(properties)['message-id'] ?? '',
        reason: `shovel '${name}' stopped before its destination confirmed it, and its ack-mode is ${this.#plan.ackMode}`,
      }));
  }

  async #keepConnected(
    endpoint: Endpoint,
    serve: (session: ShovelSession) => Promise<string>,
  ): Promise<void> {
    const { signal } = this.#closing;
    const { reconnectDelayMs } = this.#plan;
    const { uris } = endpoint.plan;
    for (let attempt = 0, failures = 0; ; attempt++) {
      const [forwarded, startedAt] = [this.#forwarded, this.#clock.now()];
      endpoint.uri = uris[attempt % uris.length] ?? uris[0];
      const reason = await this.#withSession(endpoint, signal, serve).catch(describeError);
      if (endpoint === this.#source) this.#onPrepared();
      if (signal.aborted) return;
      if (endpoint.problem === undefined) this.#since = this.#context.clock.now();
      endpoint.problem = `The ${endpoint.title} ${endpoint.uri.shown} failed: ${reason}`;
      this.#log(endpoint.problem);
      if (reconnectDelayMs === 0) {
        this.#closing.abort();
        return;
      }
      const delayMsMax = Math.max(reconnectDelayMs, SHOVEL_LIMITS.reconnectDelayMsMax);
      const hasWorked = this.#forwarded > forwarded || this.#clock.now() - startedAt > 2 * delayMsMax;
      failures = hasWorked ? 0 : failures + 1;
      const rounds = Math.floor(Math.max(failures - 1, 0) / uris.length);
      await pause(this.#clock, Math.min(reconnectDelayMs * 2 ** rounds, delayMsMax), signal);
    }
  }

  /** Opens a session, and closes it when `use` has ended or the signal fires. */
  async #withSession<T>(
    endpoint: Endpoint,
    signal: AbortSignal,
    use: (session: ShovelSession) => Promise<T>,
  ): Promise<T> {
    signal.throwIfAborted();
    const session = await this.#open(endpoint.uri, signal);
    const close = (): void => void session.close();
    signal.addEventListener('abort', close);
    try {
      signal.throwIfAborted();
      return await use(session);
    } finally {
      endpoint.session = undefined;
      signal.removeEventListener('abort', close);
      await session.close();
    }
  }

  async #open({ vhost, remote }: ShovelUri, signal: AbortSignal): Promise<ShovelSession> {
    const name = `Shovel ${this.record.name}`;
    if (remote === undefined)
      return LocalSession.open(this.#context, {
        vhost,
        name,
        // A stopped shovel only deletes its own queue, which needs no right.
        owner: this.#closing.signal.aborted ? undefined : this.record.owner,
        isMoving: () => this.#source.uri.remote === undefined,
      });
    const { RemoteSession } = await import('./remote-session.ts');
    return RemoteSession.open(
      { remote, vhost, name, allowed: this.#context.config.shovelAllow },
      this.#clock,
      signal,
    );
  }

  async #serveSource(session: ShovelSession): Promise<string> {
    const { source, destination, consumerName, consumerArguments, deleteAfter, prefetch } = this.#plan;
    if (source.queue !== undefined) await ensureQueue(session, source.queue, source);
    const queue =
      source.queue ?? (await this.#copyQueue?.open(session, this.#source.uri.remote === undefined));
    this.#onPrepared();
    if (queue === undefined) return session.ended;
    // Each delivery that cannot be passed on counts towards the source's delivery limit, and is kept from other consumers.
    const ended = await this.#untilReady(session, queue);
    if (ended !== undefined) return ended;
    if (deleteAfter === 'queue-length')
      this.#remaining = ((await session.countReady(queue)) ?? 0) + this.#transfer.size;
    this.#consuming = session;
    const cycles = Cycles.of(this.#context.topology);
    const forget = cycles.add(this.#plan, queue);
    const watch =
      queue === this.record.replacedQueue || this.#copyQueue?.needsReplacing === true
        ? this.#poll(session, queue, SHOVEL_LIMITS.replacedQueuePollMs, () => this.#replaceQueue(session))
        : undefined;
    try {
      if (destination.queue !== undefined && cycles.leadsBack(this.#plan, ANY_MESSAGE))
        return `nothing is moved to queue '${destination.queue}', because ${CYCLE}`;
      if (this.#remaining === 0) this.#finish();
      else
        await session.consume({
          queue,
          consumerTag: consumerName,
          arguments: consumerArguments,
          prefetch: Math.min(prefetch, this.#remaining),
          deliver: (message, acknowledge) => {
            // The source requeues what is not taken when the session closes.
            if (
              this.#consuming === session &&
              (this.#closed === undefined || this.#isCancelling) &&
              this.#transfer.size < this.#remaining
            )
              this.#transfer.add(message, acknowledge);
          },
        });
      return await this.#whileWorking(this.#source, session);
    } finally {
      this.#consuming = undefined;
      watch?.cancel();
      forget();
      this.#transfer.forgetUnacknowledged();
    }
  }

  /** Takes the next step in replacing the queue that it reads, which has no ready message. */
  async #replaceQueue(session: ShovelSession): Promise<void> {
    if (this.#closed !== undefined) return;
    if (this.#copyQueue?.needsReplacing === true)
      await this.#copyQueue.replaceIfDrained(session, async () => {
        const isPending = this.#transfer.watchPresent();
        for (let ms = 0; isPending() && ms < SHOVEL_LIMITS.stopStepMs; ms += STOP_POLL_MS)
          await setTimeout(STOP_POLL_MS);
        return !isPending() && this.#consuming === session && this.#closed === undefined;
      });
    else if (this.#transfer.size === 0) this.#restart();
  }

  /** Resolves when the destination takes messages, or with the reason why the source's session has ended. */
  async #untilReady(session: ShovelSession, queue: string): Promise<string | undefined> {
    const mayExpire = this.#copyQueue !== undefined && this.#source.uri.remote !== undefined;
    const renewal = mayExpire ? this.#poll(session, queue, SHOVEL_LIMITS.copyQueueRenewalMs) : undefined;
    const ended = await Promise.race([this.#transfer.whenReady(), session.ended]);
    renewal?.cancel();
    return ended ?? undefined;
  }

  /** Counts the queue's messages at intervals, which is a use of it. */
  #poll(session: ShovelSession, queue: string, intervalMs: number, onEmpty?: () => Promise<void>): Timer {
    const poll = (): void => {
      timer = this.#clock.after(intervalMs, poll);
      session
        .countReady(queue)
        .then((count) => (count === 0 ? onEmpty?.() : undefined))
        .catch(() => session.close());
    };
    let timer = this.#clock.after(intervalMs, poll);
    return { cancel: () => timer.cancel() };
  }

  async #serveDestination(session: ShovelSession): Promise<string> {
    await this.#prepareDestination(session);
    this.#transfer.attach(session);
    void this.#setFlow(true);
    const reason = await this.#whileWorking(this.#destination, session);
    this.#transfer.detach();
    if (!this.#closing.signal.aborted) await this.#setFlow(false);
    return reason;
  }

  /** If it fails, the source connects again. */
  async #setFlow(active: boolean): Promise<void> {
    const session = this.#consuming;
    if (session === undefined) return;
    await Promise.race([session.setFlow(active), session.ended]).catch(() => session.close());
  }

  async #prepareDestination(session: ShovelSession): Promise<void> {
    const { destination } = this.#plan;
    if (destination.queue !== undefined) await ensureQueue(session, destination.queue, destination);
  }

  #whileWorking(endpoint: Endpoint, session: ShovelSession): Promise<string> {
    endpoint.session = session;
    endpoint.problem = undefined;
    this.#since = this.#context.clock.now();
    return session.ended;
  }

  #onForwarded(): void {
    this.#forwarded++;
    if (this.#transfer.size === 0) this.#logged = undefined;
    if (--this.#remaining === 0) this.#finish();
  }

  async #deleteCopyQueue(ifEmpty: boolean): Promise<void> {
    const queue = this.#copyQueue;
    const { uri } = this.#source;
    if (queue === undefined || (uri.remote ?? this.#context.topology.vhosts.known(uri.vhost)) === undefined)
      return;
    const timeout = new AbortController();
    const timer = this.#clock.after(SHOVEL_LIMITS.stopStepMs, () => timeout.abort());
    try {
      await this.#withSession(this.#source, timeout.signal, (session) => queue.delete(session, ifEmpty));
    } catch (caught) {
      const text = ifEmpty
        ? "The queue of a shovel's former source remains"
        : 'Failed to delete the queue of a removed shovel; delete it, because it goes on collecting messages';
      queue.warn(text, caught);
    } finally {
      timer.cancel();
    }
  }

  /** Logs a reason once, until another one comes or the shovel has caught up. */
  #log(reason: string | undefined): void {
    if (reason === this.#logged || reason === undefined) return;
    this.#logged = reason;
    this.#context.log.warn('A shovel cannot move its messages', {
      vhost: this.record.vhost,
      shovel: this.record.name,
      reason,
    });
  }
}

/** A shovel runs while its owner could create it, and may use its endpoints in this broker. */
export function runAsUserOf(
  { importedUsers, topology }: ShovelContext,
  { owner, value }: ShovelRecord,
): RunAsUser {
  if (owner === undefined || importedUsers.isAdministrator(principalOfOwner(owner)))
    return { owner, needs: [] };
  const { source, destination } = planOf(value);
  // With several URIs, the shovel goes on to the next one by itself.
  const needsAt = (
    right: Need['right'],
    { uris: [uri, other], queue, exchange }: EndpointPlan,
  ): readonly Need[] => {
    const name = queue ?? exchange;
    return !name || uri.remote || other
      ? []
      : [need(right, 'queue', topology.mapping.ruleChannel(uri.vhost, name))];
  };
  // Without the broker's own logins, RabbitMQ's tags say who is an administrator.
  const toCreate =
    importedUsers.standing === 'secured' ? ACCESSES.map((right) => need(right, 'queue', 'amqp')) : [];
  return { owner, needs: [...toCreate, ...needsAt('read', source), ...needsAt('write', destination)] };
}
