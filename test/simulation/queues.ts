import type { ChannelName } from '../../src/core/channel-name.js';

/** What simulated clients use: a queue, and one with ordered sub-channels. */
export const PLAIN = 'plain' as ChannelName;
export const FIFO = 'fifo' as ChannelName;
/** Made when the trouble is over, and never used. */
export const LAST = 'last' as ChannelName;
