import { fromJson, type JsonObject } from '@bufbuild/protobuf';
import { asBoolean, asNumber } from '../../../input/files/scalars.ts';
import type { Table } from '../../../input/schemas/read.ts';
import { filled, type ImportedFile, type ImportOptions } from '../../kit/importer.ts';
import { NotKnown, notKnown, orElse } from '../../kit/not-known.ts';
import type {
  ComputedAttribute,
  TerraformBlock,
  TerraformMapping,
  TerraformResource,
} from '../../kit/terraform.ts';
import { DEFAULT_PROJECT } from '../config.ts';
import {
  checkNewSchemaId,
  checkNewSubscriptionId,
  checkNewTopicId,
  parseResourceName,
  type Collection,
} from '../names/resource-names.ts';
import { checkPush } from '../push/push-endpoint.ts';
import { checkSubscription, EXPORTS } from '../registry/subscription-rules.ts';
import { checkTopic } from '../registry/topic-rules.ts';
import { compileRequested } from '../schemas/problems.ts';
import { SubscriptionSchema, TopicSchema } from '../wire/gen/google/pubsub/v1/pubsub_pb.ts';
import { Encoding, SchemaSchema } from '../wire/gen/google/pubsub/v1/schema_pb.ts';
import { PUBSUB_MODULE } from './terraform-module.ts';

type Kind = Exclude<Collection, 'snapshots'>;
/** Each argument is text, a number, a switch, a map of texts, a list, or a block with these arguments. */
interface Fields {
  readonly [argument: string]: 'text' | 'number' | 'boolean' | 'texts' | 'list' | Fields;
}

const TRANSFORM: Fields = { disabled: 'boolean', javascript_udf: { function_name: 'text', code: 'text' } };

const TOPIC: Fields = {
  labels: 'texts',
  kms_key_name: 'text',
  message_retention_duration: 'text',
  message_storage_policy: { allowed_persistence_regions: 'list', enforce_in_transit: 'boolean' },
  schema_settings: { schema: 'text', encoding: 'text' },
};

const SUBSCRIPTION: Fields = {
  labels: 'texts',
  ack_deadline_seconds: 'number',
  message_retention_duration: 'text',
  retain_acked_messages: 'boolean',
  enable_message_ordering: 'boolean',
  enable_exactly_once_delivery: 'boolean',
  expiration_policy: { ttl: 'text' },
  dead_letter_policy: { dead_letter_topic: 'text', max_delivery_attempts: 'number' },
  retry_policy: { minimum_backoff: 'text', maximum_backoff: 'text' },
  push_config: {
    push_endpoint: 'text',
    attributes: 'texts',
    oidc_token: { service_account_email: 'text', audience: 'text' },
    no_wrapper: { write_metadata: 'boolean' },
  },
};

/** If one of these is unknown, the rest of its block still applies. */
const OPTIONAL_IN_BLOCK =
  /^(max_delivery_attempts|minimum_backoff|maximum_backoff|oidc_token|audience|write_metadata|enforce_in_transit)$/;

const ACCEPT_EXPORTS = 'connectors.pubSub.acceptExports';
const WITHOUT_EFFECT = /^(project|deletion_policy)$/;
const camelCase = (name: string): string => name.replace(/_(\w)/g, (_, char: string) => char.toUpperCase());

/** Throws NotKnown, also for a placeholder such as `<YOUR_PROJECT>`. */
function namedProject(resource: TerraformResource, { environment }: ImportOptions): string {
  const fromEnvironment = environment['GOOGLE_PROJECT'] ?? environment['GOOGLE_CLOUD_PROJECT'];
  const project =
    resource.text('project') ?? resource.provider.text('project') ?? fromEnvironment ?? DEFAULT_PROJECT;
  if (
    orElse(() => checked(() => parseResourceName(`projects/${project}/topics/any`, 'topics'))) === undefined
  )
    notKnown(`'${project}' is not the id of a project`);
  return project;
}

const idIn = (kind: Kind): Record<string, ComputedAttribute> => ({
  id: (resource, options) =>
    `projects/${orElse(() => namedProject(resource, options)) ?? DEFAULT_PROJECT}/${kind}/${resource.required('name').replace(/.*\//, '')}`,
  project: namedProject,
});

export const terraform: TerraformMapping = {
  related: /^google_(pubsub_(?!.*_iam_)|cloud_scheduler_|eventarc_|storage_notification)/,
  types: ['google_pubsub_schema', 'google_pubsub_topic', 'google_pubsub_subscription'],
  computed: {
    google_pubsub_schema: idIn('schemas'),
    google_pubsub_topic: idIn('topics'),
    'data.google_pubsub_topic': idIn('topics'),
    google_pubsub_subscription: idIn('subscriptions'),
    'data.google_client_config': { project: namedProject },
    'data.google_project': {
      project_id: (project, options) => project.text('project_id') ?? namedProject(project, options),
    },
    google_service_account: {
      email: (account, options) =>
        `${account.required('account_id')}@${namedProject(account, options)}.iam.gserviceaccount.com`,
    },
  },
  modules: { 'terraform-google-modules/pubsub/google': PUBSUB_MODULE },
  convert(project, options) {
    const plan = new Plan(options);
    project.each('google_pubsub_schema', (resource) => plan.schema(resource));
    project.each('google_pubsub_topic', (resource) => plan.topic(resource));
    project.each('google_pubsub_subscription', (resource) => plan.subscription(resource));
    return plan.finish();
  },
};

/** Collects the resources. Whatever would stop the broker's start is left out with a note. */
class Plan {
  readonly #options: ImportOptions;
  readonly #notes: string[] = [];
  /** By full name. */
  readonly #entries: Record<Kind, Map<string, Table>> = {
    schemas: new Map(),
    topics: new Map(),
    subscriptions: new Map(),
  };
  #hasUnknownProject = false;

  constructor(options: ImportOptions) {
    this.#options = options;
  }

  schema(resource: TerraformResource): void {
    const { name, project, full } = this.#identify(resource, 'schemas', checkNewSchemaId);
    // Only topics and subscriptions of the same name make the broker keep projects apart.
    if ([...this.#entries.schemas.values()].some((other) => other['name'] === name))
      notKnown(`another project already has a schema called '${name}'`);
    const schema = { type: resource.required('type'), definition: resource.required('definition') };
    checked(() => compileRequested(fromJson(SchemaSchema, schema)));
    resource.skipRest(/^(project|deletion_policy|revision_id)$/);
    this.#entries.schemas.set(full, { name, project, ...schema });
  }

  topic(resource: TerraformResource): void {
    const { name, project, full } = this.#identify(resource, 'topics', checkNewTopicId);
    const fields = accepted(resource, TOPIC, transformsOf(resource), (all) => {
      const topic = fromJson(TopicSchema, all as JsonObject);
      checkTopic(topic);
      if (topic.messageStoragePolicy?.allowedPersistenceRegions.length === 0) notKnown('it names no region');
      if (topic.schemaSettings === undefined) return;
      if (this.#find('schemas', topic.schemaSettings.schema) === undefined)
        notKnown('its schema is not imported');
      if (topic.schemaSettings.encoding === Encoding.ENCODING_UNSPECIFIED) notKnown('it has no encoding');
    });
    resource.skipRest(WITHOUT_EFFECT);
    this.#entries.topics.set(full, { name, project, ...fields });
  }

  subscription(resource: TerraformResource): void {
    const { name, project, full } = this.#identify(resource, 'subscriptions', checkNewSubscriptionId);
    const exports = this.#exportsOf(resource);
    const written = resource.required('topic');
    const topic = written.includes('/') ? written : `projects/${project}/topics/${written}`;
    const needed = { ...filled({ filter: resource.text('filter'), ...transformsOf(resource) }), ...exports };
    const topics = [topic];
    const fields = accepted(resource, SUBSCRIPTION, needed, (all) => {
      const subscription = fromJson(SubscriptionSchema, all as JsonObject);
      checkSubscription(subscription);
      void checkPush(true)(subscription, undefined);
      topics.length = 1;
      if (subscription.deadLetterPolicy !== undefined)
        topics.push(subscription.deadLetterPolicy.deadLetterTopic);
      for (const one of topics) checkNewTopicId(one, parseResourceName(one, 'topics').id);
    });
    resource.skipRest(WITHOUT_EFFECT);
    for (const one of 'deadLetterPolicy' in fields ? topics : [topic])
      this.#requireTopic(resource.place, one);
    this.#entries.subscriptions.set(full, {
      name,
      project,
      topic: topic.replace(`projects/${project}/topics/`, ''),
      ...fields,
    });
    if (Object.keys(exports).length > 0 && this.#options.isOn === undefined)
      this.#notes.push(
        `${resource.place}: nothing is exported, and \`polymq serve\` needs ${ACCEPT_EXPORTS} to create this subscription`,
      );
  }

  /** Only the name of the table or bucket is kept, if it is known, because the other arguments would have no effect. */
  #exportsOf(resource: TerraformResource): Table {
    const entries = EXPORTS.flatMap(({ key, field, target }) => {
      const [block] = resource.blocks(field);
      if (block === undefined) return [];
      if (this.#options.isOn?.(ACCEPT_EXPORTS) === false)
        notKnown(
          `Polymq does not export messages to other products (${field}), and ${ACCEPT_EXPORTS} is off`,
        );
      const config = filled({ [target]: orElse(() => block.text(target)) });
      return [[key, config] as const];
    });
    return Object.fromEntries(entries);
  }

  finish(): ImportedFile {
    const lists = Object.entries(this.#entries).map(
      ([kind, entries]) => [`connectors.pubSub.${kind}`, [...entries.values()]] as const,
    );
    return {
      settings: { 'connectors.gcp.enable': true, ...filled(Object.fromEntries(lists)) },
      notes: this.#notes,
    };
  }

  #identify(
    resource: TerraformResource,
    kind: Kind,
    check: (name: string, id: string) => void,
  ): { name: string; project: string; full: string } {
    const name = resource.required('name').replace(/.*\//, '');
    let project = DEFAULT_PROJECT;
    try {
      project = namedProject(resource, this.#options);
    } catch (error) {
      if (!(error instanceof NotKnown)) throw error;
      if (!this.#hasUnknownProject)
        this.#notes.push(
          `${resource.place}: resources whose project is not known are created in the project ${project}: ${error.message}`,
        );
      this.#hasUnknownProject = true;
    }
    const full = `projects/${project}/${kind}/${name}`;
    checked(() => check(full, parseResourceName(full, kind).id));
    if (this.#entries[kind].has(full)) notKnown(`another resource already has the name '${name}'`);
    return { name, project, full };
  }

  /** A resource whose project is not known may be the one that a full name means. */
  #find(kind: Kind, fullName: string): Table | undefined {
    const entries = this.#entries[kind];
    const inDefault = `projects/${DEFAULT_PROJECT}/${kind}/${parseResourceName(fullName, kind).id}`;
    return entries.get(fullName) ?? entries.get(inDefault);
  }

  #requireTopic(place: string, fullName: string): void {
    const { project, id } = parseResourceName(fullName, 'topics');
    if (this.#find('topics', fullName) !== undefined) return;
    this.#entries.topics.set(fullName, { name: id, project });
    this.#notes.push(`${place}: the topic '${id}' is not defined here, so it gets the default settings`);
  }
}

/** Turns a refusal of the API's own checks, or of protobuf's JSON reader, into NotKnown. */
function checked<T>(check: () => T): T {
  try {
    return check();
  } catch (error) {
    notKnown((error as Error).message);
  }
}

/** `needed` and the arguments that pass `check`. They are added one at a time, so that a bad one does not take the others with it. */
function accepted(
  resource: TerraformResource,
  fields: Fields,
  needed: Table,
  check: (all: Table) => void,
): Table {
  checked(() => check(needed));
  return Object.entries(fields).reduce(
    (kept: Table, [name, form]) =>
      resource.attempt(name, () => {
        const all = { ...kept, ...messageOf(resource, { [name]: form }) };
        checked(() => check(all));
        return all;
      }) ?? kept,
    needed,
  );
}

/** A transform can drop messages as a filter does, so one that is unknown throws NotKnown. */
function transformsOf(resource: TerraformResource): Table {
  return filled({
    messageTransforms: resource.blocks('message_transforms').map((block) => messageOf(block, TRANSFORM)),
  });
}

/** The arguments as a message of the REST API. */
function messageOf(block: TerraformBlock, fields: Fields): Table {
  const entriesOf = (name: string, form: Fields[string]): [string, unknown][] => {
    if (typeof form !== 'string')
      return block
        .blocks(name)
        .slice(0, 1)
        .map((inner) => [camelCase(name), messageOf(inner, form)]);
    const given =
      form === 'texts' ? block.texts(name) : form === 'text' ? block.text(name) : block.value(name);
    const value =
      (form === 'number' ? asNumber(given) : form === 'boolean' ? asBoolean(given) : undefined) ?? given;
    return value === false || value === 0 ? [] : Object.entries(filled({ [camelCase(name)]: value }));
  };
  return Object.fromEntries(
    Object.entries(fields).flatMap(([name, form]) =>
      OPTIONAL_IN_BLOCK.test(name)
        ? (block.attempt(name, () => entriesOf(name, form)) ?? [])
        : entriesOf(name, form),
    ),
  );
}
