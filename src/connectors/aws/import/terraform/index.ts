import { asBoolean, asNumber } from '../../../../input/files/scalars.ts';
import type { Table } from '../../../../input/schemas/read.ts';
import { notKnown } from '../../../kit/not-known.ts';
import type { TerraformMapping, TerraformProject, TerraformResource } from '../../../kit/terraform.ts';
import { FIFO_SUFFIX } from '../../shared/names.ts';
import { CONCURRENCY_MAX, TIMEOUT_SECONDS_MAX } from '../../config/triggers-schema.ts';
import { nameInArn, Plan, type Definition } from '../plan.ts';
import { functionIn } from '../planned-functions.ts';
import { COMPUTED } from './computed.ts';
import { addEvents, EVENT_TYPES } from './events.ts';
import { MODULES } from './modules.ts';
import { Common, fieldsOf } from './common.ts';

const QUEUE_ATTRIBUTES = {
  delay_seconds: 'DelaySeconds',
  max_message_size: 'MaximumMessageSize',
  message_retention_seconds: 'MessageRetentionPeriod',
  receive_wait_time_seconds: 'ReceiveMessageWaitTimeSeconds',
  visibility_timeout_seconds: 'VisibilityTimeout',
  sqs_managed_sse_enabled: 'SqsManagedSseEnabled',
  kms_master_key_id: 'KmsMasterKeyId',
  kms_data_key_reuse_period_seconds: 'KmsDataKeyReusePeriodSeconds',
  policy: 'Policy',
  redrive_policy: 'RedrivePolicy',
  redrive_allow_policy: 'RedriveAllowPolicy',
  content_based_deduplication: 'ContentBasedDeduplication',
  deduplication_scope: 'DeduplicationScope',
  fifo_throughput_limit: 'FifoThroughputLimit',
};

const TOPIC_ATTRIBUTES = {
  display_name: 'DisplayName',
  policy: 'Policy',
  delivery_policy: 'DeliveryPolicy',
  kms_master_key_id: 'KmsMasterKeyId',
  tracing_config: 'TracingConfig',
  signature_version: 'SignatureVersion',
  content_based_deduplication: 'ContentBasedDeduplication',
  fifo_throughput_scope: 'FifoThroughputScope',
  archive_policy: 'ArchivePolicy',
};

const SUBSCRIPTION_ATTRIBUTES = {
  raw_message_delivery: 'RawMessageDelivery',
  redrive_policy: 'RedrivePolicy',
  delivery_policy: 'DeliveryPolicy',
  replay_policy: 'ReplayPolicy',
};

/** Resources that set one attribute of a queue or a topic. */
const ATTACHMENTS = [
  ['aws_sqs_queue_policy', 'queue', 'queue_url', { policy: 'Policy' }],
  ['aws_sqs_queue_redrive_policy', 'queue', 'queue_url', { redrive_policy: 'RedrivePolicy' }],
  [
    'aws_sqs_queue_redrive_allow_policy',
    'queue',
    'queue_url',
    { redrive_allow_policy: 'RedriveAllowPolicy' },
  ],
  ['aws_sns_topic_policy', 'topic', 'arn', { policy: 'Policy' }],
] as const;

const DATA_PROTECTION = 'aws_sns_topic_data_protection_policy';
const DEFAULT_TIMEOUT_SECONDS = 3;

export const terraform: TerraformMapping = {
  related: /^aws_(sqs|sns|cloudwatch_event|scheduler|pipes)_|^aws_.*(_notification|event_invoke_config)$/,
  types: [
    'aws_sqs_queue',
    'aws_sns_topic',
    ...ATTACHMENTS.map(([type]) => type),
    DATA_PROTECTION,
    'aws_sns_topic_subscription',
    'aws_lambda_event_source_mapping',
    ...EVENT_TYPES,
  ],
  computed: COMPUTED,
  modules: MODULES,
  convert(project, options) {
    const plan = new Plan(options.lambdaEndpoint);
    plan.isLenient = options.isOn?.('connectors.aws.lenient') === true;
    plan.refusesDataProtection = options.isOn?.('connectors.aws.captureDeliveries') === false;
    const common = new Common(plan);
    addQueuesAndTopics(project, plan, common);
    project.each(DATA_PROTECTION, ({ place }) => plan.skipDataProtectionPolicy(place));
    project.each('aws_lambda_function', (resource) => defineFunction(resource, plan));
    project.each('aws_sns_topic_subscription', (resource) => addSubscription(resource, plan));
    project.each('aws_lambda_event_source_mapping', (resource) => addTrigger(resource, plan));
    addEvents(project, plan, common, options.isOn?.('strict.enable') === true);
    return plan.finish();
  },
};

function addQueuesAndTopics(project: TerraformProject, plan: Plan, common: Common): void {
  const definitions = { queue: [] as Definition[], topic: [] as Definition[] };
  const attached = { queue: new Map<string, Table>(), topic: new Map<string, Table>() };
  for (const [kind, type, fields] of [
    ['queue', 'aws_sqs_queue', QUEUE_ATTRIBUTES],
    ['topic', 'aws_sns_topic', TOPIC_ATTRIBUTES],
  ] as const)
    project.each(type, (resource) => {
      const name = common.name(resource);
      if (name.endsWith(FIFO_SUFFIX) !== (asBoolean(resource.value(`fifo_${kind}`)) === true))
        notKnown(`its name must end with ${FIFO_SUFFIX} if and only if fifo_${kind} is true`);
      const attributes = fieldsOf(resource, fields);
      // A state has 0 for a topic without a signature version.
      const SignatureVersion =
        attributes['SignatureVersion'] === 0 ? undefined : attributes['SignatureVersion'];
      definitions[kind].push({
        place: resource.place,
        name,
        attributes: { ...attributes, SignatureVersion },
        tags: common.tags(resource),
      });
      resource.skipRest(/^beginning_archive_time$/);
    });
  const defined = {
    queue: new Set(definitions.queue.map(({ name }) => name)),
    topic: new Set(definitions.topic.map(({ name }) => name)),
  };
  for (const [type, kind, link, fields] of ATTACHMENTS)
    project.each(type, (resource) => {
      const name = nameInArn(resource.required(link).replace(/.*\//, ''));
      if (!defined[kind].has(name)) {
        plan.note(
          resource.place,
          `the ${kind} '${name}' is not defined here, so its other attributes are the default ones`,
        );
        definitions[kind].push({ place: resource.place, name });
        defined[kind].add(name);
      }
      attached[kind].set(name, { ...attached[kind].get(name), ...fieldsOf(resource, fields) });
    });
  for (const kind of ['queue', 'topic'] as const)
    for (const one of definitions[kind])
      plan[kind]({ ...one, attributes: { ...one.attributes, ...attached[kind].get(one.name) } });
}

function defineFunction(resource: TerraformResource, plan: Plan): void {
  const whole = (name: string, min: number, max: number, fallback?: number): number | undefined =>
    resource.attempt(name, () => {
      const value = asNumber(resource.value(name) ?? -1) ?? NaN;
      if (value === -1) return fallback;
      return Number.isInteger(value) && value >= min && value <= max
        ? value
        : notKnown(`it must be a whole number from ${min} to ${max}`);
    });
  plan.functions.define(resource.required('function_name'), {
    timeout: whole('timeout', 1, TIMEOUT_SECONDS_MAX, DEFAULT_TIMEOUT_SECONDS),
    concurrency: whole('reserved_concurrent_executions', 0, CONCURRENCY_MAX),
    skipped: [],
    asyncPlaces: (
      resource.attempt('dead_letter_config', () => resource.blocks('dead_letter_config')) ?? []
    ).map(({ place }) => place),
  });
}

function addSubscription(resource: TerraformResource, plan: Plan): void {
  const protocol = resource.required('protocol').toLowerCase();
  const endpoint = /^(sqs|lambda|https?)$/.test(protocol) ? resource.required('endpoint') : '';
  const topic = nameInArn(resource.required('topic_arn'));
  const filter = {
    FilterPolicy: resource.text('filter_policy'),
    FilterPolicyScope: resource.text('filter_policy_scope'),
  };
  const attributes = {
    ...fieldsOf(resource, SUBSCRIPTION_ATTRIBUTES),
    ...(filter.FilterPolicy !== undefined && filter),
  };
  resource.skipRest(
    /^(region|endpoint|endpoint_auto_confirms|confirmation_\w+|owner_id|pending_confirmation|subscription_role_arn)$/,
  );
  plan.subscription({
    place: resource.place,
    topic,
    protocol,
    endpoint:
      protocol === 'sqs'
        ? endpoint.replace(/.*[:/]/, '')
        : protocol === 'lambda'
          ? functionIn(endpoint)
          : endpoint,
    attributes,
  });
}

function addTrigger(resource: TerraformResource, plan: Plan): void {
  const source = resource.text('event_source_arn') ?? '';
  if (!/^arn:[^:]*:sqs:/.test(source)) notKnown('its source is not an SQS queue');
  const name = functionIn(resource.required('function_name'));
  const number = (value: unknown): unknown => asNumber(value) ?? value;
  const filters = resource
    .blocks('filter_criteria')
    .flatMap((criteria) => criteria.blocks('filter'))
    .map((filter) => ({ pattern: filter.required('pattern') }));
  const concurrency = resource.attempt('scaling_config', () =>
    resource.blocks('scaling_config')[0]?.value('maximum_concurrency'),
  );
  const enabled = resource.value('enabled');
  const options = {
    batchSize: number(resource.optional('batch_size')),
    maximumBatchingWindowInSeconds: number(resource.optional('maximum_batching_window_in_seconds')),
    maximumConcurrency: concurrency === 0 ? undefined : number(concurrency),
    functionResponseTypes: resource.optional('function_response_types') ?? [],
    filterCriteria: filters.length === 0 ? undefined : { filters },
    enabled: asBoolean(enabled) ?? enabled,
  };
  resource.skipRest(/^(region|tags|function_arn|last_\w+|state\w*|uuid)$/);
  plan.trigger(resource.place, nameInArn(source), name, options);
}
