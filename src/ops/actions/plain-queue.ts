import { NATIVE_KINDS } from '../../connectors/kit/resources/resource-kinds.ts';
import type { Resource } from '../../connectors/kit/resources/resources.ts';
import type { ChannelName } from '../../core/channel-name.ts';

/** A queue that no connector has a resource for. */
export function plainQueue(channel: ChannelName): Resource {
  return {
    kind: NATIVE_KINDS.queue,
    id: channel,
    type: 'queue',
    name: channel,
    channel,
    role: 'queue',
    usesLog: false,
    describe: () => ({ definition: { name: channel }, links: [] }),
  };
}
