/** What each packet needs. MQTT answers for each topic or filter, so the handlers make the checks. */
import { groupChannel } from '../../../core/access/groups.ts';
import type { ResourceKind } from '../../../core/access/resource.ts';
import { ITEM_BY_ITEM, need, nothing, type Declaration, type Needs } from '../../kit/access/declarations.ts';
import type { Packet } from '../wire/packets.ts';
import { topicChannel } from './names.ts';

/** The native channel behind a topic, with KubeMQ's mapping. */
interface Mapped {
  readonly kind: ResourceKind;
  readonly channel: string;
}

const toPublish: Needs<string> = (topic) => [need('write', 'queue', topicChannel(topic))];
const toSend: Needs<Mapped> = ({ kind, channel }) => [need('write', kind, channel)];
// In a group of its own, the user would not notice that the declared one fills up.
const toJoinKept: Needs<string> = (group, { isIsolated }) => [
  isIsolated && need('read', 'queue', groupChannel(group)),
];

/** What the admin API needs to create, change or delete a session or a shared subscription. */
export const toManage: Needs<string> = (channel) => [need('manage', 'queue', channel)];

const OWN_SESSION = { needs: nothing("It concerns only the client's own session"), audit: 'none' } as const;

export const MQTT_RIGHTS = {
  connect: {
    needs: nothing('A session belongs to the user who made it'),
    each: { will: toPublish, mappedWill: toSend },
    audit: 'effects',
  },
  publish: { needs: ITEM_BY_ITEM, each: { topic: toPublish, mapped: toSend }, audit: 'none' },
  subscribe: {
    needs: ITEM_BY_ITEM,
    each: {
      filter: (filter: string) => [need('read', 'queue', topicChannel(filter))],
      // Behind an alias is another protocol's queue, which a shared subscription would both fill and empty.
      aliasedShare: (channel: string) => [need('read', 'queue', channel), need('write', 'queue', channel)],
      keptShare: toJoinKept,
      mapped: ({ kind, channel }: Mapped) => [need('read', kind, channel)],
    },
    audit: 'none',
  },
  unsubscribe: OWN_SESSION,
  puback: OWN_SESSION,
  pubrec: OWN_SESSION,
  pubrel: OWN_SESSION,
  pubcomp: OWN_SESSION,
  pingreq: OWN_SESSION,
  disconnect: OWN_SESSION,
} satisfies Readonly<Record<Packet['type'], Declaration<never, never>>>;
