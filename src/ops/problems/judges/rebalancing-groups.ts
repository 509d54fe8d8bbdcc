import type { MemberFailure } from '../../../core/ports/setbacks.ts';
import type { FactsByCode } from '../findings.ts';
import type { NodeJudge, NodeMoment, Placed } from './judge.ts';
import { Recurrences } from './recurrences.ts';

type Facts = FactsByCode['group-rebalancing'];

/** Finds the members that keep making their group rebalance. */
export class RebalancingGroups implements NodeJudge<Facts> {
  /** In a rolling restart, members of one name and host may time out in turn. But all of them had joined before the first did. */
  readonly #recurrences = new Recurrences<MemberFailure>((first, next) => next.joinedAt >= first.at);

  judge({ now, memberFailures }: NodeMoment): readonly Placed<Facts>[] {
    return this.#recurrences
      .update(memberFailures, now)
      .map(({ last: { place, name, host, reason }, since }) => ({
        place,
        facts: { consumer: name, address: host, host, reason, since },
      }));
  }
}
