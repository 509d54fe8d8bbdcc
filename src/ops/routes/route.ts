import { realTime } from '../../base/clock.ts';
import { MoveLoop } from '../../connectors/kit/delivery/move-loop.ts';
import { pause } from '../../connectors/kit/delivery/pause.ts';
import { RepeatedFailures } from '../../connectors/kit/delivery/repeated-failures.ts';
import type { Resource } from '../../connectors/kit/resources/resources.ts';
import { BrokerError } from '../../core/errors.ts';
import type { RouteBatch } from './endpoints.ts';
import type { LocalSource } from './local-source.ts';
import { Forwarder, type RouteCounts } from './forward.ts';
import type { LocalTarget } from './local-target.ts';
import type { RouteParts } from './parts.ts';
import type { RouteRecord } from './records.ts';
import { routingOf } from '../resources/view.ts';
import type { Lookup } from './names.ts';

/** After the first subscriber of a new topic, the others get this long before the backlog arrives. */
const NEW_TOPIC_MS = 250;

/** Carries messages from a source to a target, one batch at a time. */
export class Route {
  hasStarted = false;
  readonly #parts: RouteParts;
  readonly #record: RouteRecord;
  readonly #source: LocalSource;
  readonly #target: LocalTarget;
  readonly #forwarder: Forwarder;
  readonly #loop: MoveLoop<RouteBatch>;
  readonly #repeated: RepeatedFailures;
  /** Why no batch could be taken, and why the last one was not finished. */
  #idleReason: string | undefined;
  #failure: string | undefined;

  constructor(
    parts: RouteParts,
    record: RouteRecord,
    { source, target, counts }: { source: LocalSource; target: LocalTarget; counts: RouteCounts },
  ) {
    this.#parts = parts;
    this.#record = record;
    this.#source = source;
    this.#target = target;
    this.#forwarder = new Forwarder(parts, record, counts);
    this.#repeated = new RepeatedFailures(parts.clock);
    this.#loop = new MoveLoop(parts.clock, {
      take: (closing, max) => this.#take(closing, max),
      move: (batch) => this.#deliver(batch),
      onRefused: (error) => this.#failed(error),
    });
  }

  /** Why the route waits. */
  get problem(): string | undefined {
    if (this.#record.definition.paused === true) return 'It is paused.';
    return this.#idleReason ?? (this.#source.backlog() > 0 ? this.#failure : undefined);
  }

  start(): void {
    this.hasStarted = true;
    if (this.#record.definition.paused !== true) this.#loop.start();
  }

  /** Finishes the running batch. With `isRemoved`, the source forgets how far it has been read. */
  async stop(isRemoved: boolean): Promise<void> {
    await this.#loop.stop();
    await this.#source.close(isRemoved).catch((error: unknown) => this.#failed(error));
  }

  async #take(closing: AbortSignal, max: number): Promise<RouteBatch | undefined> {
    try {
      if (!(await this.#untilTargetIsUsable(closing))) return undefined;
      this.#idleReason = undefined;
      return await this.#source.take(closing, max);
    } catch (error) {
      this.#idleReason = this.#logged(error);
      if (!this.#source.isOpen) await this.#untilFollowed(closing);
      return undefined;
    }
  }

  /** Nothing is taken until then, so the messages stay ready in their source. False if the route closes first. */
  async #untilTargetIsUsable(closing: AbortSignal): Promise<boolean> {
    while (!closing.aborted) {
      try {
        const target = this.#target.require();
        const { isTargetMissing, awaitsSubscriber } = this.#target.ends;
        if (isTargetMissing) await this.#untilFollowed(closing);
        else if (awaitsSubscriber) await this.#waitForSubscriber(target, closing);
        else return true;
      } catch (error) {
        const { kind } = BrokerError.from(error);
        if (kind !== 'not-found' && kind !== 'forbidden') throw error;
        this.#idleReason = this.#logged(error);
        await this.#untilFollowed(closing);
      }
    }
    return false;
  }

  async #waitForSubscriber(topic: Resource, closing: AbortSignal): Promise<void> {
    const mustWait = !hasSubscriber(this.#parts, topic) && (await this.#source.hasBacklog());
    const reason = `Its new target '${topic.channel}' has no subscription, binding or rule yet, and would drop the backlog. Add one, or pause and resume the route to send anyway.`;
    this.#idleReason = mustWait ? this.#logged(new BrokerError('precondition', reason)) : undefined;
    await pause(realTime(this.#parts.clock), NEW_TOPIC_MS, closing);
    if (mustWait || closing.aborted) return;
    this.#target.ends.awaitsSubscriber = false;
    await this.#source.follow();
  }

  /** Waits until one of its ends, or its owner's rights, may have changed. */
  async #untilFollowed(closing: AbortSignal): Promise<void> {
    if (closing.aborted) return;
    await new Promise<void>((resolve) => {
      const end = (): void => {
        closing.removeEventListener('abort', end);
        resolve();
      };
      this.#source.onFollowed = end;
      closing.addEventListener('abort', end);
    });
  }

  async #deliver(batch: RouteBatch): Promise<void> {
    try {
      await this.#forwarder.forward(batch, await this.#target.open());
    } finally {
      await batch.release();
    }
    this.#failure = undefined;
  }

  #failed(caught: unknown): void {
    this.#failure = this.#logged(caught);
  }

  /** Returns the reason for waiting. A reason that repeats is logged once. */
  #logged(caught: unknown): string {
    const { kind, message, cause, errorCode, detail } = BrokerError.from(caught);
    if (kind === 'draining' || !this.#repeated.isNew(message)) return message;
    const fields = {
      route: this.#record.definition.name,
      reason: message,
      ...(errorCode === 'no-room' && { queue: detail }),
    };
    this.#parts.log.warn('A route waits', kind === 'internal' ? { ...fields, error: cause } : fields);
    return message;
  }
}

// A topic drops what reaches no queue. A backlog that has waited for a missing topic therefore also waits for its first subscriber.

/** Whether a subscription, a binding, a rule with a target, a route or an alternate exchange takes messages from the topic. */
function hasSubscriber({ manager }: Lookup, topic: Resource): boolean {
  if (routingOf(topic).links.length > 0) return true;
  for (const kind of manager.kinds) {
    const collection = manager.collection(kind);
    if (!collection.description.linksTo.includes(topic.kind)) continue;
    for (const one of collection.linkedTo?.('source', topic) ?? collection.list(''))
      if (takesFrom(one, topic)) return true;
  }
  return false;
}

function takesFrom(subscriber: Resource, topic: Resource): boolean {
  const { links, endpoints = [] } = routingOf(subscriber);
  return (
    links.some(({ relation, kind, id }) => relation === 'source' && kind === topic.kind && id === topic.id) &&
    (subscriber.role !== 'route' || links.length + endpoints.length > 1)
  );
}
