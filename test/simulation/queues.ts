import type { ChannelName } from '../../src/core/channel-name.js';

/** The queues of the simulated clients: a plain one, and one with ordered message groups. */
export const PLAIN = 'plain' as ChannelName;
export const FIFO = 'fifo' as ChannelName;
/** Created after the faults have ended, only to make the leader write. */
export const LAST = 'last' as ChannelName;
