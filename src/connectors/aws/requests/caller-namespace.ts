import { noteNameUse } from '../../kit/access/namespaces.ts';
import type { AwsConfig } from '../config/config.ts';
import type { Input } from '../shared/calls/input.ts';
import { ACCOUNT_ID, REGION } from '../config/namespace-schema.ts';
import { configFor } from '../shared/namespaces.ts';
import { credentialOf } from '../wire/request.ts';
import type { AwsContext } from '../shared/context.ts';

/** The parts of a request that tell its region and account. */
interface Caller {
  readonly exchange: { header(name: string): string | undefined };
  /** The parameters of a Query request. A presigned URL has its credential among them. */
  readonly parameters?: ReadonlyMap<string, string> | undefined;
}

const HOST_REGION = /^(?:(?:sqs|sns)\.|(?=[^.]+\.queue\.))([a-z]{2}(?:-[a-z]+)+-\d+)\./;

/** The operations that every user of a resource is likely to call once, with the parameter that names the resource. */
const NAMING_OPERATIONS: ReadonlyMap<string, readonly [type: string, parameter: string]> = new Map([
  ['CreateQueue', ['SQS queue', 'QueueName']],
  ['GetQueueUrl', ['SQS queue', 'QueueName']],
  ['CreateTopic', ['SNS topic', 'Name']],
]);

/** The configuration with the caller's region and account. An access key of 12 digits is an account. */
export function callerConfig(config: AwsConfig, { exchange, parameters }: Caller): AwsConfig {
  if (!config.requestRegion) return config;
  const [accountId, , signedRegion] = credentialOf(exchange.header('authorization'), parameters);
  // The links in SNS deliveries are not signed, but they contain an ARN.
  const arn = parameters?.get('TopicArn') ?? parameters?.get('SubscriptionArn');
  const region = signedRegion ?? arn?.split(':')[3] ?? HOST_REGION.exec(exchange.header('host') ?? '')?.[1];
  return configFor(config, { region, accountId });
}

/** While namespaces are off, watches for two accounts or regions that use one name. */
export function noteCaller(
  services: AwsContext,
  { exchange, parameters, operation, input }: Caller & { readonly operation: string; readonly input: Input },
): void {
  const naming = NAMING_OPERATIONS.get(operation);
  if (naming === undefined || services.config.defaultNamespace !== undefined) return;
  const [type, parameter] = naming;
  const name = input[parameter];
  const [accessKey = '', , region = ''] = credentialOf(exchange.header('authorization'), parameters);
  if (typeof name !== 'string' || !REGION.test(region)) return;
  const account = ACCOUNT_ID.test(accessKey) ? accessKey : services.config.accountId;
  noteNameUse(services, { type, name, namespace: `account ${account} in ${region}` });
}
