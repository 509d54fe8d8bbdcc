// Makes a declared kind of a collection of resources, so that a file, the admin API and the console use the same operations.
import { isVisible } from '../resources/resource-manager.ts';
import type { ConnectorResources, Resource } from '../resources/resources.ts';
import type { DeclaredKind, Present } from './declared-kinds.ts';

/** What a kind has to say itself. */
export interface KindParts extends Pick<DeclaredKind, 'conform'> {
  /** Replaces parts of what `presentOf` reads from the resource. */
  readonly present?: (resource: Resource, usual: Present) => Partial<Present>;
  /** Absent: the collection's `delete`. */
  readonly remove?: DeclaredKind['remove'];
}

export function collectionKind(
  { collections }: Pick<ConnectorResources, 'collections'>,
  kind: string,
  parts: KindParts,
): DeclaredKind {
  const collection = collections.find((one) => one.kind === kind);
  const operations = collection?.operations;
  if (collection === undefined || operations === undefined)
    throw new Error(`No running connector has resources of the kind '${kind}'`);
  return {
    kind,
    type: collection.description.type,
    idOf: (definition) => operations.idOf(definition),
    present(id) {
      const resource = collection.get(id);
      if (resource === undefined) return undefined;
      const usual = presentOf(resource, collection.description.sources?.includes('clients') ?? true);
      return { ...usual, ...parts.present?.(resource, usual) };
    },
    create: (actor, definition) => operations.create(actor, definition),
    conform: parts.conform,
    remove:
      parts.remove ??
      (async (actor, id, ifEmpty) => {
        const resource = collection.get(id);
        if (resource !== undefined) await operations.delete(actor, resource, ifEmpty);
      }),
  };
}

function presentOf(resource: Resource, isAddressed: boolean): Present {
  const { name, channel, role, usesLog } = resource;
  const { definition, links } = resource.describe();
  return {
    name,
    state: definition,
    links,
    isStore: isAddressed && (role === 'queue' || usesLog),
    queues: role === 'queue' && !usesLog ? [channel, ...(resource.deadLetterQueues ?? [])] : [],
    logs: usesLog ? (resource.partitions?.() ?? [channel]) : [],
    isVisibleTo: (client) => isVisible(resource, client),
    requireControl: (client) => client.require(usesLog ? 'log' : 'queue', 'manage', channel),
  };
}
