import { Slice } from '../../../base/slices.ts';
import type { StepBudget } from '../../../base/step-budget.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { StrictMode } from '../../../core/strict/strict-mode.ts';
import { invalidArgument } from '../errors.ts';
import type { PublishStep, ResourceCheck } from '../extensions.ts';
import type { SchemaSettings, Topic } from '../wire/gen/google/pubsub/v1/pubsub_pb.ts';
import { attributeView } from '../wire/attribute-view.ts';
import type { AttributeView, PublishedMessage } from '../wire/publish.ts';
import { dataEncoding, type CompiledSchema, type DataEncoding } from './compiled-schema.ts';
import { checkMatchStrictly, invalidData, matchData, matchesWhole } from './problems.ts';
import { MessageData, validationBudget } from '../../kit/schemas/message-data.ts';
import type { Projects } from '../names/projects.ts';
import { DELETED_SCHEMA, parseSchemaName, SCHEMA_ATTRIBUTES } from './names.ts';
import type { RevisionRecord, SchemaInfo } from './records.ts';
import type { SchemaStore } from './schema-store.ts';

/** Checks a topic's schema settings before the topic is stored. */
export function checkTopicSchema(schemas: SchemaStore, projects: Projects): ResourceCheck<Topic> {
  return ({ schemaSettings }, before) => {
    if (schemaSettings === undefined) return;
    const { schema, encoding } = schemaSettings;
    // A topic may keep the settings of a deleted schema, but cannot be given them.
    if (schema === DELETED_SCHEMA && before?.schemaSettings?.schema === DELETED_SCHEMA) return;
    const { id, revisionId } = parseSchemaName(projects, schema);
    if (revisionId !== '') {
      throw invalidArgument(
        'schema_settings.schema must not include a revision: use first_revision_id and last_revision_id.',
      );
    }
    // The schema of a topic from before namespaces were turned on is in the default project, whatever its name says.
    const isKept = schema === before?.schemaSettings?.schema;
    const info = schemas.require(isKept ? projects.linkedKey('', schema, 'schemas') : id);
    if (dataEncoding(encoding) === undefined) {
      throw invalidArgument('schema_settings.encoding must be JSON or BINARY.');
    }
    revisionRange(info, schemaSettings);
  };
}

/** A cheaper request does not pause, so concurrent ones keep their order of arrival. */
const UNSLICED_STEPS = 10_000;

/**
 * Validates every message of a Publish, and adds attributes that name the matching revision. One
 * invalid message refuses the whole request.
 */
export function validatePublished(schemas: SchemaStore, projects: Projects, strict: StrictMode): PublishStep {
  return async ({ id: topicId, resource }, messages) => {
    const settings = resource.schemaSettings;
    if (settings === undefined) return messages;
    const encoding = dataEncoding(settings.encoding);
    if (settings.schema === DELETED_SCHEMA || encoding === undefined) {
      throw new BrokerError('precondition', 'The schema associated with the topic is deleted.');
    }
    const id = projects.linkedKey(topicId, settings.schema, 'schemas');
    const info = schemas.require(id);
    const slice = new Slice();
    // Try the newest revision first, because most publishers use it.
    const candidates: Candidate[] = [];
    for (const revision of revisionRange(info, settings)) {
      // Compiling all revisions after a restart must not hold up other requests.
      if (candidates.length > 0 && !schemas.isCompiled(info, revision.id)) await slice.next();
      candidates.push({
        schema: schemas.compiled(info, revision.id),
        attributes: schemaAttributes({ name: settings.schema, encoding, revision }),
      });
    }
    const bytes = messages.reduce((sum, message) => sum + (message?.data.length ?? 0), 0);
    const budget = validationBudget(bytes);
    const searchBudget = validationBudget(bytes);
    const validation = { id, encoding, candidates, budget, searchBudget, strict };
    const valid: (PublishedMessage | undefined)[] = [];
    for (const message of messages) {
      if (budget.spent + searchBudget.spent > UNSLICED_STEPS && slice.isSpent()) await slice.next();
      valid.push(message && checked(message, validation));
    }
    return valid;
  };
}

interface Candidate {
  readonly schema: CompiledSchema;
  readonly attributes: readonly AttributeView[];
}

interface Validation {
  readonly id: string;
  readonly encoding: DataEncoding;
  /** The newest first. */
  readonly candidates: readonly Candidate[];
  readonly budget: StepBudget;
  /** For finding a better revision for a message that is valid already, which must not use up the budget of the other messages. */
  readonly searchBudget: StepBudget;
  readonly strict: StrictMode;
}

function checked(message: PublishedMessage, validation: Validation): PublishedMessage {
  const { attributes } = matchingRevision(message.data, validation);
  return { ...message, attributes: [...message.attributes.filter(isNotSchemaAttribute), ...attributes] };
}

/** Prefers a revision whose fields the data all has, because a subscriber decodes the data with the revision that is named. */
function matchingRevision(bytes: Uint8Array, validation: Validation): Candidate {
  const { id, encoding, candidates, budget, searchBudget, strict } = validation;
  const data = new MessageData(bytes, budget);
  let problem: string | undefined;
  for (const [index, candidate] of candidates.entries()) {
    const match = matchData(candidate.schema, data, encoding);
    if (typeof match === 'string') {
      // Report the problem of the newest revision, which is the most useful to the publisher.
      problem ??= match;
      continue;
    }
    if (match.omittedField === undefined) return candidate;
    const searched = new MessageData(bytes, searchBudget);
    const older = candidates.slice(index + 1).find(({ schema }) => matchesWhole(schema, searched, encoding));
    if (older === undefined) checkMatchStrictly(strict, match, id);
    return older ?? candidate;
  }
  const schema = candidates[0]?.schema;
  if (schema === undefined)
    throw new BrokerError(
      'precondition',
      `Schema '${id}' has no revision in the range that the topic's schema_settings allow.`,
    );
  throw invalidData({ schema, encoding, problem: problem ?? '', revisionInfo: id });
}

/**
 * The revisions that the settings allow, newest first. A deleted revision still works as a bound.
 */
function revisionRange(info: SchemaInfo, settings: SchemaSettings): readonly RevisionRecord[] {
  const all = info.record.revisions;
  const placeOf = (revisionId: string, field: string): number => {
    const place = all.findIndex((each) => each.id === revisionId);
    if (place < 0) {
      throw invalidArgument(`schema_settings.${field}: schema '${info.id}' has no revision '${revisionId}'.`);
    }
    return place;
  };
  const { firstRevisionId, lastRevisionId } = settings;
  const first = firstRevisionId === '' ? 0 : placeOf(firstRevisionId, 'first_revision_id');
  const last = lastRevisionId === '' ? all.length - 1 : placeOf(lastRevisionId, 'last_revision_id');
  if (first > last) {
    throw invalidArgument('schema_settings.first_revision_id is newer than last_revision_id.');
  }
  return all
    .slice(first, last + 1)
    .filter(({ deleted }) => deleted !== true)
    .reverse();
}

function schemaAttributes(parts: {
  readonly name: string;
  readonly encoding: DataEncoding;
  readonly revision: RevisionRecord;
}): readonly AttributeView[] {
  return [
    attributeView(SCHEMA_ATTRIBUTES.name, parts.name),
    attributeView(SCHEMA_ATTRIBUTES.encoding, parts.encoding),
    attributeView(SCHEMA_ATTRIBUTES.revision, parts.revision.id),
  ];
}

const SCHEMA_PREFIX = Buffer.from('googclient_schema');

function isNotSchemaAttribute({ key }: AttributeView): boolean {
  return Buffer.compare(key.subarray(0, SCHEMA_PREFIX.length), SCHEMA_PREFIX) !== 0;
}
