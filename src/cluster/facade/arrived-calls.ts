import type { ChannelName } from '../../core/channel-name.ts';
import type { LeaseCalls } from '../../core/ports/lease-calls.ts';
import type { CatalogAccess } from '../catalog/catalog-access.ts';
import type { ChannelKind } from '../catalog/records.ts';
import { pause } from '../held-calls.ts';
import { NodePauses, type NodePausesParts } from './node-pauses.ts';

/** How often a node checks whether it has caught up after a pause. */
const POLL_MS = 50;

export interface ArrivedCallsParts extends NodePausesParts {
  readonly access: Pick<CatalogAccess, 'catalog' | 'isCurrent'>;
}

/** The channels whose leases a call acts on. */
export interface LeaseScope {
  readonly kind: ChannelKind;
  readonly of: readonly { readonly channel: ChannelName }[];
}

interface OpenCall extends LeaseScope {
  readonly arrivedAt: number;
  readonly answer: Promise<unknown>;
}

/** Tracks each call that acts on leases, from its arrival at this node until its answer. See `LeaseCalls`. */
export class ArrivedCalls implements LeaseCalls {
  readonly #parts: ArrivedCallsParts;
  readonly #open = new Set<OpenCall>();
  readonly #pauses: NodePauses;

  constructor(parts: ArrivedCallsParts) {
    this.#parts = parts;
    this.#pauses = new NodePauses(parts);
  }

  get isCatchingUp(): boolean {
    return this.#pauses.pausedSince !== undefined;
  }

  run<T>(queue: ChannelName, call: () => Promise<T>): Promise<T> {
    return this.runIn({ kind: 'queue', of: [{ channel: queue }] }, call);
  }

  runIn<T>({ kind, of }: LeaseScope, call: () => Promise<T>): Promise<T> {
    // A request that is read just after a pause may have waited in its socket or its connector since the pause began.
    const arrivedAt = this.#pauses.readsBacklogSince ?? this.#parts.messageClock.now();
    const answer = call();
    const open = { kind, of, arrivedAt, answer };
    const close = (): void => void this.#open.delete(open);
    this.#open.add(open);
    answer.then(close, close);
    return answer;
  }

  deferExpiry(log: ChannelName, work: Promise<unknown>): void {
    void this.runIn({ kind: 'log', of: [{ channel: log }] }, () => work);
  }

  answered(queue: ChannelName): Promise<void> | undefined {
    return this.answeredIn(this.#partitionOf('queue', queue));
  }

  /** Like `answered`, for a partition. */
  answeredIn(partition: number | undefined): Promise<void> | undefined {
    if (this.isCatchingUp) return pause(this.#parts.clock, POLL_MS).then(() => this.answeredIn(partition));
    const answers = this.#openIn(partition).map(({ answer }) => answer);
    return answers.length === 0 ? undefined : Promise.allSettled(answers).then(() => undefined);
  }

  /**
   * Returns the earliest possible arrival time of an unanswered call on this partition's leases, or the current time if
   * there is none.
   */
  earliestIn(partition: number): number {
    const unread = this.#pauses.pausedSince ?? this.#parts.messageClock.now();
    return this.#openIn(partition).reduce((earliest, one) => Math.min(earliest, one.arrivedAt), unread);
  }

  close(): void {
    this.#pauses.close();
  }

  #openIn(partition: number | undefined): readonly OpenCall[] {
    return [...this.#open].filter(({ kind, of }) =>
      of.some(({ channel }) => this.#partitionOf(kind, channel) === partition),
    );
  }

  #partitionOf(kind: ChannelKind, channel: ChannelName): number | undefined {
    return this.#parts.access.catalog.find(kind, channel)?.partition;
  }
}
