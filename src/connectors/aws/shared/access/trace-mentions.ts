import type { ChannelName } from '../../../../core/channel-name.ts';
import type { HiddenInTrace } from '../../../kit/resources/trace-mentions.ts';
import { isListed, type Owned } from './ownership.ts';

/** Most subscriptions, rules or schedules of one parent that a request reads. Further ones count as hidden. */
const EXAMINED_MAX = 10_000;
const SENDER = /^(?:rule|schedule) [\w.-]+/;

/** A subscription, rule or schedule, with the texts by which traces name it and its targets. */
export interface Mentioned {
  readonly owned: Owned;
  readonly names: readonly string[];
}

/** Hides from an isolated user the deliveries of others, at the topics, buses or schedule groups whose channels have this prefix. */
export function hideUnlisted(
  prefix: string,
  childrenOf: (parent: ChannelName) => Iterable<Mentioned>,
): HiddenInTrace {
  return (client) => {
    const byParent = new Map<ChannelName, ReadonlySet<string>>();
    const listedNames = (parent: ChannelName): ReadonlySet<string> =>
      new Set(
        Iterator.from(childrenOf(parent))
          .take(EXAMINED_MAX)
          .filter(({ owned }) => isListed(client, () => owned))
          .flatMap(({ names }) => names),
      );
    return ({ resource, consumer, mentions = [], client: sender = '' }) => {
      if (!client.isIsolated || !resource.startsWith(prefix)) return false;
      if (client.may({ kind: 'queue', access: 'manage', channel: resource })) return false;
      return [consumer, ...mentions, SENDER.exec(sender)?.[0]].some(
        (name) => name !== undefined && !byParent.getOrInsertComputed(resource, listedNames).has(name),
      );
    };
  };
}
