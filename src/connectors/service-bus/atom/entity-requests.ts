/** Reading, listing, creating, changing and deleting queues, topics and subscriptions. */
import { claimRequired } from '../access/grants.ts';
import { allows, isSignature } from '../access/keys.ts';
import { scopeOfPath } from '../access/scopes.ts';
import { mayUseKeys } from '../entities/entities.ts';
import {
  BY_KIND,
  DEFAULT_SETTINGS,
  entityOf,
  findEntity,
  splitSubscriptionPath,
  subscriptionsOf,
  totalMegabytesOf,
  type Entity,
  type EntityRecord,
  type EntitySettings,
} from '../entities/entity.ts';
import { entityNotFound, badArgument } from '../errors.ts';
import { DEFAULT_RULE_NAME } from '../rules/rule.ts';
import { isUpdate, type Answer, type Call } from './call.ts';
import { readDescription, writeEntry, writeFeed, writePage, type Entry } from './documents.ts';
import { kindOf, readSettings, writeEntity } from './entity-description.ts';
import { readRule } from './rule-description.ts';
import { childOf, nameOf, readChildText } from './xml.ts';

/** The headers with a token for each forwarding target. */
const TARGET_TOKENS = {
  forwardTo: 'servicebussupplementaryauthorization',
  forwardDeadLetteredMessagesTo: 'servicebusdlqsupplementaryauthorization',
} as const;
const STANDARD_MESSAGE_KILOBYTES = 256;
const PREMIUM_MESSAGE_KILOBYTES_MIN = 1_024;

async function entryOf({ client, shared, host }: Call, entity: Entity): Promise<Entry> {
  const { path, createdAt, updatedAt } = entity;
  const subscriptions = entity.kind === 'topic' ? subscriptionsOf(client.broker.registry, entity) : [];
  const counts = await shared.entities.countsOf(entity);
  const description = writeEntity(entity, {
    host,
    counts,
    // Azure counts the creation of a subscription as an access, but not that of a queue or topic.
    accessedAt: Math.max(shared.usage.accessedAt(entity), entity.kind === 'subscription' ? createdAt : 0),
    subscriptions,
    showsKeys: mayUseKeys(client, entity),
    defaultMessageKilobytes: shared.config.maxMessageKilobytes,
  });
  return { path, title: splitSubscriptionPath(path)?.name ?? path, createdAt, updatedAt, description };
}

/** Azure's answer for a queue or topic that does not exist. The Go SDK recognizes it by its title. */
export function noSuchEntity(call: Call): Answer {
  return { status: 200, xml: writeFeed(call, 'Publicly Listed Services', []) };
}

export async function getEntity(call: Call): Promise<Answer> {
  const entity = findEntity(call.client.broker.registry, call.path);
  if (entity !== undefined) return { status: 200, xml: writeEntry(call, await entryOf(call, entity)) };
  if (splitSubscriptionPath(call.path) !== undefined) throw entityNotFound(call.path);
  return noSuchEntity(call);
}

async function list(call: Call, title: string, all: readonly Entity[]): Promise<Answer> {
  const visible = all.filter(({ channel }) => call.client.sees('queue', channel));
  const xml = await writePage(call, title, visible, (page) =>
    Promise.all(page.map((entity) => entryOf(call, entity))),
  );
  return { status: 200, xml };
}

export function listEntities(call: Call, kind: 'queue' | 'topic'): Promise<Answer> {
  const all = Array.from(call.client.broker.registry.scanGroup<EntityRecord>(BY_KIND, kind), entityOf);
  return list(call, kind === 'queue' ? 'Queues' : 'Topics', all);
}

export function listSubscriptions(call: Call, path: string): Promise<Answer> {
  const topic = findEntity(call.client.broker.registry, path);
  if (topic?.kind !== 'topic') throw entityNotFound(path);
  return list(call, 'Subscriptions', subscriptionsOf(call.client.broker.registry, topic));
}

export async function deleteEntity({ shared, client, path }: Call): Promise<Answer> {
  await shared.entities.delete(client, path);
  return { status: 200 };
}

/** Forwarding sends to its target, so the request's token or the one in the target's header must allow that. */
async function requireTargetTokens(call: Call, given: Partial<EntitySettings>): Promise<void> {
  for (const [setting, header] of Object.entries(TARGET_TOKENS)) {
    const target = given[setting as keyof typeof TARGET_TOKENS];
    if (target === undefined || allows(call.permit, scopeOfPath(target), 'Send')) continue;
    const token = call.header(header) ?? '';
    const permit = isSignature(token) ? await call.shared.keys.checkSignature(token) : undefined;
    if (permit === undefined || !allows(permit, scopeOfPath(target), 'Send'))
      throw claimRequired(target, 'Send');
  }
}

/** Clients send back the size that they were shown, which must not turn the broker's default into the entity's own setting. */
function messageKilobytesOf({ shared, query }: Call, given: number | undefined, before: number): number {
  if (given === undefined || given === (before || shared.config.maxMessageKilobytes)) return before;
  if (query.get('api-version') === '2017-04')
    throw badArgument('MaxMessageSizeInKilobytes needs the api-version 2021-05 or a later one.');
  if (given === STANDARD_MESSAGE_KILOBYTES || given >= PREMIUM_MESSAGE_KILOBYTES_MIN) return given;
  throw badArgument(
    `MaxMessageSizeInKilobytes is ${given}, but must be ${STANDARD_MESSAGE_KILOBYTES} or at least ${PREMIUM_MESSAGE_KILOBYTES_MIN}.`,
  );
}

/** An update replaces the whole description, so what it leaves out returns to its default, unless it cannot be changed. */
function updatedSettings(call: Call, entity: Entity, given: Partial<EntitySettings>): EntitySettings {
  const { settings: before } = entity;
  const { requiresSession, requiresDuplicateDetection, enablePartitioning } = before;
  const settings = {
    ...DEFAULT_SETTINGS,
    requiresSession,
    requiresDuplicateDetection,
    enablePartitioning,
    ...given,
  };
  const wereKeysHidden = !mayUseKeys(call.client, entity) && settings.authorizationRules.length === 0;
  return {
    ...settings,
    ...(wereKeysHidden && { authorizationRules: before.authorizationRules }),
    ...(given.maxSizeInMegabytes === totalMegabytesOf(before) && {
      maxSizeInMegabytes: before.maxSizeInMegabytes,
    }),
    maxMessageSizeInKilobytes: messageKilobytesOf(
      call,
      given.maxMessageSizeInKilobytes,
      before.maxMessageSizeInKilobytes,
    ),
  };
}

export async function putEntity(call: Call): Promise<Answer> {
  const { shared, client, path } = call;
  const description = readDescription(call.body);
  const kind = kindOf(description);
  if (kind === undefined || (kind === 'subscription') !== (splitSubscriptionPath(path) !== undefined))
    throw badArgument(`A ${nameOf(description).slice(0, 100)} cannot be put at '${path.slice(0, 300)}'.`);
  const given = readSettings(kind, description, call.ids);
  await requireTargetTokens(call, given);
  if (isUpdate(call)) {
    const updated = await shared.entities.update(client, path, (entity) => {
      if (entity.kind !== kind)
        throw badArgument(`'${entity.path}' is a ${entity.kind}, and cannot become a ${kind}.`);
      return { settings: updatedSettings(call, entity, given) };
    });
    return { status: 200, xml: writeEntry(call, await entryOf(call, updated)) };
  }
  const rule = childOf(description, 'DefaultRuleDescription');
  const created = await shared.entities.create(client, kind, path, {
    settings: {
      ...given,
      maxMessageSizeInKilobytes: messageKilobytesOf(call, given.maxMessageSizeInKilobytes, 0),
    },
    rules: rule && [readRule(rule, readChildText(rule, 'Name') ?? DEFAULT_RULE_NAME, call.now)],
  });
  return { status: 201, xml: writeEntry(call, await entryOf(call, created)) };
}
