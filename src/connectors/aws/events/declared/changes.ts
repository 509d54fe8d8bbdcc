import { requireNeeds } from '../../../kit/access/declarations.ts';
import { nameOfKey } from '../../../kit/access/namespaces.ts';
import { ClearedFields } from '../../../kit/resources/cleared-fields.ts';
import type { Actor } from '../../../kit/resources/resources.ts';
import type { Call, ServiceOperation } from '../../shared/calls/operation.ts';
import { inProcessCall, servicesOfKey } from '../../shared/calls/in-process-call.ts';
import type { Input } from '../../shared/calls/input.ts';
import { onConnection, toChangeRule } from '../access.ts';
import { createArchive, deleteArchive, replaceArchive, updateArchive } from '../archives/archives.ts';
import {
  createApiDestination,
  DEFAULT_RATE_PER_SECOND,
  deleteApiDestination,
  replaceApiDestination,
  updateApiDestination,
} from '../destinations/api-destinations.ts';
import {
  connectionArn,
  createConnection,
  deleteConnection,
  replaceConnection,
  updateConnection,
} from '../destinations/connections.ts';
import { alreadyExists, invalid } from '../../shared/events-errors.ts';
import { busArn, isDefaultBus, partsOfRuleKey, ruleArn } from '../../event-model/events/names.ts';
import { createEventBus } from '../operations/create-event-bus.ts';
import { deleteEventBus } from '../operations/delete-event-bus.ts';
import { deleteRule } from '../operations/delete-rule.ts';
import { putRule } from '../operations/put-rule.ts';
import { tagResource } from '../operations/tag-resource.ts';
import { untagResource } from '../operations/untag-resource.ts';
import { updateEventBus } from '../operations/update-event-bus.ts';
import { changing } from '../operation.ts';
import {
  CONNECTION_KIND,
  DESTINATION_KIND,
  RULE_KIND,
  type ConnectionRecord,
  type DestinationRecord,
  type RuleRecord,
  type RuleTarget,
} from '../../event-model/events/records.ts';
import { readTargets, withTargets } from '../rule-targets.ts';
import { namedRuleKey, rulesOf, ruleToChange, storeTargets } from '../rules.ts';
import type {
  ArchiveDefinition,
  BusDefinition,
  DestinationDefinition,
  RuleDefinition,
} from '../../config/events-schema.ts';
import { targetInput } from './targets.ts';
import { runServiceOperation } from '../../event-model/checked-calls.ts';
import type { AwsContext } from '../../shared/context.ts';
import { isInternalSubscriptionName } from '../../../../core/channel-name.ts';
import { isSameState } from '../../../kit/declared/states.ts';
import { keepsOwner, onlyIfEmpty, stillInUse } from '../../shared/calls/conforming.ts';
import { namedBus, readBusSettings, updateBus } from '../buses.ts';
import { readTags, taggedResource } from '../tags.ts';
import { busState, ruleState } from './states.ts';
import { checkPattern } from '../patterns/pattern.ts';

/* Creates, updates and deletes resources through EventBridge's own operations, with their checks. */

/** The resource to change, and on whose behalf. */
interface Subject {
  readonly services: AwsContext;
  readonly actor: Actor;
  readonly key: string;
}

export interface ResourceChanges<D> {
  create(subject: Subject, definition: D): Promise<unknown>;
  update(subject: Subject, definition: D, cleared: ClearedFields): Promise<unknown>;
  conform(subject: Subject, definition: D): Promise<unknown>;
  delete(subject: Subject): Promise<unknown>;
  /** See `DeclaredKind.remove`. Absent: it holds no messages, and `delete` removes it. */
  remove?(subject: Subject, ifEmpty: boolean): Promise<unknown>;
}

function callOf({ services, actor, key }: Subject, input: Input): Call {
  const given = Object.fromEntries(Object.entries(input).filter(([, value]) => value !== undefined));
  return { ...inProcessCall(servicesOfKey(services, key), actor.senderId, given), client: actor.client };
}

async function run(subject: Subject, operation: ServiceOperation, input: Input): Promise<unknown> {
  const call = callOf(subject, input);
  return runServiceOperation(call.services, subject.actor, operation, call.input);
}

function tagList(tags: Readonly<Record<string, string>> = {}): readonly object[] {
  return Object.entries(tags).map(([Key, Value]) => ({ Key, Value }));
}

/** The definition with the defaults of the fields that are cleared. */
function withDefaults<D extends object>(definition: D, cleared: ClearedFields, defaults: Partial<D>): D {
  return {
    ...definition,
    ...Object.fromEntries(Object.entries(defaults).filter(([name]) => cleared.has(name))),
  };
}

async function removeTags(subject: Subject, ResourceARN: string, cleared: ClearedFields): Promise<void> {
  const TagKeys = cleared.namesIn('tags');
  if (TagKeys.length > 0) await run(subject, untagResource, { ResourceARN, TagKeys });
}

/** Gives a bus exactly these settings and `Tags`, and no policy. */
const replaceBus = changing('UpdateEventBus', updateEventBus.access, async (call) => {
  const bus = namedBus(call, 'Name');
  const fields = { settings: readBusSettings(call.input), policy: undefined, tags: readTags(call.input) };
  if (!isSameState(busState(fields), busState(bus.value))) await updateBus(call.services, bus, fields);
});

const replaceTags = changing('TagResource', tagResource.access, (call) =>
  taggedResource(call).store(readTags(call.input)),
);

export const BUSES: ResourceChanges<BusDefinition> = {
  // The default bus always exists, and is stored at its first change.
  create: (subject, bus) =>
    isDefaultBus(subject.key)
      ? BUSES.update(subject, bus, ClearedFields.NONE)
      : run(subject, createEventBus, {
          Name: bus.name,
          Description: bus.description,
          Tags: tagList(bus.tags),
        }),
  async update(subject, bus, cleared) {
    const { name, description, tags } = withDefaults(bus, cleared, { description: '' });
    const ResourceARN = busArn(subject.services.config, subject.key);
    await run(subject, updateEventBus, { Name: name, Description: description });
    await removeTags(subject, ResourceARN, cleared);
    if (tags !== undefined) await run(subject, tagResource, { ResourceARN, Tags: tagList(tags) });
  },
  conform: (subject, { name, description, tags }) =>
    run(subject, replaceBus, { Name: name, Description: description, Tags: tagList(tags) }),
  delete: (subject) => run(subject, deleteEventBus, { Name: nameOfKey(subject.key) }),
  async remove(subject, ifEmpty) {
    const { services, key } = subject;
    const name = nameOfKey(key);
    if (isDefaultBus(key)) return BUSES.conform(subject, { name });
    // A route's rule goes with its source, and leaves its messages in the route's queue.
    const isInUse = [...rulesOf(services, key).from('')].some(
      (rule) => !isInternalSubscriptionName(partsOfRuleKey(rule.key).name),
    );
    if (ifEmpty && isInUse) throw stillInUse(`EventBridge bus '${key}'`, 'rules or archives');
    return run(
      subject,
      onlyIfEmpty(deleteEventBus, () => ifEmpty),
      { Name: name },
    );
  },
};

function ruleNames({ key }: Subject): Input {
  const { bus, name } = partsOfRuleKey(key);
  return { EventBusName: nameOfKey(bus), Name: name };
}

/** Replaces all targets in one change, so that no event falls between the old ones and the new. */
function replaceTargets(subject: Subject, targets: readonly RuleTarget[]): Promise<unknown> {
  const replace = changing(
    'PutTargets',
    toChangeRule('Name', () => targets),
    (call) => storeTargets(call, ruleToChange(call, namedRuleKey(call, 'Name')), targets),
  );
  return run(subject, replace, ruleNames(subject));
}

/** The declared targets as they are stored. Throws if one is invalid, or if the actor may not deliver to it. */
function checkedTargets(subject: Subject, rule: RuleDefinition): readonly RuleTarget[] {
  const call = callOf(subject, ruleNames(subject));
  const Targets =
    rule.targets?.map((target, i) => targetInput(call.services.config, rule.bus, target, i)) ?? [];
  const given = Targets.length === 0 ? [] : readTargets({ Targets });
  requireNeeds(call.client, toChangeRule('Name', () => given).needs, call);
  const targets = withTargets(call, subject.key, [], given);
  if (targets.length < Targets.length) throw invalid('Two targets of the rule have the same id.');
  return targets;
}

/** The targets are checked first, so that a mistake in them leaves the rule as it was. An empty pattern or schedule removes it. */
async function storeRule(
  subject: Subject,
  rule: RuleDefinition,
  before: RuleRecord | undefined,
): Promise<void> {
  const { config } = subject.services;
  const targets = checkedTargets(subject, rule);
  await run(subject, putRule, {
    ...ruleNames(subject),
    EventPattern: rule.pattern ?? before?.pattern,
    ScheduleExpression: rule.schedule ?? before?.schedule,
    State: rule.enabled === undefined ? before?.state : rule.enabled ? 'ENABLED' : 'DISABLED',
    Description: rule.description ?? before?.description,
    RoleArn: before?.roleArn,
  });
  if (rule.targets !== undefined) await replaceTargets(subject, targets);
  if (rule.tags !== undefined)
    await run(subject, tagResource, { ResourceARN: ruleArn(config, subject.key), Tags: tagList(rule.tags) });
}

function storedRule({ services, key }: Subject): RuleRecord | undefined {
  return services.broker.registry.get<RuleRecord>(RULE_KIND, key)?.value;
}

export const RULES: ResourceChanges<RuleDefinition> = {
  async create(subject, rule) {
    if (storedRule(subject) === undefined) return storeRule(subject, rule, undefined);
    requireNeeds(subject.actor.client, putRule.access.needs, callOf(subject, ruleNames(subject)));
    ruleToChange(callOf(subject, {}), subject.key);
    throw alreadyExists(`Rule ${rule.name} already exists.`);
  },
  async update(subject, rule, cleared) {
    const defaults = { pattern: '', schedule: '', targets: [], enabled: true, description: '' };
    await storeRule(subject, withDefaults(rule, cleared, defaults), storedRule(subject));
    await removeTags(subject, ruleArn(subject.services.config, subject.key), cleared);
  },
  async conform(subject, rule) {
    const { services, actor, key } = subject;
    const { pattern, schedule, enabled = true, description, targets = [], tags = {} } = rule;
    const before = ruleToChange(callOf(subject, {}), key).value;
    const state = enabled ? 'ENABLED' : 'DISABLED';
    const wanted = {
      pattern,
      schedule,
      state,
      description,
      targets: checkedTargets(subject, rule),
      tags,
    } as const;
    if (pattern) checkPattern(pattern);
    readTags({ Tags: tagList(tags) });
    const isSame = isSameState(
      ruleState(services.config, key, wanted),
      ruleState(services.config, key, before),
    );
    if (isSame && keepsOwner(actor, before.owner)) return;
    await storeRule(subject, { ...rule, targets, tags: undefined }, undefined);
    if (!isSameState(tags, before.tags))
      await run(subject, replaceTags, { ResourceARN: ruleArn(services.config, key), Tags: tagList(tags) });
  },
  async delete(subject) {
    await replaceTargets(subject, []);
    await run(subject, deleteRule, ruleNames(subject));
  },
};

function archiveInput({ name, pattern, retentionDays, description }: ArchiveDefinition): Input {
  return { ArchiveName: name, EventPattern: pattern, RetentionDays: retentionDays, Description: description };
}

export const ARCHIVES: ResourceChanges<ArchiveDefinition> = {
  create: (subject, archive) =>
    run(subject, createArchive, { ...archiveInput(archive), EventSourceArn: nameOfKey(archive.bus) }),
  async update(subject, given, cleared) {
    const archive = withDefaults(given, cleared, { pattern: '', retentionDays: 0, description: '' });
    if ((archive.pattern ?? archive.retentionDays ?? archive.description) !== undefined)
      await run(subject, updateArchive, archiveInput(archive));
  },
  conform: (subject, archive) =>
    run(subject, replaceArchive, { ...archiveInput(archive), EventSourceArn: nameOfKey(archive.bus) }),
  delete: (subject) => run(subject, deleteArchive, { ArchiveName: nameOfKey(subject.key) }),
  remove: (subject, ifEmpty) =>
    run(
      subject,
      onlyIfEmpty(deleteArchive, () => ifEmpty),
      { ArchiveName: nameOfKey(subject.key) },
    ),
};

function authInput({ basic, apiKey, oauth }: NonNullable<DestinationDefinition['auth']>): Input {
  const input = (AuthorizationType: string, AuthParameters: object): Input => ({
    AuthorizationType,
    AuthParameters,
  });
  if (basic !== undefined)
    return input('BASIC', { BasicAuthParameters: { Username: basic.username, Password: basic.password } });
  if (apiKey !== undefined)
    return input('API_KEY', { ApiKeyAuthParameters: { ApiKeyName: apiKey.name, ApiKeyValue: apiKey.value } });
  return input('OAUTH_CLIENT_CREDENTIALS', {
    OAuthParameters: {
      AuthorizationEndpoint: oauth?.url,
      HttpMethod: 'POST',
      ClientParameters: { ClientID: oauth?.clientId, ClientSecret: oauth?.clientSecret },
      OAuthHttpParameters: {
        BodyParameters: tagList(oauth?.body).map((pair) => ({ ...pair, IsValueSecret: true })),
      },
    },
  });
}

/** A change of a destination and its connection must not be refused when half of it is done. */
function requireConnection(subject: Subject): void {
  const call = callOf(subject, { Name: nameOfKey(subject.key) });
  requireNeeds(call.client, onConnection('manage').needs, call);
}

/** With `auth`, the destination gets the connection of its own name. A new connection does not outlive a refused destination. */
async function storeDestination(
  subject: Subject,
  operations: { readonly destination: ServiceOperation; readonly connection: ServiceOperation },
  definition: DestinationDefinition,
): Promise<void> {
  const { services, key } = subject;
  const { name: Name, url, method, ratePerSecond, description, auth } = definition;
  const connection = (): ConnectionRecord | undefined =>
    services.broker.registry.get<ConnectionRecord>(CONNECTION_KIND, key)?.value;
  const isNew = auth !== undefined && connection() === undefined;
  if (auth !== undefined) requireConnection(subject);
  if (isNew) await run(subject, createConnection, { Name, ...authInput(auth) });
  try {
    const ConnectionArn = auth && connectionArn(services.config, key, connection()?.id ?? '');
    const settings = {
      InvocationEndpoint: url,
      HttpMethod: method,
      InvocationRateLimitPerSecond: ratePerSecond,
      Description: description,
    };
    await run(subject, operations.destination, { Name, ConnectionArn, ...settings });
  } catch (error) {
    if (isNew) await run(subject, deleteConnection, { Name });
    throw error;
  }
  if (auth !== undefined && !isNew) await run(subject, operations.connection, { Name, ...authInput(auth) });
}

/** The definition of a whole destination, with its defaults. */
function completed({ method = 'POST', ...definition }: DestinationDefinition): DestinationDefinition {
  if (definition.url === undefined || definition.auth === undefined)
    throw invalid('An API destination needs url and auth.');
  return { ...definition, method };
}

export const DESTINATIONS: ResourceChanges<DestinationDefinition> = {
  create: (subject, definition) =>
    storeDestination(
      subject,
      { destination: createApiDestination, connection: replaceConnection },
      completed(definition),
    ),
  async update(subject, definition, cleared) {
    if (cleared.has('url') || cleared.has('auth')) throw invalid('An API destination needs url and auth.');
    const defaults = { method: 'POST', ratePerSecond: DEFAULT_RATE_PER_SECOND, description: '' } as const;
    await storeDestination(
      subject,
      { destination: updateApiDestination, connection: updateConnection },
      withDefaults(definition, cleared, defaults),
    );
  },
  conform: (subject, definition) =>
    storeDestination(
      subject,
      { destination: replaceApiDestination, connection: replaceConnection },
      completed(definition),
    ),
  /** The connection of the same name goes too, unless another destination uses it. */
  async delete(subject) {
    const { services, key } = subject;
    const { registry } = services.broker;
    const users = registry
      .list<DestinationRecord>(DESTINATION_KIND)
      .filter(({ value }) => value.connection === key);
    const withConnection =
      users.length === 1 && users[0]?.key === key && registry.get(CONNECTION_KIND, key) !== undefined;
    if (withConnection) requireConnection(subject);
    await run(subject, deleteApiDestination, { Name: nameOfKey(key) });
    if (withConnection) await run(subject, deleteConnection, { Name: nameOfKey(key) });
  },
};
