import { isDeepStrictEqual } from 'node:util';
import { BROKER_ITSELF } from '../../../core/access/own-authority.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { DeclarationStep } from '../declaration-steps.ts';
import { deletionWarning, labelOf } from './resource-manager.ts';
import type { Actor, ConnectorResources, Definition, Resource } from './resources.ts';

const CONFIGURATION: Actor = { client: BROKER_ITSELF, senderId: 'configuration' };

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

/** The steps that create the resources that are missing, and update the others. */
export function resourceSteps(
  resources: Pick<ConnectorResources, 'collections'>,
  declarations: readonly Declaration[],
): readonly DeclarationStep[] {
  return declarations.map((one) => ({ place: one.place, apply: () => declareResource(resources, one) }));
}

/**
 * A kind without updates is created again, so its protocol decides whether a difference is an error. If it answers `already-exists`, the
 * resource must be as declared.
 */
export async function declareResource(
  { collections }: Pick<ConnectorResources, 'collections'>,
  { kind, definition, onlyIfMissing = false }: Declaration,
): Promise<void> {
  const collection = collections.find((one) => one.kind === kind);
  const operations = collection?.operations;
  if (operations === undefined) throw new Error(`no running connector has resources of the kind '${kind}'`);
  const id = operations.update && operations.idOf(definition);
  if (id !== undefined && collection?.get(id) !== undefined) {
    if (!onlyIfMissing) await operations.update?.(CONFIGURATION, id, definition);
    return;
  }
  await operations.create(CONFIGURATION, definition).catch((error: unknown) => {
    const exists = error instanceof BrokerError && error.kind === 'already-exists';
    const resource = exists ? collection?.get(operations.idOf(definition) ?? '') : undefined;
    if (resource === undefined) throw error;
    if (!onlyIfMissing) requireAsDeclared(resource, definition);
  });
}

function requireAsDeclared(resource: Resource, declared: Definition): void {
  const { definition } = resource.describe();
  for (const [field, value] of Object.entries(declared))
    if (value !== undefined && !isDeepStrictEqual(value, definition[field]))
      throw new Error(
        `${labelOf(resource)} exists with another value of ${field}, which cannot be changed. Delete it, or declare it as it is.${deletionWarning(resource)}`,
      );
}
