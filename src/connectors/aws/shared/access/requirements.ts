import { tryParseObject } from '../../../../base/json.ts';
import type { AccessDenied } from '../../../../core/access/resource.ts';
import type { ChannelName } from '../../../../core/channel-name.ts';
import { need, nothing, type Need, type Right } from '../../../kit/access/declarations.ts';
import type { AwsConfig } from '../../config/config.ts';
import { ERROR_OF_KIND, type Service } from '../errors.ts';
import type { Input } from '../calls/input.ts';
import type { OperationAccess, Call } from '../calls/operation.ts';
import { queueArn, queueKeyOfArn, SQS_PREFIX, topicArn } from '../names.ts';
import { queueKeyOfUrl, type QueueLookup } from '../urls.ts';
import { keyOf, keyOfArn } from '../namespaces.ts';
import { AwsError } from '../../wire/error.ts';
import type { AwsContext } from '../context.ts';

export const FILTERED_LIST: OperationAccess = {
  needs: nothing('It lists only what the caller may see.'),
  audit: 'none',
};

/** A topic's name in access rules. A topic has no channel of its own. */
export function topicResource(name: string): ChannelName {
  return `sns.${name}` as ChannelName;
}

/** A request whose input has not been validated. */
export interface Asked {
  /** The call's configuration determines the namespace of its names. */
  readonly services: Pick<AwsContext, 'config'>;
  readonly service: Service;
  readonly operation: string;
  readonly input: Input;
  readonly path: string;
}

/** The queue in `QueueUrl`, or else in the path. */
export function queueUsedBy({
  services,
  input,
  path,
}: Pick<Call<QueueLookup>, 'services' | 'input' | 'path'>): string | undefined {
  const url = input['QueueUrl'];
  return queueKeyOfUrl(services, typeof url === 'string' ? url : path);
}

/** The topic in a parameter that holds the ARN of a topic or a subscription. */
export function topicIn({ services, input }: Pick<Asked, 'services' | 'input'>, parameter: string): string {
  return keyOfArn(services.config, givenText(input, parameter)).split(':')[0] ?? '';
}

/** The topic under which the audit log and traces show a request; '' for operations on the account. */
export function topicUsedBy(asked: Asked): string {
  const { services, operation, input } = asked;
  if (operation === 'CreateTopic') return keyOf(services.config, givenText(input, 'Name'));
  const parameter = ['TopicArn', 'TargetArn', 'SubscriptionArn', 'ResourceArn'].find(
    (name) => givenText(input, name) !== '',
  );
  return topicIn(asked, parameter ?? 'TopicArn');
}

/** '' for a missing or invalid parameter, which is left for the operation to reject. */
export function givenText(input: unknown, name: string): string {
  const value = (input as Input | undefined)?.[name];
  return typeof value === 'string' ? value : '';
}

export function queueNeed(right: Right, key: string | undefined): Need | undefined {
  return key === undefined || key === '' ? undefined : need(right, 'queue', SQS_PREFIX + key);
}

export function topicNeed(right: Right, key: string): Need {
  return need(right, 'queue', topicResource(key));
}

/** Write on the dead-letter queue of a RedrivePolicy. */
export function redriveTargetNeed(config: AwsConfig, policy: string): Need | undefined {
  return queueNeed('write', queueKeyOfArn(config, givenText(tryParseObject(policy), 'deadLetterTargetArn')));
}

/** The ARN of the queue or topic that has this name in access rules. The broker's own names have none. */
export function channelArn(config: AwsConfig, channel: string): string {
  if (channel.startsWith('polymq.')) return channel;
  return channel.startsWith(SQS_PREFIX)
    ? queueArn(config, channel.slice(SQS_PREFIX.length))
    : topicArn(config, channel.replace(/^sns\./, ''));
}

/** Builds the error in IAM's wording. */
export function accessError(
  denied: AccessDenied,
  { service, operation }: Pick<Asked, 'service' | 'operation'>,
  config: AwsConfig,
): AwsError {
  const resource = channelArn(config, denied.requirement.channel);
  // SQS writes the whole action in lower case, and SNS writes the service name in capitals.
  const action = service === 'sns' ? `SNS:${operation}` : `${service}:${operation.toLowerCase()}`;
  const user = `arn:aws:iam::${config.accountId}:user/${denied.clientId}`;
  return new AwsError(
    ERROR_OF_KIND[service].forbidden,
    `User: ${user} is not authorized to perform: ${action} on resource: ${resource} because no identity-based policy ` +
      `allows the ${action} action`,
  );
}
