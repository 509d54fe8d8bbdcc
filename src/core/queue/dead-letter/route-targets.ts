import type { ChannelName } from '../../channel-name.ts';
import type { CoreContext } from '../../core-context.ts';
import type {
  DeadLetter,
  DeadLetterCopy,
  DeadLetterRouter,
  IsGone,
  Routing,
} from '../../dead-letter-types.ts';
import { BrokerError } from '../../errors.ts';
import type { StoredMessage } from '../../message.ts';
import type { Channels } from '../channels.ts';

/** The connectors register their routers after the broker has opened, so a missing one is reported only after this time. */
const ROUTERS_DUE_MS = 30_000;
/**
 * A dead letter with more targets than this is not routed again when one of them is deleted, because each copy in an outbox
 * would have to list all targets.
 */
const LISTED_TARGETS_MAX = 16;

type Logs = () => { has(name: ChannelName): boolean } | undefined;

/**
 * Asks the connectors' routers where a dead letter goes. If a target is being deleted, the dead letter goes where it would
 * have gone after the deletion.
 */
export class RouteTargets {
  readonly #core: CoreContext;
  readonly #channels: Channels;
  readonly #logs: Logs;
  readonly #routersDueAt: number;
  readonly #isGone: IsGone = (target) =>
    this.#channels.deletionOf([target]) !== undefined || !this.exists(target);

  constructor(core: CoreContext, channels: Channels, logs: Logs) {
    this.#core = core;
    this.#channels = channels;
    this.#logs = logs;
    this.#routersDueAt = core.clock.now() + ROUTERS_DUE_MS;
  }

  exists({ channel, toLog }: Parameters<IsGone>[0]): boolean {
    if (toLog !== true) return this.#channels.exists(channel);
    return this.#channels.outboxPort?.hasLog(channel) ?? this.#logs()?.has(channel) === true;
  }

  /** The existing targets that a route gives for the message. Undefined if routing fails. */
  of(route: string, letter: DeadLetter): readonly DeadLetterCopy[] | undefined {
    const { router, rest } = this.#routerOf(route);
    if (router === undefined) {
      if (this.#core.clock.now() < this.#routersDueAt) return undefined;
      this.#core.log.warn(
        'No connector is registered for a dead-letter route; the message stays in its queue',
        { route },
      );
      return undefined;
    }
    try {
      let copies = router(rest, letter);
      // Keep the message for now if its target is being deleted and the router cannot route it again. Such a router has no
      // other target, and decides after the deletion whether the message stays.
      if (router.again === undefined && this.#channels.deletionOf(copies) !== undefined) return undefined;
      if (copies.some(this.#isGone)) {
        const others = (router.again === undefined ? copies : router(rest, letter, this.#isGone)).filter(
          (copy) => !this.#isGone(copy),
        );
        const doomed = copies.filter((copy) => this.#isGone(copy) && this.exists(copy));
        copies =
          others.length === 0
            ? doomed
            : [...others, ...doomed.map((copy) => ({ ...copy, isSpare: true as const }))];
      }
      return router.again === undefined ? copies : this.#withRouting(copies, { route, channels: [] });
    } catch (caught) {
      this.#core.log.error('Failed to route a dead letter; the message stays in its queue', {
        route,
        error: BrokerError.from(caught).message,
      });
      return undefined;
    }
  }

  /**
   * Returns the new targets of a copy whose target was deleted while the copy was in transit. Throws `unavailable` while its
   * router is missing.
   */
  again(copy: StoredMessage, routing: Routing): readonly DeadLetterCopy[] {
    if (routing.channels.length === 0) return [];
    const { router, rest } = this.#routerOf(routing.route);
    if (router === undefined && this.#core.clock.now() < this.#routersDueAt)
      throw new BrokerError('unavailable', 'The router of a dead letter has not been registered yet');
    const copies = router?.again?.(rest, copy, this.#isGone) ?? [];
    return this.#withRouting(
      copies.filter(({ channel }) => !routing.channels.includes(channel)),
      routing,
    );
  }

  #routerOf(route: string): { readonly router: DeadLetterRouter | undefined; readonly rest: string } {
    const colon = route.indexOf(':');
    return { router: this.#core.routers.get(route.slice(0, colon)), rest: route.slice(colon + 1) };
  }

  #withRouting(copies: readonly DeadLetterCopy[], { route, channels }: Routing): readonly DeadLetterCopy[] {
    if (this.#channels.outboxPort === undefined) return copies;
    const all = [...channels, ...copies.map(({ channel }) => channel)];
    const routing = { route, channels: all.length > LISTED_TARGETS_MAX ? [] : all };
    return copies.map((copy) => ({ ...copy, routing }));
  }
}
