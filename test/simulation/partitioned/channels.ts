import type { ChannelName } from '../../../src/core/channel-name.js';
import type { Change } from '../../../src/core/registry/types.js';
import { FIFO, PLAIN } from '../queues.js';

/** Its dead letters go to `DEAD`, which is in another partition; so does what is moved. */
export const WORK = 'work' as ChannelName;
export const DEAD = 'dead' as ChannelName;
export const AT_HOME = 'at-home' as ChannelName;
/** Every node consumes it for as long as it lives; it gets messages in the end only. */
export const TAP = 'tap' as ChannelName;
/** Where batches begin that are to go through an outbox. */
export const SPARE = 'spare' as ChannelName;
export const TOPIC = 'topic' as ChannelName;
/** The queues that get a copy of each event of `TOPIC`, once there is a record of this kind. */
export const SUBSCRIBED = [PLAIN, WORK, AT_HOME];
export const FAN_OUT_KIND = 'fan-out';
export const GROUP_MARK = '.g.';

/** A message keeps its sequence, so one that is there twice has two. What is tried again is the same, however long a world lives. */
const COMMON = { expiredLeaseTo: 'origin', dedupWindowMs: 600_000 } as const;
const DEAD_LETTER = {
  target: { channel: DEAD },
  maxReceiveCount: 2,
  reasons: ['max-receives', 'rejected'],
} as const;

/** In this order, each gets one of the emptiest partitions. */
export const SET_UP: readonly Change[] = [
  { do: 'create-queue', channel: WORK, ifMissing: true, settings: { ...COMMON, deadLetter: DEAD_LETTER } },
  { do: 'create-queue', channel: DEAD, ifMissing: true, settings: COMMON },
  { do: 'create-queue', channel: PLAIN, ifMissing: true, settings: COMMON },
  {
    do: 'create-queue',
    channel: FIFO,
    ifMissing: true,
    settings: { ...COMMON, subChannelMarks: [GROUP_MARK] },
  },
  { do: 'create-queue', channel: AT_HOME, ifMissing: true, settings: COMMON, at: 'home' },
  { do: 'create-queue', channel: TAP, ifMissing: true },
  { do: 'create-queue', channel: SPARE, ifMissing: true },
  { do: 'create-log', channel: TOPIC, ifMissing: true, settings: {} },
  { do: 'put', kind: FAN_OUT_KIND, key: TOPIC, value: SUBSCRIBED },
];

export function baseOf(channel: ChannelName): ChannelName {
  return channel.split(GROUP_MARK, 1)[0] as ChannelName;
}
