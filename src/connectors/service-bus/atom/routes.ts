/** Finds the operation of a request to the management API, and checks its token and its rights. */
import { allows, unauthorized } from '../access/keys.ts';
import { scopeOfPath } from '../access/scopes.ts';
import { findEntity, subscriptionPath, type Entity } from '../entities/entity.ts';
import { ServiceBusError, entityNotFound, badArgument } from '../errors.ts';
import { type Answer, type Call, isUpdate } from './call.ts';
import { writeEntry, readDescription, writePage, type Entry } from './documents.ts';
import {
  deleteEntity,
  getEntity,
  listEntities,
  listSubscriptions,
  noSuchEntity,
  putEntity,
} from './entity-requests.ts';
import { element, elements, SERVICE_BUS_NAMESPACES, timeText, nameOf } from './xml.ts';
import { authorize } from '../../kit/access/declarations.ts';
import { ATOM_RIGHTS, type EntityRights } from '../access/rights.ts';
import { requireRule, sortedRules, withoutRule, withRule, withRuleReplaced } from '../entities/rule-lists.ts';
import type { Rule } from '../rules/rule.ts';
import { readRule, writeRule } from './rule-description.ts';

/** The emulator's name for its only namespace. */
const NAMESPACE_NAME = 'sbemulatorns';
const BELOW_TOPIC = /^(.+?)\/subscriptions(?:\/([^/]+)(?:\/(rules)(?:\/([^/]+))?)?)?$/i;

type Name = keyof typeof ATOM_RIGHTS;
type Run = (call: Call) => Promise<Answer>;
/** `denial` is Azure's text for a token without the right. */
type Routes = ReadonlyMap<string, { readonly name: Name; readonly run: Run; readonly denial: string }>;

const READ_DENIED = 'Manage,EntityRead claims required for this operation.';
const actionDenied = (action: string): string =>
  `Authorization failed for specified action: Manage,${action}.`;
const operationDenied = (operation: string): string =>
  `401 SubCode=40100: Unauthorized : Unauthorized access for '${operation}' operation.`;

const readOnly = (name: Name, run: Run, denial: string): Routes => new Map([['GET', { name, run, denial }]]);

function resource(noun: 'Entity' | 'Subscription' | 'Rule', get: Run, put: Run, remove: Run): Routes {
  const isTop = noun === 'Entity';
  return new Map([
    ['GET', { name: `GET ${noun}`, run: get, denial: isTop ? READ_DENIED : operationDenied(`Get${noun}`) }],
    [
      'PUT',
      {
        name: `PUT ${noun}`,
        run: put,
        denial: isTop ? actionDenied('EntityWrite') : operationDenied(`CreateOrUpdate${noun}`),
      },
    ],
    [
      'DELETE',
      {
        name: `DELETE ${noun}`,
        run: remove,
        denial: isTop ? actionDenied('EntityDelete') : operationDenied(`Delete${noun}`),
      },
    ],
  ]);
}

async function getNamespace(call: Call): Promise<Answer> {
  const { startedAt } = call.shared.usage;
  const time = timeText(startedAt);
  const fields = elements({
    CreatedTime: time,
    MessagingSKU: 'Standard',
    ModifiedTime: time,
    Name: NAMESPACE_NAME,
    NamespaceType: 'Messaging',
  });
  const description = element('NamespaceInfo', fields, SERVICE_BUS_NAMESPACES);
  const entry = {
    path: '$namespaceinfo',
    title: NAMESPACE_NAME,
    createdAt: startedAt,
    updatedAt: startedAt,
    description,
  };
  return { status: 200, xml: writeEntry(call, entry) };
}

function routesOf(path: string): Routes {
  const key = path.toLowerCase();
  if (key === '') throw badArgument('The path must name a queue, a topic, a subscription or a rule.');
  if (key === '$namespaceinfo') return readOnly('GET Namespace', getNamespace, READ_DENIED);
  if (key === '$resources/queues')
    return readOnly('GET Queues', (call) => listEntities(call, 'queue'), READ_DENIED);
  if (key === '$resources/topics')
    return readOnly('GET Topics', (call) => listEntities(call, 'topic'), READ_DENIED);
  const [, topic, name, rules, rule] = BELOW_TOPIC.exec(path) ?? [];
  if (topic === undefined) return resource('Entity', getEntity, putEntity, deleteEntity);
  if (name === undefined)
    return readOnly(
      'GET Subscriptions',
      (call) => listSubscriptions(call, topic),
      operationDenied('EnumerateSubscriptions'),
    );
  if (rules === undefined) return resource('Subscription', getEntity, putEntity, deleteEntity);
  const subscription = subscriptionPath(topic, name);
  if (rule === undefined)
    return readOnly('GET Rules', (call) => listRules(call, subscription), operationDenied('EnumerateRules'));
  const onRule =
    (run: typeof getRule): Run =>
    (call) =>
      run(call, subscription, rule);
  return resource('Rule', onRule(getRule), onRule(putRule), onRule(deleteRule));
}

function entityPathOf(path: string): string {
  const [, topic = path, name] = BELOW_TOPIC.exec(path) ?? [];
  return name === undefined ? topic : subscriptionPath(topic, name);
}

/** Throws if the request is unknown or not allowed. It needs no body, so it runs before the body is read. */
export function operationOf(
  method: string,
  { path, permit, client }: Pick<Call, 'path' | 'permit' | 'client'>,
): Run {
  const route = routesOf(path).get(method);
  if (route === undefined)
    throw new ServiceBusError(
      'amqp:not-allowed',
      `${method} is not supported for '${path.slice(0, 300)}'. HTTP serves only the management API; send and receive messages with AMQP.`,
    );
  const scope = scopeOfPath(path);
  const rights: EntityRights = ATOM_RIGHTS[route.name];
  if (allows(permit, scope, rights.claim))
    return async (call) => {
      const audit = authorize(client, route.name, rights, entityPathOf(path));
      const answer = await route.run(call);
      if (method === 'GET') await call.shared.entities.confirmed(entityPathOf(path));
      audit?.();
      return answer;
    };
  // As in Azure, any valid token for a queue or topic may learn that it does not exist.
  const isLookUp = route.run === getEntity && !BELOW_TOPIC.test(path) && allows(permit, scope, 'Any');
  if (isLookUp && findEntity(client.broker.registry, path) === undefined)
    return async (call) => noSuchEntity(call);
  throw unauthorized(route.denial);
}

function entryOf({ path }: Entity, rule: Rule): Entry {
  const { name, createdAt } = rule;
  return {
    path: `${path}/Rules/${name}`,
    title: name,
    createdAt,
    updatedAt: createdAt,
    description: writeRule(rule),
  };
}

function subscriptionOf(call: Call, path: string): Entity {
  const subscription = findEntity(call.client.broker.registry, path);
  if (subscription === undefined) throw entityNotFound(path);
  return subscription;
}

function answer(call: Call, status: number, subscription: Entity, name: string): Answer {
  return { status, xml: writeEntry(call, entryOf(subscription, requireRule(subscription, name))) };
}

async function getRule(call: Call, path: string, name: string): Promise<Answer> {
  return answer(call, 200, subscriptionOf(call, path), name);
}

async function listRules(call: Call, path: string): Promise<Answer> {
  const subscription = subscriptionOf(call, path);
  const xml = await writePage(call, 'Rules', sortedRules(subscription), (page) =>
    page.map((rule) => entryOf(subscription, rule)),
  );
  return { status: 200, xml };
}

async function putRule(call: Call, path: string, name: string): Promise<Answer> {
  const description = readDescription(call.body);
  if (nameOf(description) !== 'RuleDescription') throw badArgument('A rule needs a RuleDescription.');
  const rule = readRule(description, name, call.now);
  const change = isUpdate(call) ? withRuleReplaced : withRule;
  const subscription = await call.shared.entities.update(call.client, path, (entity) => ({
    rules: change(entity, rule),
  }));
  return answer(call, isUpdate(call) ? 200 : 201, subscription, name);
}

async function deleteRule({ shared, client }: Call, path: string, name: string): Promise<Answer> {
  await shared.entities.update(client, path, (entity) => ({ rules: withoutRule(entity, name) }));
  return { status: 200 };
}
