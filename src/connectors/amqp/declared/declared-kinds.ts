// What a file can declare of AMQP: the lists of exchanges, queues and bindings, and RabbitMQ's definitions.
import { BrokerError, invalidArgument } from '../../../core/errors.ts';
import {
  declarationsIn,
  listsAt,
  type Declaration,
  type DeclaredResources,
} from '../../kit/declared/declared-kinds.ts';
import type { LocalAccess } from '../access/local-access.ts';
import type { AmqpConfig } from '../config.ts';
import { Api } from '../management/api.ts';
import { HttpError } from '../management/http-error.ts';
import type { AdminContext } from '../shovels/running.ts';
import { declarationsOfDefinitions } from './definitions.ts';
import { FROM_FILE } from './definitions-files.ts';
import { globalParameterKind, limitsKind, policyKind, shovelKind } from './parameter-kinds.ts';
import { bindingKind, exchangeKind, queueKind, requireAsBuiltIn } from './topology-kinds.ts';
import { runningResources } from './topology.ts';
import { permissionKind, topicPermissionKind, userKind } from './user-kinds.ts';
import { impliedVhost, vhostKind } from './vhost-kind.ts';

export function declaredResources(context: AdminContext, users: LocalAccess): DeclaredResources {
  const resources = runningResources(context);
  const api = new Api(context, users, () => []);
  return {
    kinds: [
      vhostKind(api),
      // Policies come before queues, so that they apply from the first message.
      policyKind(api, 'user'),
      policyKind(api, 'operator'),
      limitsKind(api),
      exchangeKind(context, resources),
      queueKind(context, resources),
      bindingKind(context, resources),
      // A shovel would declare its queues itself, with other arguments than the file has.
      shovelKind(context, resources),
      globalParameterKind(api),
      userKind(api),
      // A topic permission restricts what a permission allows.
      topicPermissionKind(api),
      permissionKind(api),
    ],
    async wanted(lists) {
      const list = listsAt<AmqpConfig>(lists, 'connectors.amqp');
      const imported: (readonly Declaration[])[] = [];
      for (const [i, { [FROM_FILE]: isFile, ...file }] of list('inlineDefinitions').entries()) {
        const place =
          isFile === true ? 'connectors.amqp.definitionsFile' : `connectors.amqp.inlineDefinitions[${i}]`;
        imported.push(await declarationsOfDefinitions(api, place, file));
      }
      const all = [
        ...imported.flat(),
        ...declarationsIn('connectors.amqp.exchanges', 'amqp-exchange', list('exchanges')).filter(
          (one) => !requireAsBuiltIn(context, one),
        ),
        ...declarationsIn('connectors.amqp.queues', 'amqp-queue', list('queues')),
        ...declarationsIn(
          'connectors.amqp.bindings',
          'amqp-binding',
          list('bindings'),
          (one) => `${one.source} to ${one.destination}`,
        ),
      ];
      return [...withDefaultTypes(all), ...impliedVhosts(all)];
    },
    brokerErrorOf(caught) {
      if (caught instanceof HttpError || caught instanceof RangeError || caught instanceof SyntaxError)
        return invalidArgument(caught.message.trim().replaceAll(/\n+/g, ': '));
      return resources.brokerErrorOf?.(caught) ?? BrokerError.from(caught);
    },
  };
}

/** A queue's declaration changes with its virtual host's default type, so that the queue is compared again. */
function withDefaultTypes(declarations: readonly Declaration[]): readonly Declaration[] {
  const vhosts = declarations.filter(({ kind, isImplied }) => kind === 'amqp-vhost' && isImplied !== true);
  const types = new Map(vhosts.map(({ definition }) => [definition['name'], definition['defaultQueueType']]));
  return declarations.map((one) => {
    const defaultType = one.kind === 'amqp-queue' ? types.get(one.definition['vhost']) : undefined;
    return defaultType === undefined ? one : { ...one, definition: { ...one.definition, defaultType } };
  });
}

function impliedVhosts(declarations: readonly Declaration[]): readonly Declaration[] {
  const places = new Map<string, string>();
  for (const { place, definition } of declarations)
    if (typeof definition['vhost'] === 'string') places.getOrInsert(definition['vhost'], place);
  for (const { kind, definition } of declarations)
    if (kind === 'amqp-vhost') places.delete(String(definition['name']));
  return Array.from(places, ([name, place]) => ({ place, ...impliedVhost(name) }));
}
