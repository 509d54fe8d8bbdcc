import * as v from 'valibot';
import { tryParseBoundedObject } from '../../../../base/json-depth.ts';
import { isObject } from '../../../../base/json.ts';
import { cut } from '../../../kit/refusals/excerpt.ts';
import { RegistryCode, RegistryError, unsupported } from '../errors.ts';
import { FORMAT_LIMITS } from '../formats/limits.ts';
import { SCHEMA_TYPES } from '../config.ts';
import type { SchemaReference } from '../schema-source.ts';
import { NUMBER_MAX, type SchemaMetadata } from '../store/records.ts';
import type { Registration } from '../store/register.ts';
import { REGISTRY_POINTS } from '../strict-points.ts';
import { checkSubject, contextOf } from '../subject-names.ts';
import type { Call } from './call.ts';
import { requireNeeds } from '../../../kit/access/declarations.ts';
import { COMPARE } from './rights.ts';

const number = v.pipe(v.number(), v.integer(), v.minValue(-1), v.maxValue(NUMBER_MAX));
const texts = v.array(v.string());

/** Clients send null for what they leave out, and fields that only newer servers know. */
const schemaRequest = v.object({
  schema: v.string(),
  schemaType: v.nullish(v.picklist([...SCHEMA_TYPES, ''])),
  references: v.nullish(
    v.pipe(
      v.array(
        v.object({
          name: v.pipe(v.string(), v.nonEmpty(), v.maxLength(1_000)),
          subject: v.string(),
          version: number,
        }),
      ),
      v.maxLength(FORMAT_LIMITS.referencesMax),
    ),
  ),
  metadata: v.nullish(
    v.object({
      tags: v.nullish(v.record(v.string(), texts)),
      properties: v.nullish(
        v.record(v.string(), v.pipe(v.union([v.string(), v.number(), v.boolean()]), v.transform(String))),
      ),
      sensitive: v.nullish(texts),
    }),
  ),
  id: v.nullish(number),
  version: v.nullish(number),
  guid: v.nullish(
    v.pipe(v.string(), v.toLowerCase(), v.regex(/^([\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12})?$/)),
  ),
});

export function jsonBody({ body }: Call): Readonly<Record<string, unknown>> {
  const json = tryParseBoundedObject(body.toString());
  if (json === undefined)
    throw new RegistryError(RegistryCode.BAD_REQUEST, "The request's body must be a JSON object.");
  return json;
}

/** Whether a field says anything. Clients send empty lists and objects for features that they do not use. */
export function isSet(value: unknown): boolean {
  if (Array.isArray(value)) return value.length > 0;
  return isObject(value)
    ? Object.values(value).some(isSet)
    : value !== null && value !== undefined && value !== '' && value !== false;
}

/** The schema in a request's body. The client must be able to read what it refers to. */
export function schemaBody(call: Call, subject: string): Registration {
  const json = jsonBody(call);
  if (isSet(json['ruleSet'])) throw unsupported('rules ("ruleSet")');
  if (isSet(json['schemaTagsToAdd']) || isSet(json['schemaTagsToRemove']))
    throw unsupported('changing the tags of a schema');
  const result = v.safeParse(schemaRequest, json, { abortEarly: true });
  if (!result.success) {
    const [issue] = result.issues;
    throw new RegistryError(
      RegistryCode.INVALID_SCHEMA,
      `Invalid schema: the field "${cut(v.getDotPath(issue) ?? '')}" is missing or wrong. ${cut(issue.message)}.`,
    );
  }
  const { schema, schemaType, metadata, id, version, guid } = result.output;
  const references = (result.output.references ?? []).map((reference) =>
    sinceReset(call, { ...reference, subject: checkSubject(reference.subject, contextOf(subject)) }),
  );
  for (const reference of references)
    requireNeeds(call.client, COMPARE.each.reference, { ...reference, schemas: call.schemas });
  // Clients write 0 or -1 for no id and no version.
  const given = (value: number | null | undefined): number | undefined =>
    typeof value === 'number' && value > 0 ? value : undefined;
  return {
    subject,
    type: SCHEMA_TYPES.find((type) => type === schemaType) ?? 'AVRO',
    text: schema,
    references,
    metadata: metadataOf(metadata ?? {}),
    normalize: call.flag('normalize') ? true : undefined,
    id: given(id),
    version: given(version),
    guid: given(id) === undefined || guid === '' ? undefined : (guid ?? undefined),
  };
}

/** The versions that a reset has retained shift the next test's numbers. When that test names version 1, it means its own first. */
function sinceReset({ schemas, store }: Call, reference: SchemaReference): SchemaReference {
  const { subject, version } = reference;
  if (schemas.record(subject, version)?.retained !== true) return reference;
  const meant = schemas.recordsOf(subject).filter(({ retained }) => retained !== true)[version - 1];
  if (meant === undefined) return reference;
  store.strict.hit(
    REGISTRY_POINTS['kafka-reference-after-reset'],
    subject,
    `A schema refers to version ${version} of subject '${subject}', which is from before a reset. Version ${meant.version} has taken its place. Refer to the version that the registration returned, or to -1.`,
    (problem) => new RegistryError(RegistryCode.INVALID_SCHEMA, problem),
  );
  return { ...reference, version: meant.version };
}

function metadataOf(parts: Readonly<Record<string, object | null | undefined>>): SchemaMetadata | undefined {
  const filled = Object.entries(parts).filter(([, part]) => Object.keys(part ?? {}).length > 0);
  return filled.length === 0 ? undefined : Object.fromEntries(filled);
}
