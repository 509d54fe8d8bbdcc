import { invalidSnsParameter, SNS_ERRORS } from '../shared/errors.ts';
import { optionalText, type Input } from '../shared/calls/input.ts';
import { NO_REGION } from '../config/namespace-schema.ts';
import { keyOfArn } from '../shared/namespaces.ts';
import type { Call } from '../shared/calls/operation.ts';
import { AwsError } from '../wire/error.ts';
import type { Topic, TopicContext } from './topics/topic-registry.ts';

const ARN_PARTS = 6;

/** The resource part of an SNS ARN. Region and account are not checked. Throws InvalidParameter. */
export function resourceOf(arn: string | undefined, parameter: string): string {
  if (arn === undefined) throw invalidSnsParameter(`${parameter} Reason: no value for required parameter`);
  const parts = arn.split(':');
  if (parts.length < ARN_PARTS) {
    throw invalidSnsParameter(
      `${parameter} Reason: An ARN must have at least ${ARN_PARTS} elements, not ${parts.length}`,
    );
  }
  if (parts[0] !== 'arn' || parts[2] !== 'sns') throw invalidSnsParameter(parameter);
  return parts.slice(5).join(':');
}

/** The key of the resource that an SNS ARN parameter names. Throws InvalidParameter. */
export function resourceKeyOf(call: Call, input: Input, parameter: string): string {
  const { config } = call.services;
  const arn = optionalText(input, parameter);
  const name = resourceOf(arn, parameter);
  if (config.defaultNamespace === undefined || arn === undefined) return name;
  // As on AWS, a signed request can name a topic of another account, but not of another region.
  const region = arn.split(':')[3] ?? '';
  const isForeign = ![config.region, NO_REGION].includes(region);
  if (isForeign && parameter === 'TopicArn' && call.header('authorization') !== undefined) {
    const error = invalidSnsParameter(parameter);
    error.explanation = `the topic's ARN has the region '${region}', but the client signed its request for '${config.region}'`;
    throw error;
  }
  return keyOfArn(config, arn);
}

/** The topic a request names. Throws InvalidParameter and NotFound. */
export function topicOf(call: Call<TopicContext>, input: Input, parameter = 'TopicArn'): Topic {
  const topic = call.services.topics.find(resourceKeyOf(call, input, parameter));
  if (topic === undefined) throw new AwsError(SNS_ERRORS.notFound, 'Topic does not exist');
  return topic;
}

/** The subscription key an ARN names: `{topic}:{id}`. Throws InvalidParameter. */
export function subscriptionKeyOf(call: Call): string {
  const key = resourceKeyOf(call, call.input, 'SubscriptionArn');
  if (!key.includes(':')) throw invalidSnsParameter('SubscriptionId');
  return key;
}
