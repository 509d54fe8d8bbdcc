import type { Table } from '../../../input/schemas/read.ts';
import { filled } from '../../kit/importer.ts';
import { NotKnown, notKnown, orElse } from '../../kit/not-known.ts';
import type { TerraformMapping, TerraformResource } from '../../kit/terraform.ts';
import { subscriptionPath, type EntityKind } from '../entities/entity.ts';
import { Plan } from './plan.ts';

const RULE = 'azurerm_servicebus_subscription_rule';
const KINDS: readonly EntityKind[] = ['queue', 'topic', 'subscription'];

/** The arguments that are a setting's name in snake case. */
const SAME_NAMES =
  `auto_delete_on_idle dead_lettering_on_message_expiration duplicate_detection_history_time_window enable_batched_operations
  enable_express enable_partitioning forward_dead_lettered_messages_to forward_to lock_duration max_delivery_count max_message_size_in_kilobytes
  max_size_in_megabytes requires_duplicate_detection requires_session status support_ordering`.split(/\s+/);
const SETTINGS: Readonly<Record<string, string>> = {
  ...Object.fromEntries(
    SAME_NAMES.map((name) => [name, name.replace(/_(\w)/g, (_, char: string) => char.toUpperCase())]),
  ),
  batched_operations_enabled: 'enableBatchedOperations',
  dead_lettering_on_filter_evaluation_error: 'deadLetteringOnFilterEvaluationExceptions',
  default_message_ttl: 'defaultMessageTimeToLive',
  express_enabled: 'enableExpress',
  partitioning_enabled: 'enablePartitioning',
};
const CORRELATION = {
  content_type: 'contentType',
  correlation_id: 'correlationId',
  label: 'label',
  message_id: 'messageId',
  reply_to: 'replyTo',
  reply_to_session_id: 'replyToSessionId',
  session_id: 'sessionId',
  to: 'to',
};
const WITHOUT_EFFECT =
  /^(namespace_id|namespace_name|resource_group_name|location|sql_filter_compatibility_level)$/;

/** Polymq has one namespace, so an id needs only what tells namespaces apart. */
const NAMESPACES = '/subscriptions/0/resourceGroups/polymq/providers/Microsoft.ServiceBus/namespaces';

/** The name of the namespace that a resource is in. It need not be known. */
function namespaceOf(resource: TerraformResource): string {
  const nameIn = (link: string): string | undefined =>
    /\/namespaces\/([^/]+)/i.exec(orElse(() => resource.text(link)) ?? '')?.[1];
  const linked = ['subscription_id', 'topic_id', 'namespace_id'].map(nameIn).find(Boolean);
  return linked ?? orElse(() => resource.text('namespace_name')) ?? 'unknown';
}

const idIn = (resource: TerraformResource, path: string): string =>
  `${NAMESPACES}/${namespaceOf(resource)}/${path}`;

/** The names after `/topics/` in an id. Before version 3 of the provider, the names were arguments. */
function parentOf(
  resource: TerraformResource,
  link: 'topic_id' | 'subscription_id',
): { topic: string; subscription: string } {
  const id = resource.text(link);
  if (id === undefined)
    return {
      topic: resource.required('topic_name').replaceAll('~', '/'),
      subscription: link === 'topic_id' ? '' : resource.required('subscription_name'),
    };
  resource.optional('topic_name');
  const [, topic, subscription = ''] =
    /\/namespaces\/[^/]+\/topics\/(.+?)(?:\/subscriptions\/([^/]+))?$/i.exec(id) ?? [];
  if (topic === undefined || (subscription === '') !== (link === 'topic_id'))
    notKnown(`${link} is not the id of a ${link.slice(0, -3)}`);
  return { topic: topic.replaceAll('~', '/'), subscription };
}

const namespaceId = {
  id: (one: TerraformResource) => `${NAMESPACES}/${orElse(() => one.text('name')) ?? one.label}`,
};
const queueId = { id: (queue: TerraformResource) => idIn(queue, `queues/${queue.required('name')}`) };
const topicId = { id: (topic: TerraformResource) => idIn(topic, `topics/${topic.required('name')}`) };
const subscriptionId = {
  id: (one: TerraformResource) =>
    idIn(one, `topics/${parentOf(one, 'topic_id').topic}/subscriptions/${one.required('name')}`),
};

export const terraform: TerraformMapping = {
  related: /^azurerm_(eventgrid|eventhub|servicebus_(?!namespace|.*authorization_rule))/,
  types: [...KINDS.map((kind) => `azurerm_servicebus_${kind}`), RULE],
  computed: {
    azurerm_servicebus_namespace: namespaceId,
    'data.azurerm_servicebus_namespace': namespaceId,
    azurerm_servicebus_queue: queueId,
    'data.azurerm_servicebus_queue': queueId,
    azurerm_servicebus_topic: topicId,
    'data.azurerm_servicebus_topic': topicId,
    azurerm_servicebus_subscription: subscriptionId,
    'data.azurerm_servicebus_subscription': subscriptionId,
  },
  convert(project) {
    const plan = new Plan();
    for (const kind of KINDS)
      project.each(`azurerm_servicebus_${kind}`, (resource) => addEntity(resource, kind, plan));
    const incomplete = new Set<string>();
    const arePlaced = project.each(RULE, (resource) => {
      const { topic, subscription } = parentOf(resource, 'subscription_id');
      plan.namespace = namespaceOf(resource);
      try {
        plan.rule(resource.place, topic, subscription, ruleOf(resource));
      } catch (error) {
        if (!(error instanceof NotKnown)) throw error;
        plan.skip(resource.place, error.message);
        incomplete.add(subscriptionPath(topic, subscription).toLowerCase());
      }
    });
    plan.dropSubscriptions('one of its rules is not known', (path) => incomplete.has(path));
    if (!arePlaced)
      plan.dropSubscriptions('a rule that was skipped may be its filter', (_, ruleCount) => ruleCount === 0);
    return plan.finish();
  },
};

function addEntity(resource: TerraformResource, kind: EntityKind, plan: Plan): void {
  const name = resource.required('name');
  const key = kind === 'subscription' ? { name, topic: parentOf(resource, 'topic_id').topic } : { name };
  // A state has 0 for a size that does not apply.
  const values = Object.entries(SETTINGS).map(
    ([argument, setting]) => [setting, resource.optional(argument)] as const,
  );
  const settings = Object.fromEntries(values.filter(([, value]) => value !== undefined && value !== 0));
  resource.skipRest(WITHOUT_EFFECT);
  plan.namespace = namespaceOf(resource);
  plan.entity(resource.place, kind, key, settings);
}

/** Throws NotKnown. */
function ruleOf(resource: TerraformResource): Table {
  const type = resource.required('filter_type');
  const [sqlFilter, [block]] = [resource.text('sql_filter'), resource.blocks('correlation_filter')];
  // The provider sends every property as text. `value` throws if one is unknown.
  const properties = block?.value('properties') === undefined ? undefined : block.texts('properties');
  const fields = Object.entries(CORRELATION).map(
    ([argument, name]) => [name, block?.text(argument)] as const,
  );
  const rule = filled({ name: resource.required('name'), action: resource.text('action') });
  resource.skipRest(WITHOUT_EFFECT);
  if (type === 'SqlFilter') return { ...rule, sqlFilter: sqlFilter ?? notKnown('it has no sql_filter') };
  if (type !== 'CorrelationFilter') notKnown('its filter_type must be SqlFilter or CorrelationFilter');
  return { ...rule, correlationFilter: filled({ ...Object.fromEntries(fields), properties }) };
}
