/* Creates, changes and deletes the model's resources in the broker. The admin API runs each protocol's own operation. */
import { addBodyParameters, confirmSubscription } from '../clients/aws.ts';
import { configureGroup, deleteGroup } from '../clients/kafka-share.ts';
import { isShareGroup } from '../model/kinds/kafka-share.ts';
import { routeName } from '../model/kinds/routes.ts';
import { createSchema, deleteSnapshot } from '../clients/pubsub.ts';
import { kindName } from '../model/model.ts';
import { MINUTE_MS, type Resource } from '../script.ts';
import { HttpError } from './broker.ts';
import type { World } from './world.ts';

/** The kinds that have another name in the admin API. */
const API_KINDS: Readonly<Record<string, string>> = {
  'amqp-namesake': 'amqp-queue',
  'amqp-stream': 'amqp-queue',
  'amqp-alias': 'amqp-queue',
  'sqs-alias': 'sqs-queue',
  'pubsub-alias': 'pubsub-subscription',
  'pubsub-push': 'pubsub-subscription',
  'sns-webhook': 'sns-subscription',
  'servicebus-dead-letters': 'servicebus-dead-letter-queue',
  'eventbridge-timer': 'eventbridge-rule',
  'kafka-share-group': 'kafka-group',
  'mqtt-binding': 'amqp-binding',
};

interface Listed {
  readonly kind: string;
  readonly id: string;
  readonly definition: Readonly<Record<string, unknown>>;
}

export const apiKind = (name: string): string => API_KINDS[kindName(name)] ?? kindName(name);
const pathOf = ({ kind, id }: Listed): string => `/resources/${kind}/${encodeURIComponent(id)}`;

function define({ model }: World, self: Resource): Record<string, unknown> | undefined {
  return model.kind(self.name).define?.(self, model) as Record<string, unknown> | undefined;
}

/** Puts in the addresses and times that the model does not know. */
async function fillIn(
  { webhooks, proxies, broker }: World,
  definition: object,
): Promise<Record<string, unknown>> {
  let text = JSON.stringify(definition).replace(/<(cron )?in (\d+) minutes>/g, (_, cron, minutes) => {
    const time = new Date(broker.now() + Number(minutes) * MINUTE_MS).toISOString().replace(/\..*/, '');
    return cron ? time.replace(/(\d+)-(\d+)-(\d+)T(\d+):(\d+).*/, '$5 $4 $3 $2 ? $1') : time;
  });
  for (const [name, server] of Object.entries({ webhooks, ...proxies }))
    if (text.includes(`<${name}>`)) text = text.replace(`<${name}>`, await server.address());
  return JSON.parse(text);
}

async function findPath(world: World, self: Resource): Promise<string> {
  if (kindName(self.name) === 'route') return `/resources/route/${routeName(self, world.model)}`;
  const own = await fillIn(world, define(world, self)!);
  const fields = 'name' in own ? ['name'] : ['topic', 'queue', 'url', 'source', 'destination', 'routingKey'];
  const { resources } = await world.broker.api<{ resources: Listed[] }>(
    'GET',
    `/resources?kind=${apiKind(self.name)}&max=1000`,
  );
  const found = resources.find(
    ({ id, definition }) =>
      id === self.name || fields.every((field) => (definition[field] ?? '') === (own[field] ?? '')),
  );
  if (found === undefined) throw new Error(`The broker does not list ${self.name}`);
  return pathOf(found);
}

/** Waits until each shovel has connected, or has noticed that it cannot. */
export async function awaitShovels(world: World): Promise<void> {
  for (const { name, type } of world.model.all('amqp-shovel'))
    await world.until(`the state of ${name}`, async () => {
      const states = await world.broker.manage<{ name: string; state: string; reason?: string }[]>(
        'GET',
        '/shovels',
      );
      const isRunning = states.some((one) => one.name === name && one.state === 'running' && !one.reason);
      return isRunning !== (type === 'remote' && world.model.isTargetDown);
    });
}

async function createShovel(world: World, self: Resource): Promise<void> {
  const { value } = await fillIn(world, define(world, self)!);
  await world.broker.manage('PUT', `/parameters/shovel/%2F/${self.name}`, { value });
  await awaitShovels(world);
}

export async function createResource(world: World, self: Resource): Promise<void> {
  const { broker, model } = world;
  const kind = kindName(self.name);
  const definition = define(world, self);
  if (kind === 'amqp-policy' || isShareGroup(self)) return editResource(world, self);
  if (kind === 'amqp-shovel') return createShovel(world, self);
  if (self.hasSchema) await createSchema(world);
  const policy = model.kind(self.name).policy?.(self);
  if (policy)
    await broker.manage('PUT', `/policies/%2F/${self.name}`, {
      pattern: `^${self.name}$`,
      priority: 1,
      definition: policy,
    });
  world.webhooks.failures.set(self.name, { once: 1, always: Infinity, never: 0 }[self.fails ?? 'never']);
  if (model.kind(self.name).role === 'alias')
    await broker.api('POST', '/aliases', {
      alias: model.channel(self.name),
      channel: model.channel(self.to!),
    });
  if (definition)
    await broker.api('POST', `/resources/${apiKind(self.name)}`, await fillIn(world, definition));
  if (self.type === 'body-parameters') await addBodyParameters(world, self);
  if (kind === 'sns-webhook') await confirmSubscription(world, self);
}

export async function editResource(world: World, self: Resource): Promise<void> {
  const definition = define(world, self);
  if (kindName(self.name) === 'amqp-policy')
    await world.broker.manage('PUT', `/policies/%2F/${self.name}`, definition);
  else if (isShareGroup(self)) await configureGroup(world, self.name, definition!['configs'] as object);
  else await world.broker.api('PATCH', await findPath(world, self), definition);
}

export async function purgeResource(world: World, self: Resource): Promise<void> {
  await world.broker.api('POST', `${await findPath(world, self)}/purge`, {});
}

export async function deleteResource(world: World, self: Resource): Promise<void> {
  const { broker, model } = world;
  const kind = model.kind(self.name);
  world.webhooks.requests.delete(self.name);
  if (kindName(self.name) === 'sns-topic' && self.isGrouped && self.keepsAcked)
    await broker.api('PATCH', await findPath(world, self), { attributes: { ArchivePolicy: {} } });
  if (kindName(self.name) === 'pubsub-subscription') await deleteSnapshot(world, self.name);
  if (kindName(self.name) === 'amqp-policy') await broker.manage('DELETE', `/policies/%2F/${self.name}`);
  else if (kindName(self.name) === 'amqp-shovel')
    await broker.manage('DELETE', `/parameters/shovel/%2F/${self.name}`);
  else if (isShareGroup(self)) await deleteGroup(world, self.name);
  else if (kind.define) await broker.api('DELETE', await findPath(world, self));
  if (kind.role === 'alias') await broker.api('DELETE', `/aliases/${model.channel(self.name)}`);
}

/** Leaves the broker empty for the next script. */
export async function deleteEverything(world: World): Promise<void> {
  const { broker, model } = world;
  const newestFirst = model.all().reverse();
  const links = newestFirst.filter(({ name }) => model.kind(name).role === 'link');
  for (const self of new Set([...links, ...newestFirst])) {
    // It may have gone with its last binding.
    await deleteResource(world, self).catch((error: unknown) => {
      if (!self.deletesItself) throw error;
    });
  }
  for (const self of [...newestFirst, ...model.deleted.values()])
    if (model.kind(self.name).policy?.(self)) await broker.manage('DELETE', `/policies/%2F/${self.name}`);
  for (const { name } of model.all('implicit-queue'))
    await broker.api('DELETE', `/queues/${model.channel(name)}?force=true`).catch((error: unknown) => {
      if (!(error instanceof HttpError && error.status === 404)) throw error;
    });
}

/** The content of a configuration file that declares the resource. */
export function declaration(world: World, self: Resource): object {
  const path = world.model.kind(self.name).declaredAt!.split('.');
  return path.reduceRight<object>((inner, key) => ({ [key]: inner }), [define(world, self)]);
}
