import * as v from 'valibot';
import { PLAIN_NAME, writtenAs, writtenWith } from '../../../input/files/form.ts';
import { declarationsSetting, listSetting } from '../../../input/schemas/settings.ts';
import { filledText, httpUrl, structure, jsonAsText, tableOf, whole } from '../../../input/schemas/shapes.ts';
import { accountIdText, regionText } from './namespace-schema.ts';

/** JSON, written as text or as a map. The operations check its content. */
const jsonText = writtenAs(jsonAsText('must be JSON text or a map'), 'any');
const texts = tableOf(v.string());
const description = v.optional(v.string());

const DESTINATION_FIELDS = ['queue', 'topic', 'function', 'bus', 'apiDestination', 'arn'] as const;

/** A queue, topic, function, bus or API destination is given by its name in the bus's namespace, and anything else by `arn`. */
const declaredTarget = v.pipe(
  writtenWith(
    structure({
      /** Default: `target-1` for the first of the list, and so on. */
      id: v.optional(filledText),
      queue: v.optional(filledText),
      topic: v.optional(filledText),
      function: v.optional(filledText),
      bus: v.optional(filledText),
      apiDestination: v.optional(filledText),
      arn: v.optional(filledText),
      input: v.optional(jsonText),
      inputPath: v.optional(filledText),
      inputTransformer: v.optional(structure({ paths: v.optional(texts), template: filledText })),
      messageGroupId: v.optional(filledText),
      retry: v.optional(
        structure({
          maximumRetryAttempts: v.optional(whole(0, 185)),
          maximumEventAgeInSeconds: v.optional(whole(60, 86_400)),
        }),
      ),
      /** The name or ARN of an SQS queue. */
      deadLetterQueue: v.optional(filledText),
      http: v.optional(
        structure({
          pathValues: v.optional(v.array(v.string())),
          headers: v.optional(texts),
          query: v.optional(texts),
        }),
      ),
    }),
    { fromName: (name) => (name.startsWith('arn:') ? { arn: name } : { queue: name }) },
  ),
  v.check(
    (target) => DESTINATION_FIELDS.filter((field) => target[field] !== undefined).length === 1,
    `needs exactly one of ${DESTINATION_FIELDS.join(', ')}`,
  ),
);

/** Hides the schema's own type, which is too deep for the TypeScript compiler of a program that imports the package. */
const target: v.GenericSchema<unknown, DeclaredTarget> = declaredTarget;

const ruleFields = {
  name: filledText,
  pattern: v.optional(jsonText),
  schedule: v.optional(filledText),
  enabled: v.optional(v.boolean()),
  description,
  targets: v.optional(v.array(target)),
  tags: v.optional(texts),
};

const archiveFields = {
  name: filledText,
  pattern: v.optional(jsonText),
  retentionDays: v.optional(whole(0)),
  description,
};

const namespaceFields = { region: v.optional(regionText), accountId: v.optional(accountIdText) };
const busFields = { name: filledText, ...namespaceFields, description, tags: v.optional(texts) };

export const busDefinition = structure(busFields);
/** `bus` is a bus's id. */
export const ruleDefinition = structure({ bus: filledText, ...ruleFields });
export const archiveDefinition = structure({ bus: filledText, ...archiveFields });

export const destinationDefinition = structure({
  name: filledText,
  ...namespaceFields,
  url: v.optional(httpUrl),
  method: v.optional(filledText),
  ratePerSecond: v.optional(whole(1)),
  description,
  /** Creates or updates the connection that has the destination's name. */
  auth: v.optional(
    v.pipe(
      structure({
        basic: v.optional(structure({ username: filledText, password: filledText })),
        apiKey: v.optional(structure({ name: filledText, value: filledText })),
        oauth: v.optional(
          structure({
            url: httpUrl,
            clientId: filledText,
            clientSecret: filledText,
            body: v.optional(texts),
          }),
        ),
      }),
      v.check(
        (auth) => Object.values(auth).filter(Boolean).length === 1,
        'needs exactly one of basic, apiKey, oauth',
      ),
    ),
  ),
});

export type DeclaredTarget = v.InferOutput<typeof declaredTarget>;
export type BusDefinition = v.InferOutput<typeof busDefinition>;
export type RuleDefinition = v.InferOutput<typeof ruleDefinition>;
export type ArchiveDefinition = v.InferOutput<typeof archiveDefinition>;
export type DestinationDefinition = v.InferOutput<typeof destinationDefinition>;

export const declaredDestinations = listSetting(
  destinationDefinition,
  'The declared EventBridge API destinations. Each has `name`, `url` and `auth` (`basic`, `apiKey` or ' +
    '`oauth`), and may have `method` and `ratePerSecond`.',
  { declarations: true, secret: true },
);

const declaredBus = structure({
  ...busFields,
  rules: v.optional(v.array(structure(ruleFields)), []),
  archives: v.optional(v.array(writtenWith(structure(archiveFields), PLAIN_NAME)), []),
});

export const declaredBuses = declarationsSetting(
  declaredBus,
  'The declared EventBridge buses. Each is a name, or has `name`, `description`, `tags`, `rules` and ' +
    '`archives`. List `default` to give the default bus rules. A rule has `name`, a `pattern` or a `schedule`, and `targets`. With ' +
    'namespaces, a bus may have `region` and `accountId`.',
);
