import { isDeepStrictEqual } from 'node:util';
import { BrokerError } from '../../../core/errors.js';
import { labelOf } from './resource-manager.js';
import type { Actor, ConnectorResources, Definition, Resource } from './resources.js';

const CONFIGURATION: Actor = { client: undefined, senderId: 'configuration' };

/** A resource that has to exist. */
export interface Declaration {
  /** Where it is written, for error messages: `connectors.aws.queues[0] (orders)`. */
  readonly place: string;
  readonly kind: string;
  /** Has passed the kind's schema. */
  readonly definition: Definition;
  /** A resource that exists is left as it is. */
  readonly onlyIfMissing?: boolean;
}

/** The declarations in a list setting. `key` is the setting's key. */
export function declarationsIn<D extends Definition>(
  key: string,
  kind: string,
  definitions: readonly D[],
  nameOf = (definition: D): string => String(definition['name']),
): readonly (Declaration & { readonly definition: D })[] {
  return definitions.map((definition, i) => ({
    place: `${key}[${i}] (${nameOf(definition)})`,
    kind,
    definition,
  }));
}

/**
 * Creates the resources that are missing and updates the others, in order. A kind without updates is created again, so its protocol
 * decides whether a difference is an error. If it answers `already-exists`, the resource must be as declared.
 * Throws an Error that names the place of the first declaration that fails.
 */
export async function applyDeclarations(
  { collections }: Pick<ConnectorResources, 'collections'>,
  declarations: readonly Declaration[],
): Promise<void> {
  for (const { place, kind, definition, onlyIfMissing = false } of declarations) {
    try {
      const collection = collections.find((one) => one.kind === kind);
      const operations = collection?.operations;
      if (operations === undefined)
        throw new Error(`no running connector has resources of the kind '${kind}'`);
      const id = operations.update && operations.idOf(definition);
      if (id !== undefined && collection?.get(id) !== undefined) {
        if (!onlyIfMissing) await operations.update?.(CONFIGURATION, id, definition);
        continue;
      }
      await operations.create(CONFIGURATION, definition).catch((error: unknown) => {
        const exists = error instanceof BrokerError && error.kind === 'already-exists';
        const resource = exists ? collection?.get(operations.idOf(definition) ?? '') : undefined;
        if (resource === undefined) throw error;
        if (!onlyIfMissing) requireAsDeclared(resource, definition);
      });
    } catch (error) {
      throw new Error(`${place}: ${error instanceof Error ? error.message : String(error)}`, {
        cause: error,
      });
    }
  }
}

function requireAsDeclared(resource: Resource, declared: Definition): void {
  const { definition } = resource.describe();
  for (const [field, value] of Object.entries(declared))
    if (value !== undefined && !isDeepStrictEqual(value, definition[field]))
      throw new Error(
        `${labelOf(resource)} exists with another value of ${field}, which cannot be changed. Delete it, or declare it as it is.`,
      );
}
