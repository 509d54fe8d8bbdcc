import type { Client } from '../../../core/access/gatekeeper.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { MessageEvent } from '../../../core/ports/observer.ts';

/** The fields of an event, or of a reason for waiting, that can name a group, a route or a subscription. */
export type TraceMention = Pick<MessageEvent, 'resource' | 'consumer' | 'client' | 'reason' | 'mentions'>;

/**
 * Returns the test for whether a trace names a resource that the client may not see. The test lasts for one request, so it may cache.
 * A trace outlives resources, so one that is gone must count as hidden unless its name alone decides.
 */
export type HiddenInTrace = (client: Client) => (mention: TraceMention) => boolean;

/** The channels of an event's `mentions` that its reason has in single quotes, by those names. */
export type QuotedInTrace = (mention: TraceMention) => readonly (readonly [name: string, ChannelName])[];
