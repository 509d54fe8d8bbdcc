import type { ChannelName } from '../../../src/core/channel-name.ts';
import type { Change } from '../../../src/core/registry/types.ts';
import { FIFO, PLAIN } from '../queues.ts';

/** Its dead letters and moved messages go to `DEAD`, which is in another partition. */
export const WORK = 'work' as ChannelName;
export const DEAD = 'dead' as ChannelName;
export const ON_CONTROLLER = 'at-home' as ChannelName;
/** Every node consumes from this queue for as long as it runs. It gets messages only at the end. */
export const TAP = 'tap' as ChannelName;
/** The first queue of the batches that must go through an outbox. */
export const SPARE = 'spare' as ChannelName;
/** The queues of `LockedGroups`, which the ledger does not track. */
export const LOCKED = 'locked' as ChannelName;
export const RESULTS = 'results' as ChannelName;
/** Begins the names of the queues of `Outage`, which the ledger does not track. */
export const PROBE_PREFIX = 'probe-';
export const TOPIC = 'topic' as ChannelName;
/** The queues that get a copy of each event of `TOPIC`, once a registry record of `FAN_OUT_KIND` exists. */
export const SUBSCRIBED = [PLAIN, WORK, ON_CONTROLLER];
export const FAN_OUT_KIND = 'fan-out';
export const GROUP_SEPARATOR = '.g.';

/**
 * A message keeps its sequence when it is requeued, so two sequences prove a duplicate.
 * The deduplication window outlasts the simulation.
 */
const COMMON = { expiredLeaseTo: 'origin', dedupWindowMs: 600_000 } as const;
const DEAD_LETTER = {
  target: { channel: DEAD },
  maxReceiveCount: 2,
  reasons: ['max-receives', 'rejected'],
} as const;

/** The channels are created in this order, each in one of the emptiest partitions. */
export const SET_UP: readonly Change[] = [
  { do: 'create-queue', channel: WORK, ifMissing: true, settings: { ...COMMON, deadLetter: DEAD_LETTER } },
  { do: 'create-queue', channel: DEAD, ifMissing: true, settings: COMMON },
  { do: 'create-queue', channel: PLAIN, ifMissing: true, settings: COMMON },
  {
    do: 'create-queue',
    channel: FIFO,
    ifMissing: true,
    settings: { ...COMMON, subChannelMarks: [GROUP_SEPARATOR] },
  },
  { do: 'create-queue', channel: ON_CONTROLLER, ifMissing: true, settings: COMMON, at: 'home' },
  { do: 'create-queue', channel: TAP, ifMissing: true },
  { do: 'create-queue', channel: SPARE, ifMissing: true },
  { do: 'create-log', channel: TOPIC, ifMissing: true, settings: {} },
  { do: 'put', kind: FAN_OUT_KIND, key: TOPIC, value: SUBSCRIBED },
];

export function baseOf(channel: ChannelName): ChannelName {
  return channel.split(GROUP_SEPARATOR, 1)[0] as ChannelName;
}
