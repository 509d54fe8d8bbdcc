import type { Change } from '../../../../core/registry/types.ts';
import { ownerAfterRepeat, ownerFor } from '../../../kit/delivery/run-as-user.ts';
import { invalidSnsParameter } from '../../shared/errors.ts';
import { optionalText, textMapOf } from '../../shared/calls/input.ts';
import {
  deliveryChannel,
  FIFO_SUFFIX,
  isSameAttribute,
  queueNameOfArn,
  topicArn,
} from '../../shared/names.ts';
import { creatorRegion } from '../../shared/namespaces.ts';
import { retriedOperation, type Call } from '../../shared/calls/operation.ts';
import { functionNameOfArn, LAMBDA } from '../../functions/function-arn.ts';
import { DELIVERY_QUEUE } from '../webhooks/delivery-queue.ts';
import { entryMap, scalar, structure } from '../../wire/shape.ts';
import { TO_SUBSCRIBE } from '../access.ts';
import { resourceKeyOf, topicOf } from '../arn.ts';
import { captureConfirmation, requireCapturing, checkRecipient } from '../capture/capture.ts';
import { checkFilterCount } from '../filters/filter-limits.ts';
import { replayChanges } from '../archive/replay-progress.ts';
import { newLinkToken, subscriptionRunAs } from '../subscriptions/owner.ts';
import {
  deadLetterArnOf,
  isCaptured,
  isEmail,
  isPosted,
  isWebhook,
  storedQueueKey,
  type Subscription,
  type SubscriptionRecord,
} from '../subscriptions/subscription.ts';
import { readSubscriptionAttributes } from '../subscriptions/subscription-attributes.ts';
import { newToken, tokenChange } from '../subscriptions/tokens.ts';
import { impliedTopicOf } from '../topics/implied-topic.ts';
import {
  allowsLargeMessages,
  checkLargeMessageSubscriptions,
  checkSubscriptionCount,
} from '../topics/topic-limits.ts';
import { SUBSCRIPTION_KIND, TOPIC_KIND, type TopicContext, type Topic } from '../topics/topic-registry.ts';
import { checkSubscriptionStrictly } from '../subscriptions/strict-checks.ts';
import type { SnsContext } from '../context.ts';
import { checkReplayLimit } from '../archive/replays.ts';
import { endpointRefusal } from '../../shared/webhook-rules.ts';

const ENDPOINT_CHARS_MAX = 2_048;
const PENDING = 'pending confirmation';

const PROTOCOLS: ReadonlySet<string> = new Set([
  'http',
  'https',
  'email',
  'email-json',
  'sms',
  'sqs',
  'application',
  'lambda',
  'firehose',
]);

/**
 * Subscribe: a queue is confirmed at once, and an HTTP(S) or e-mail endpoint gets a confirmation request, again on
 * each repeat while pending. Topic, protocol and endpoint identify a subscription.
 */
export const subscribe = retriedOperation<SnsContext>({
  name: 'Subscribe',
  access: TO_SUBSCRIBE,
  input: structure({
    TopicArn: scalar,
    Protocol: scalar,
    Endpoint: scalar,
    Attributes: entryMap(),
    ReturnSubscriptionArn: scalar,
  }),
  output: structure({ SubscriptionArn: scalar }),
  async run(call) {
    const { input, services } = call;
    const implied = impliedTopicOf(call);
    const { fifo, archives } = implied ?? topicOf(call, input);
    const protocol = readProtocol(call, fifo);
    const endpoint = readEndpoint(call, protocol, fifo);
    const attributes = readSubscriptionAttributes(textMapOf(input, 'Attributes'), {
      topicFifo: fifo,
      protocol,
      endpoint,
      archived: archives,
      now: services.clock.now(),
    });
    checkSubscriptionStrictly(call, resourceKeyOf(call, input, 'TopicArn'), attributes);
    await implied?.create();
    if (isPosted(protocol) || isEmail(protocol)) await services.signing.ready();
    const { key, record } = await subscribeOnce(call, { protocol, endpoint, attributes });
    const arn = topicArn(services.config, key);
    if (record.pendingToken === undefined) return { SubscriptionArn: arn };
    if (isEmail(protocol)) captureConfirmation(services, { key, record }, record.pendingToken);
    else await services.webhooks.askToConfirm(record, { token: record.pendingToken });
    const wanted = optionalText(input, 'ReturnSubscriptionArn')?.toLowerCase() === 'true';
    return { SubscriptionArn: wanted ? arn : PENDING };
  },
});

type Asked = Pick<SubscriptionRecord, 'protocol' | 'endpoint' | 'attributes'>;

/** Creates the subscription unless it exists. Throws `precondition` on a concurrent change. */
async function subscribeOnce(
  call: Call<SnsContext>,
  asked: Asked,
): Promise<Pick<Subscription, 'key' | 'record'>> {
  const { broker, clock, config, ids, topics } = call.services;
  const topic = topicOf(call, call.input);
  const known = existing(call, topic.name, asked);
  if (known !== undefined) {
    await takeOver(call, known);
    await call.services.placement.confirmed(known.key);
    return known;
  }
  checkSubscriptionCount(topics, topic);
  if (allowsLargeMessages(topic.record.attributes))
    checkLargeMessageSubscriptions([
      asked,
      ...[...topics.subscriptionsOf(topic.name)].map(({ record }) => record),
    ]);
  if (asked.attributes['FilterPolicy'] !== undefined) checkFilterCount(topics, topic.name);
  const replays = asked.attributes['ReplayPolicy'] !== undefined;
  if (replays) checkReplayLimit(call.services);
  const key = `${topic.name}:${ids.uuid()}`;
  const now = clock.now();
  const pendingToken = needsConfirmation(asked.protocol) ? newToken(ids) : undefined;
  const record: SubscriptionRecord = {
    topic: topic.name,
    createdAt: Math.floor(now / 1000),
    ...asked,
    // A declared subscription may be created before the system has chosen the port.
    origin: call.origin.endsWith(':0') ? undefined : call.origin,
    subscriber: call.senderId,
    owner: ownerFor(call.client),
    linkToken: newLinkToken(call.services),
    ...creatorRegion(config),
    queueKey: storedQueueKey(config, asked.endpoint),
    deadLetterKey: storedQueueKey(config, deadLetterArnOf(asked.attributes)),
    pendingToken,
    ...(replays && { replay: { id: ids.uuid(), status: 'Pending' } }),
  };
  const changes: Change[] = [
    // Rewriting the unchanged topic makes a concurrent DeleteTopic or Subscribe conflict with this one.
    rewritten(topic),
    { do: 'put', kind: SUBSCRIPTION_KIND, key, value: record, expected: 0 },
  ];
  if (replays) changes.push(...replayChanges(key, true));
  if (isPosted(asked.protocol))
    changes.push({ do: 'create-queue', channel: deliveryChannel(key), settings: DELIVERY_QUEUE });
  if (pendingToken !== undefined)
    changes.push(tokenChange(pendingToken, { subscription: key, createdAt: now }));
  await broker.change(changes);
  return { key, record };
}

async function takeOver({ services, client }: Call, { key, record, version }: Subscription): Promise<void> {
  const owner = ownerAfterRepeat(services.clients, client, subscriptionRunAs(record));
  if (owner === record.owner) return;
  await services.broker.change([
    { do: 'put', kind: SUBSCRIPTION_KIND, key, value: { ...record, owner }, expected: version },
  ]);
}

function needsConfirmation(protocol: string): boolean {
  return isWebhook(protocol) || isEmail(protocol);
}

function rewritten({ name, record, version }: Topic): Change {
  return { do: 'put', kind: TOPIC_KIND, key: name, value: record, expected: version };
}

/** Default values of subscription attributes. */
const DEFAULTS: Readonly<Record<string, string>> = {
  RawMessageDelivery: 'false',
  FilterPolicyScope: 'MessageAttributes',
};

/** The existing subscription, if any. Throws InvalidParameter if its attributes differ. */
function existing(call: Call<TopicContext>, topic: string, asked: Asked): Subscription | undefined {
  const { protocol, endpoint } = asked;
  const queueKey = storedQueueKey(call.services.config, endpoint);
  const subscription = call.services.topics.findByEndpoint({ topic, protocol, endpoint, queueKey });
  if (subscription === undefined) return undefined;
  for (const [name, value] of Object.entries(asked.attributes)) {
    if (!isSameAttribute(name, subscription.record.attributes[name] ?? DEFAULTS[name], value))
      throw invalidSnsParameter('Attributes Reason: Subscription already exists with different attributes');
  }
  return subscription;
}

function readProtocol({ input, services }: Call, fifo: boolean): string {
  const protocol = optionalText(input, 'Protocol') ?? '';
  if (!PROTOCOLS.has(protocol)) {
    throw invalidSnsParameter(`Amazon SNS does not support this protocol string: ${protocol.slice(0, 100)}`);
  }
  if (protocol === 'sqs') return protocol;
  if (fifo) {
    throw invalidSnsParameter(
      `Invalid protocol type: ${protocol}. FIFO topics deliver to Amazon SQS queues only`,
    );
  }
  if (isCaptured(protocol)) {
    requireCapturing(services, 'Protocol', `delivery to ${protocol}`);
    return protocol;
  }
  if (!isPosted(protocol)) {
    throw invalidSnsParameter(`Protocol Reason: Polymq does not support delivery to ${protocol}`);
  }
  return protocol;
}

function readEndpoint(call: Call<SnsContext>, protocol: string, fifo: boolean): string {
  const endpoint = optionalText(call.input, 'Endpoint') ?? '';
  if (protocol === LAMBDA) {
    checkFunction(call, endpoint);
    return endpoint;
  }
  if (isWebhook(protocol)) {
    checkUrl(call, endpoint, protocol);
    return endpoint;
  }
  if (isCaptured(protocol)) {
    checkRecipient(call.services, { protocol, endpoint });
    return endpoint;
  }
  const queue = queueNameOfArn(endpoint);
  if (queue === undefined) throw invalidSnsParameter('SQS endpoint ARN');
  if (queue.endsWith(FIFO_SUFFIX) && !fifo) {
    throw invalidSnsParameter(
      'Invalid parameter: Endpoint Reason: FIFO SQS Queues can not be subscribed to standard SNS topics',
    );
  }
  return endpoint;
}

function checkFunction(call: Call<SnsContext>, endpoint: string): void {
  const name = endpoint.length > ENDPOINT_CHARS_MAX ? undefined : functionNameOfArn(endpoint);
  if (name === undefined) throw invalidSnsParameter('Lambda endpoint ARN');
  if (call.services.functions?.find(name) === undefined) {
    throw invalidSnsParameter(
      `Endpoint Reason: there is no function '${name}'. Add it to the list \`functions\` in Polymq's configuration`,
    );
  }
}

function checkUrl(call: Call<SnsContext>, endpoint: string, protocol: string): void {
  if (!endpoint.startsWith(`${protocol}://`)) {
    throw invalidSnsParameter('Endpoint must match the specified protocol');
  }
  const url = URL.canParse(endpoint) ? new URL(endpoint) : undefined;
  if (url === undefined || url.hostname === '' || endpoint.length > ENDPOINT_CHARS_MAX) {
    throw invalidSnsParameter(
      `Endpoint Reason: must be a valid URL of at most ${ENDPOINT_CHARS_MAX} characters`,
    );
  }
  const error = endpointRefusal(call, url);
  if (error !== undefined) throw invalidSnsParameter(`Endpoint Reason: ${error}`);
}
