import type { Clock } from '../../../base/clock.ts';
import type { Setbacks } from '../../../core/ports/setbacks.ts';
import { cut } from '../../kit/refusals/excerpt.ts';
import { groupChannelOf } from '../session/rights.ts';

/** How many members that have left a coordinator remembers, in order to recognize one that comes back. */
const LEAVERS_MAX = 1_000;

const REASONS = {
  'session-timeout': 'it sent no heartbeat within its session timeout',
  'late-join': 'it did not join the rebalance within its max.poll.interval.ms',
  'late-sync': 'it did not ask for its assignment in time',
  'late-revocation': 'it did not give up its partitions within its max.poll.interval.ms',
  returned: 'it left and joined again, as a consumer does that exceeds its max.poll.interval.ms',
  rejoined: 'it joined again while it was a member',
  subscription: 'it changed its subscription',
  replaced: 'another process joined with its group.instance.id',
} as const;

export type RebalanceCause = keyof typeof REASONS;

interface Named {
  readonly clientId: string;
  readonly host: string;
  readonly instanceId?: string | null;
}

interface Leaver {
  readonly joinedAt?: number;
  /** Clients send their max.poll.interval.ms as the rebalance timeout. */
  readonly profile: { readonly rebalanceTimeoutMs: number };
}

/** Tells the search for problems which members make their groups rebalance. A member that joins, or leaves for good, is not reported. */
export class RebalanceCauses {
  readonly #setbacks: Setbacks | undefined;
  readonly #clock: Clock;
  readonly #leavers = new Set<string>();

  constructor(setbacks: Setbacks | undefined, clock: Clock) {
    this.#setbacks = setbacks;
    this.#clock = clock;
  }

  /** For a member that stays. */
  note(groupId: string, member: Named, cause: RebalanceCause): void {
    this.noteRemoved(groupId, member, cause, this.#clock.now());
  }

  /** `joinedAt` is undefined for a member that has joined under an earlier coordinator. */
  noteRemoved(groupId: string, member: Named, cause: RebalanceCause, joinedAt: number | undefined): void {
    const name = cut(member.instanceId ?? member.clientId);
    const host = member.host.replace(/^\//, '');
    // Two processes that share a static id are one member.
    this.#setbacks?.members.note([groupId, name, cause === 'replaced' ? '' : host].join('\n'), {
      place: {
        kind: 'log',
        channel: groupChannelOf(groupId),
        resource: { kind: 'kafka-group', id: groupId },
      },
      name,
      host,
      reason: REASONS[cause],
      at: this.#clock.now(),
      joinedAt: joinedAt ?? 0,
    });
  }

  /**
   * `process` is what a running client keeps when it joins again: its member id or, in a classic group, its connection. A member that
   * leaves within its poll interval has not exceeded that, but has unsubscribed, as a batch job does after each run.
   */
  noteLeft(groupId: string, process: string, { joinedAt = 0, profile }: Leaver): void {
    if (this.#clock.now() - joinedAt < profile.rebalanceTimeoutMs) return;
    this.#leavers.add(cut(`${process} ${groupId}`));
    if (this.#leavers.size > LEAVERS_MAX) this.#leavers.delete(this.#leavers.values().next().value ?? '');
  }

  noteJoined(groupId: string, process: string, member: Named): void {
    if (this.#leavers.delete(cut(`${process} ${groupId}`))) this.note(groupId, member, 'returned');
  }
}
