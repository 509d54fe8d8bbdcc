import { asNumber } from '../../../input/files/scalars.ts';
import type { Table } from '../../../input/schemas/read.ts';
import { filled } from '../../kit/importer.ts';
import { NotKnown, notKnown } from '../../kit/not-known.ts';
import type { TerraformBlock, TerraformProject } from '../../kit/terraform.ts';
import { COMPATIBILITY_LEVELS, SCHEMA_TYPES } from './config.ts';
import { RegistryError } from './errors.ts';
import { absoluteSubject, checkSubject, contextOf } from './subject-names.ts';

const SCHEMA = 'confluent_schema';
const SUBJECT_CONFIG = 'confluent_subject_config';
const REGISTRY_CONFIG = 'confluent_schema_registry_cluster_config';
export const REGISTRY_TYPES = [SCHEMA, SUBJECT_CONFIG, REGISTRY_CONFIG];

/** They say where the registry is and how Terraform changes it, or the registry assigns them. */
const WITHOUT_EFFECT =
  /^(schema_registry_cluster|rest_endpoint|credentials|hard_delete|recreate_on_update|skip_validation_during_plan|schema_identifier|version)$/;

interface Reference {
  readonly name: string;
  readonly subject: string;
  readonly version: number | undefined;
}

interface Declared {
  readonly place: string;
  readonly name: string;
  readonly type: string;
  readonly schema: string;
  readonly references: readonly Reference[];
}

/** The value of `connectors.kafka.subjects`. Adds what it leaves out to `notes`. */
export function importSubjects(project: TerraformProject, notes: string[]): readonly Table[] {
  const found = new Map<string, Declared[]>();
  project.each(SCHEMA, (resource) => {
    const one = readSchema(resource);
    found.getOrInsert(one.name, []).push(one);
  });
  const subjects = inReferenceOrder(found, notes);
  const levels = readLevels(project, subjects);
  return [...subjects.values()].flat().map(({ place, name, type, schema, references }) =>
    filled({
      name,
      type,
      compatibility: levels.get(name) ?? levels.get(contextOf(name)),
      references: references.map(({ subject, version, ...reference }) => {
        const isMissing = version !== undefined && version > (subjects.get(subject)?.length ?? 0);
        if (isMissing)
          notes.push(
            `${place}: version ${version} of '${subject}' is not imported, so the reference names its latest version`,
          );
        return filled({
          ...reference,
          subject: contextOf(name) === '' ? subject : absoluteSubject(subject),
          version: isMissing ? undefined : version,
        });
      }),
      schema,
    }),
  );
}

function readSchema(resource: TerraformBlock): Declared {
  const name = readSubject(resource, '');
  const type = readChoice(resource, 'format', SCHEMA_TYPES);
  const schema = resource.required('schema');
  const references = resource.blocks('schema_reference').map((block) => ({
    name: block.required('name'),
    subject: readSubject(block, contextOf(name)),
    version: readVersion(block),
  }));
  resource.skipRest(WITHOUT_EFFECT);
  return { place: resource.place, name, type, schema, references };
}

/** The compatibility levels by subject. That of the registry has the empty name of the default context. */
function readLevels(
  project: TerraformProject,
  subjects: ReadonlyMap<string, unknown>,
): ReadonlyMap<string, string> {
  const levels = new Map<string, string>();
  for (const type of [REGISTRY_CONFIG, SUBJECT_CONFIG])
    project.each(type, (resource) => {
      const name = type === REGISTRY_CONFIG ? '' : readSubject(resource, '');
      if (name === '' ? subjects.size === 0 : !subjects.has(name))
        notKnown('it applies to no imported schema');
      levels.set(name, readChoice(resource, 'compatibility_level', COMPATIBILITY_LEVELS));
      resource.skipRest(WITHOUT_EFFECT);
    });
  return levels;
}

/** Puts each subject after those that it refers to. One whose reference is missing would stop the broker's start, so it is left out. */
function inReferenceOrder(
  found: ReadonlyMap<string, readonly Declared[]>,
  notes: string[],
): ReadonlyMap<string, readonly Declared[]> {
  const ordered = new Map<string, readonly Declared[]>();
  const missingFor = (versions: readonly Declared[]): string | undefined =>
    versions.flatMap(({ references }) => references).find(({ subject }) => !ordered.has(subject))?.subject;
  for (let before = -1; before < ordered.size;) {
    before = ordered.size;
    for (const [name, versions] of found)
      if (!ordered.has(name) && missingFor(versions) === undefined) ordered.set(name, versions);
  }
  for (const versions of found.values()) {
    const missing = missingFor(versions);
    if (missing !== undefined)
      for (const { place } of versions)
        notes.push(`${place}: skipped: its subject refers to '${missing}', which is not imported`);
  }
  return ordered;
}

function readSubject(block: TerraformBlock, context: string): string {
  try {
    return checkSubject(block.required('subject_name'), context);
  } catch (error) {
    if (error instanceof RegistryError) notKnown(error.message);
    throw error;
  }
}

function readChoice(block: TerraformBlock, name: string, choices: readonly string[]): string {
  const value = block.required(name).toUpperCase();
  return choices.includes(value) ? value : notKnown(`${name} must be one of ${choices.join(', ')}`);
}

/** Undefined stands for the latest. That is what another schema's `version` means, which only an apply would tell. */
function readVersion(block: TerraformBlock): number | undefined {
  try {
    const version = asNumber(block.value('version')) ?? -1;
    return version > 0 ? version : undefined;
  } catch (error) {
    if (error instanceof NotKnown) return undefined;
    throw error;
  }
}
