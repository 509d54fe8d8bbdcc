import * as v from 'valibot';
import { declarationsSetting, inDev, wholeSetting } from '../../../input/schemas/settings.ts';
import { filledText, oneOf, structure, textLike, whole } from '../../../input/schemas/shapes.ts';
import { portOrDefault, type ListenerDescription } from '../../kit/descriptor.ts';

export const REGISTRY_LISTENER = 'schema-registry';
export const DEFAULT_REGISTRY_PORT = 8081;

export const SCHEMA_TYPES = ['AVRO', 'JSON', 'PROTOBUF'] as const;

export const COMPATIBILITY_LEVELS = [
  'NONE',
  'BACKWARD',
  'BACKWARD_TRANSITIVE',
  'FORWARD',
  'FORWARD_TRANSITIVE',
  'FULL',
  'FULL_TRANSITIVE',
] as const;
export type CompatibilityLevel = (typeof COMPATIBILITY_LEVELS)[number];

const subjectDefinition = v.pipe(
  structure({
    name: filledText,
    file: v.optional(textLike(/\.(avsc|proto|json)$/i, 'a file whose name ends with .avsc, .proto or .json')),
    schema: v.optional(filledText),
    type: v.optional(oneOf(SCHEMA_TYPES)),
    compatibility: v.optional(oneOf(COMPATIBILITY_LEVELS)),
    references: v.optional(
      v.array(
        structure({ name: filledText, subject: filledText, version: v.optional(whole(1, 2 ** 31 - 1)) }),
      ),
    ),
  }),
  v.check(
    ({ file, schema, type }) => (file === undefined ? schema !== undefined : (schema ?? type) === undefined),
    'needs either file, or schema with an optional type',
  ),
);
export type SubjectDefinition = v.InferOutput<typeof subjectDefinition>;

/** The Kafka connector's settings for the built-in schema registry. */
export const registrySettings = {
  schemaRegistryEnable: v.pipe(
    v.optional(v.boolean()),
    v.description(
      "Serve the API of Confluent's Schema Registry. If it is not set, the API is served when its port is set, as it is in the `dev` profile.",
    ),
  ),
  schemaRegistryPort: inDev(
    v.pipe(
      v.optional(whole(0, 65_535)),
      v.description(
        `Port of the schema registry. Setting it turns the registry on. If it is not set, an enabled registry uses port ${DEFAULT_REGISTRY_PORT}.`,
      ),
    ),
    0,
  ),
  maxSchemas: wholeSetting(
    [1],
    100_000,
    'Schemas in the schema registry, and versions of all its subjects together.',
  ),
  subjects: declarationsSetting(
    subjectDefinition,
    'Subjects of the schema registry, each with its `name` and either a `file` or the text of a `schema` and its `type`, and optionally `compatibility` and `references`. A changed schema becomes a new version.',
  ),
};

/** Applications often use port 8081 themselves, so it is opened only when a setting asks for it. */
export function registryListener({
  schemaRegistryEnable,
  schemaRegistryPort,
}: {
  readonly schemaRegistryEnable?: boolean | undefined;
  readonly schemaRegistryPort?: number | undefined;
}): ListenerDescription {
  return {
    name: REGISTRY_LISTENER,
    title: 'Schema registry',
    scheme: 'http',
    ...portOrDefault(schemaRegistryPort, DEFAULT_REGISTRY_PORT),
    variable: 'CONNECTORS_KAFKA_SCHEMA_REGISTRY_PORT',
    isEnabled: schemaRegistryEnable ?? schemaRegistryPort !== undefined,
    alpn: ['http/1.1'],
    tryAgain: (message) => ({
      contentType: 'application/json',
      body: JSON.stringify({ error_code: 503, message }),
    }),
  };
}
