import type { CoreLimits } from '../core/core-context.ts';
import type { LiveTraffic } from '../core/live/types.ts';
import type { Journal } from '../core/ports/journal.ts';
import type {
  Consumer,
  ConsumeRequest,
  Delivery,
  DispatchMode,
  ReceiveRequest,
} from '../core/queue-types.ts';
import type { OwnBroker } from '../core/own-broker.ts';
import type { ChannelName } from '../core/channel-name.ts';
import type { CopiesLeft } from '../core/log-types.ts';
import type { Placement, RoutingTarget } from '../core/ports/placement.ts';
import {
  commitWithCauses,
  windowRequestWithCauses,
  withCause,
  type FlaggedCommit,
  type FlaggedSettleRequest,
  type FlaggedWindowRequest,
} from '../core/released-lease-ends.ts';
import type { BatchLogs } from '../core/batch-types.ts';
import type { WindowLeaseRequest } from '../core/window-types.ts';

type WithHandOut<Request> = Omit<Request, 'dispatchMode'> & { readonly handOut: DispatchMode };

interface PublicBatches extends BatchLogs {
  /** A lease without a `fetch` needs no confirmation. */
  lease(
    request: Omit<WindowLeaseRequest, 'fetch'> & { readonly fetch?: number },
  ): ReturnType<BatchLogs['lease']>;
  settle(request: FlaggedWindowRequest): ReturnType<BatchLogs['settle']>;
}

/** The broker of `startPolymq`. It also has the names that earlier releases used. */
export interface PublicBroker extends OwnBroker {
  /** `handOut` is the older name of `dispatchMode`. */
  receive(request: ReceiveRequest | WithHandOut<ReceiveRequest>): Promise<readonly Delivery[]>;
  consume(request: ConsumeRequest | WithHandOut<ConsumeRequest>): Consumer;
  /** A nack may have the older flag `uncounted` instead of a cause. Without either, it counts as a failed delivery. */
  settle(request: FlaggedSettleRequest): ReturnType<OwnBroker['settle']>;
  commit(commit: FlaggedCommit): ReturnType<OwnBroker['commit']>;
  readonly batches: PublicBatches;
  /** These two return a promise instead for a log whose index is in the store. See `limitsOf`. */
  sequenceAt(channel: ChannelName, time: number): number;
  copiesLeft(queue: ChannelName, log: ChannelName): CopiesLeft;
  /** The older name of `resourceAlarms`. */
  readonly shortages: OwnBroker['resourceAlarms'];
  /** The older name of `pendingDeadLetters`. */
  readonly lettersInto: OwnBroker['pendingDeadLetters'];
  /** `figures` is the older name of `stats`. */
  readonly live: LiveTraffic & { readonly figures: LiveTraffic['stats'] };
}

const publicBrokers = new WeakMap<OwnBroker, PublicBroker>();

export function withReleasedNames(broker: OwnBroker): PublicBroker {
  const known = publicBrokers.get(broker);
  if (known !== undefined) return known;
  const released: Partial<PublicBroker> = {
    receive: (request) =>
      broker.receive('handOut' in request ? { ...request, dispatchMode: request.handOut } : request),
    consume: (request) =>
      broker.consume('handOut' in request ? { ...request, dispatchMode: request.handOut } : request),
    settle: (request) => broker.settle(withCause(request)),
    commit: (commit) => broker.commit(commitWithCauses(commit)),
    batches: extended(broker.batches, {
      settle: (request: FlaggedWindowRequest) => broker.batches.settle(windowRequestWithCauses(request)),
    }),
    shortages: () => broker.resourceAlarms(),
    lettersInto: (channel) => broker.pendingDeadLetters(channel),
    live: extended(broker.live, { figures: () => broker.live.stats() }),
  };
  const publicBroker = extended(broker, released) as PublicBroker;
  publicBrokers.set(broker, publicBroker);
  return publicBroker;
}

/** The placement of `startPolymq`, with the members that earlier releases needed for a cluster that was not finalized. */
export interface PublicPlacement extends Placement {
  readonly isSpread: boolean;
  workTarget(source: RoutingTarget): RoutingTarget;
  skipsDefinition(isRepeated: () => boolean): boolean;
}

export function publicPlacement(placement: Placement): PublicPlacement {
  return Object.assign(placement, {
    isSpread: true,
    workTarget: (source: RoutingTarget) => source,
    skipsDefinition: (isRepeated: () => boolean) => placement.isPartitioned && isRepeated(),
  });
}

/** A journal that a program passes to `startPolymq`. `shortage` is the older name of `resourceAlarm`. */
export type PublicJournal =
  | Journal
  | (Omit<Journal, 'resourceAlarm'> & { readonly shortage: string | undefined });

export function journalOf(journal: PublicJournal): Journal {
  if (!('shortage' in journal)) return journal;
  return extended(journal, {
    get resourceAlarm() {
      return journal.shortage;
    },
  });
}

/** `outboxLettersMax` is the older name of `outboxMessagesMax`. */
export type PublicLimits = Partial<CoreLimits> & { readonly outboxLettersMax?: number };

/** Indexes stay in memory unless the program sets `indexTailEventsMax`, because `sequenceAt` and `copiesLeft` were released as synchronous. */
export function limitsOf({ outboxLettersMax, ...limits }: PublicLimits = {}): Partial<CoreLimits> {
  return {
    indexTailEventsMax: Infinity,
    ...(outboxLettersMax !== undefined && { outboxMessagesMax: outboxLettersMax }),
    ...limits,
  };
}

/** A view of `original` in which the members of `added` take precedence. */
function extended<Original extends object, Added extends object>(
  original: Original,
  added: Added,
): Added & Original {
  return new Proxy(original, {
    get(target, name): unknown {
      const value: unknown = Reflect.get(Object.hasOwn(added, name) ? added : target, name);
      // Methods use private fields, which a proxy does not have.
      return typeof value === 'function' ? value.bind(target) : value;
    },
  }) as Added & Original;
}
