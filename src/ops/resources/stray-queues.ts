import type { ResourceManager } from '../../connectors/kit/resources/resource-manager.ts';
import type { ConnectorResources, Resource } from '../../connectors/kit/resources/resources.ts';
import type { Broker } from '../../core/broker-api.ts';
import type { ChannelName } from '../../core/channel-name.ts';

export const STRAY_QUEUE = 'stray-queue';
const TYPE = 'stray queue';

/** The queues that have a protocol's prefix but belong to none of its resources. A send to a misspelt name creates one. */
export function strayQueues(broker: Broker, manager: ResourceManager): ConnectorResources {
  const isStray = (name: ChannelName): boolean =>
    manager.prefixOf(name) !== undefined &&
    !isOwner(manager.find(name)) &&
    !broker.aliases(name).some(({ alias }) => isOwner(manager.find(alias)));
  const resourceOf = (name: ChannelName): Resource => ({
    kind: STRAY_QUEUE,
    id: name,
    type: TYPE,
    name,
    channel: name,
    role: 'queue',
    usesLog: false,
    describe: () => ({ definition: { name }, links: [] }),
  });
  function* each(): Iterable<Resource | undefined> {
    for (const name of broker.channelNames('queue')) yield isStray(name) ? resourceOf(name) : undefined;
  }
  return {
    collections: [
      {
        kind: STRAY_QUEUE,
        description: { protocolName: 'No protocol', type: TYPE, role: 'queue', linksTo: [], fields: [] },
        each,
        list: () => broker.queues('').filter(isStray).map(resourceOf),
        get(id) {
          const name = id as ChannelName;
          const isQueue = broker.baseOf(name) === name && broker.queueStats(name) !== undefined;
          return isQueue && isStray(name) ? resourceOf(name) : undefined;
        },
      },
    ],
    find: () => undefined,
  };
}

function isOwner(resource: Resource | undefined): boolean {
  return resource !== undefined && (resource.role !== 'topic' || resource.queueDeletion !== undefined);
}
