import { BrokerError } from '../../../core/errors.ts';
import type * as v from 'valibot';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import type { ClearedFields } from '../../kit/resources/cleared-fields.ts';
import {
  withOperations,
  type ConnectorResources,
  type ResourceOperations,
} from '../../kit/resources/resources.ts';
import {
  queueDefinition,
  ruleDefinition,
  subscriptionDefinition,
  topicDefinition,
  type RuleDefinition,
} from '../entities/definitions.ts';
import { findEntity, subscriptionPath, subscriptionsOf, type EntityKind } from '../entities/entity.ts';
import { ServiceBusError } from '../errors.ts';
import type { Router } from '../publishing/router.ts';
import type { Rule } from '../rules/rule.ts';
import type { Shared } from '../shared.ts';
import { keyOfId, ruleId, storedResources } from './collections.ts';
import { QUEUE, RULE, SUBSCRIPTION, TOPIC } from './kinds.ts';
import { previewing, publishing } from './publish.ts';
import { ruleOf } from './rule-definitions.ts';
import { portableWriter, readPortable } from './portable.ts';
import { withRouteEndpoints } from '../../kit/resources/resource-subscription.ts';
import type { RouteEndpoint } from '../../kit/resources/route-endpoints.ts';
import { changesOf, changesWithDefaults, pathOf, type EntityDefinition } from './entity-definitions.ts';

/** The resources with the operations that change them. */
export function runningResources(context: ServerContext, shared: Shared, router: Router): ConnectorResources {
  const { entities } = shared;
  const operationsOf = (
    kind: EntityKind,
    schema: v.GenericSchema<unknown, EntityDefinition>,
  ): ResourceOperations<EntityDefinition> => ({
    schema,
    idOf: (definition) => pathOf(definition).toLowerCase(),
    create: ({ client }, definition) =>
      entities.create(client, kind, pathOf(definition), changesOf(definition, context.clock.now())),
    update: ({ client }, id, definition, cleared) =>
      entities.update(client, id, () => changesWithDefaults(definition, cleared, context.clock.now())),
    mayAlsoDelete({ id }) {
      const { registry } = context.ownBroker;
      const entity = findEntity(registry, id);
      const subscriptions = entity === undefined ? [] : subscriptionsOf(registry, entity);
      return subscriptions.map(({ key }) => ({ kind: SUBSCRIPTION, id: key }));
    },
    delete: ({ client }, { id }, ifEmpty = false) =>
      entities.delete(client, id, { ifEmpty }).catch((caught: unknown) => {
        const { kind: failure, message } = BrokerError.from(caught);
        if (!ifEmpty || failure !== 'precondition') throw caught;
        const text = `${message}. To delete '${id}' with all its messages and dead letters, add --yes, or leave out the API's ifEmpty`;
        throw new BrokerError('precondition', text, { cause: caught });
      }),
  });
  const sending = publishing(context, shared);
  const running = withOperations(storedResources(context.ownBroker), undefined, {
    [QUEUE]: { operations: operationsOf('queue', queueDefinition), ...sending },
    [TOPIC]: {
      operations: operationsOf('topic', topicDefinition),
      ...sending,
      ...previewing(context, shared, router),
    },
    [SUBSCRIPTION]: { operations: operationsOf('subscription', subscriptionDefinition) },
    [RULE]: { operations: ruleOperations(context, shared) },
  });
  return withServiceBusRouteEnds(running, async (request) => portableWriter(context, shared, request));
}

function ruleOperations(
  { clock }: ServerContext,
  { entities }: Shared,
): ResourceOperations<v.InferOutput<typeof ruleDefinition>> {
  const isNamed = (rule: Rule, id: string): boolean => ruleId(keyOfId(id), rule.name) === id.toLowerCase();
  const idOf = ({ topic, subscription, name }: v.InferOutput<typeof ruleDefinition>): string =>
    ruleId(subscriptionPath(topic, subscription), name);
  return {
    schema: ruleDefinition,
    idOf,
    create: ({ client }, definition) =>
      entities.update(
        client,
        subscriptionPath(definition.topic, definition.subscription),
        ({ path, rules }) => {
          if (rules.some((rule) => isNamed(rule, idOf(definition))))
            throw new ServiceBusError(
              'com.microsoft:entity-already-exists',
              `'${path}' already has the rule '${definition.name}'.`,
            );
          return { rules: [...rules, ruleOf(definition, clock.now())] };
        },
      ),
    update: ({ client }, id, definition, cleared) =>
      entities.update(client, keyOfId(id), ({ rules }) => ({
        rules: rules.map((rule) => (isNamed(rule, id) ? updatedRule(rule, definition, cleared) : rule)),
      })),
    delete: ({ client }, { id }) =>
      entities.update(client, keyOfId(id), ({ rules }) => ({
        rules: rules.filter((rule) => !isNamed(rule, id)),
      })),
  };
}

/** Keeps the filter or action that the definition neither lists nor clears, with its parameters. */
function updatedRule(
  { filter, action, createdAt }: Rule,
  definition: RuleDefinition,
  cleared: ClearedFields,
): Rule {
  const hasFilter =
    (definition.sqlFilter ?? definition.correlationFilter) !== undefined ||
    cleared.has(filter.kind === 'correlation' ? 'correlationFilter' : 'sqlFilter');
  return {
    ...ruleOf(definition, createdAt),
    ...(!hasFilter && { filter }),
    ...(definition.action === undefined && !cleared.has('action') && action && { action }),
  };
}

/** A route reads a topic through a subscription. */
function withServiceBusRouteEnds(
  resources: ConnectorResources,
  writer: NonNullable<RouteEndpoint['writer']>,
): ConnectorResources {
  const reader = async () => readPortable;
  return withRouteEndpoints(resources, {
    ...Object.fromEntries(resources.collections.map(({ kind }) => [kind, { reader }])),
    [QUEUE]: { reader, writer },
    [TOPIC]: {
      reader,
      writer,
      internalSubscription: {
        partsOf: ({ source: topic, name }) => ({
          queue: { kind: SUBSCRIPTION, definition: { topic, name } },
        }),
      },
    },
  });
}
