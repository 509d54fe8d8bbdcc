import { isIdentified } from '../../../core/access/authority.ts';
import { unescape } from 'node:querystring';
import { tryParseBoundedObject } from '../../../base/json-depth.ts';
import { brokerForCall } from '../shared/access/call-broker.ts';
import { configFor, keyOf, keyOfArn } from '../shared/namespaces.ts';
import { requireCapturing } from '../sns/capture/capture.ts';
import type { SnsCapture } from '../sns/capture/capture-store.ts';
import { isPhoneNumber, OPT_OUT_KIND, phoneKey } from '../sns/sms/phone-numbers.ts';
import { tokenOfSubscription } from '../sns/subscriptions/tokens.ts';
import { checkEntryCount } from '../sns/topics/topic-limits.ts';
import { replyJson, type InspectionRequest } from './request.ts';

/** The region that LocalStack reports when a request names none. */
const DEFAULT_REGION = 'us-east-1';

const SMS = { protocol: 'sms', filter: 'phoneNumber', list: 'sms_messages', field: 'PhoneNumber' };
const PUSH = {
  protocol: 'application',
  filter: 'endpointArn',
  list: 'platform_endpoint_messages',
  field: 'TargetArn',
};

/** `/_aws/sns/sms-messages` and `/_aws/sns/platform-endpoint-messages`: lists or deletes captured messages. */
export function showCaptures(request: InspectionRequest): void {
  const { exchange, parameters, call } = request;
  const { captures } = call.services;
  const { protocol, filter, list, field } = request.parts[0] === 'sms' ? SMS : PUSH;
  const given = (name: string): string | undefined => parameters.get(name) || undefined;
  // An unescaped `+` in a URL arrives as a space.
  const endpoint = given(filter)?.replace(/^ /, '+');
  const [, , , region = given('region'), accountId = given('accountId')] = endpoint?.split(':') ?? [];
  const config = configFor(call.services.config, { region, accountId });
  // Without namespaces, a request that names no region gets the messages of all regions.
  const isInScope = (capture: SnsCapture): boolean =>
    config.defaultNamespace === undefined
      ? region === undefined || capture.region === config.region
      : keyOf(config, '', capture) === keyOf(config, '');
  const chosen = captures
    .list(call.client)
    .filter((capture) => capture.protocol === protocol && isInScope(capture))
    .filter((capture) => endpoint === undefined || capture.endpoint === endpoint);
  if (exchange.method === 'DELETE') {
    captures.remove(chosen);
    exchange.reply(204, [], '');
    return;
  }
  const byEndpoint = new Map<string, object[]>(endpoint === undefined ? [] : [[endpoint, []]]);
  for (const capture of chosen)
    byEndpoint.getOrInsert(capture.endpoint, []).push({ [field]: capture.endpoint, ...messageOf(capture) });
  replyJson(request, 200, { [list]: Object.fromEntries(byEndpoint), region: region ?? DEFAULT_REGION });
}

function messageOf(capture: SnsCapture): object {
  const { body, messageStructure } = capture;
  return {
    TopicArn: capture.topicArn ?? null,
    SubscriptionArn: capture.subscriptionArn ?? null,
    MessageId: capture.messageId,
    // LocalStack encodes the chosen text of a structured message once more.
    Message: messageStructure === undefined ? body : JSON.stringify(body),
    MessageAttributes: capture.attributes,
    MessageStructure: messageStructure ?? null,
    Subject: capture.subject ?? null,
  };
}

/** `/_aws/sns/subscription-tokens/{arn}`: the token that confirms a subscription. */
export function showToken(request: InspectionRequest): void {
  const { services } = request.call;
  const arn = unescape(request.parts[0] ?? '');
  if (!/^arn(:[^:]*){5,}$/.test(arn)) {
    replyJson(request, 400, { error: 'The provided SubscriptionARN is invalid', subscription_arn: arn });
    return;
  }
  const key = keyOfArn(services.config, arn);
  const token = tokenOfSubscription(services.broker, key, services.clock.now());
  const region = services.topics.findSubscription(key)?.record.region;
  if (token === undefined || (region !== undefined && region !== arn.split(':')[3]))
    replyJson(request, 404, { error: 'The provided SubscriptionARN is not found', subscription_arn: arn });
  else replyJson(request, 200, { subscription_token: token, subscription_arn: arn });
}

/** `/_aws/sns/phone-opt-outs`: does what a reply of STOP from the phone would do. */
export async function optOut(request: InspectionRequest): Promise<void> {
  const { services } = request.call;
  requireCapturing(services, 'phoneNumber', 'SMS');
  const { phoneNumber: number, accountId } = tryParseBoundedObject(request.exchange.body.toString()) ?? {};
  if (typeof number !== 'string' || !isPhoneNumber(number)) {
    replyJson(request, 400, { error: 'The body must be JSON with a phoneNumber in the E.164 format' });
    return;
  }
  checkEntryCount(services.broker, OPT_OUT_KIND, 'phone numbers that have opted out');
  const config = configFor(services.config, typeof accountId === 'string' ? { accountId } : {});
  const key = phoneKey({ ...services, config }, number);
  const asked = { services, service: 'sns', operation: 'OptOutPhoneNumber', input: {}, path: '/' } as const;
  const { client } = request.call;
  const broker = isIdentified(client) ? brokerForCall(client, asked) : services.broker;
  await broker.change([{ do: 'put', kind: OPT_OUT_KIND, key, value: {} }]);
  replyJson(request, 200, {});
}
