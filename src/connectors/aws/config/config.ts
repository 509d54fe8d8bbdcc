import * as v from 'valibot';
import { declaredQueues, declaredTopics } from './sqs-sns-schema.ts';
import { declaredBuses, declaredDestinations } from './events-schema.ts';
import { allowListSetting } from '../../../transport/outgoing/allow-list-setting.ts';
import {
  choiceSetting,
  commaListSetting,
  devVariable,
  inDev,
  inStrictMode,
  listSetting,
  portSetting,
  relaxedInDev,
  setting,
  switchSetting,
  wholeSetting,
} from '../../../input/schemas/settings.ts';
import { httpUrl, structure, textLike } from '../../../input/schemas/shapes.ts';
import { accountIdText, NO_REGION, regionText, type Namespace } from './namespace-schema.ts';
import { declaredScheduleGroups, declaredSchedules } from './scheduler-schema.ts';

/** The points of strict mode that `CONNECTORS_AWS_LENIENT` decides together. */
export const LENIENT_POINTS: readonly string[] = [
  'sqs-dead-letter-queue-missing',
  'sqs-dead-letter-queue-type',
  'sns-topic-missing',
  's3-destination-missing',
];

/** Settings of the AWS connector: `CONNECTORS_AWS_…`. */
export const awsConfigSchema = v.object({
  enable: inDev(switchSetting('Serve the Amazon SQS and SNS APIs.'), true),
  port: portSetting(4566, 'Port of the endpoint for both SQS and SNS.'),
  extraPorts: commaListSetting(
    textLike(/^(\d{1,5}(\s*,\s*\d{1,5})*)?$/, 'a comma-separated list of ports'),
    '',
    "Comma-separated further ports of the same endpoint. `dev` takes all ports from LocalStack's `GATEWAY_LISTEN`.",
  ),
  region: setting(
    regionText,
    NO_REGION,
    'Region that appears in ARNs. Requests for any region are accepted. With namespaces, the default region.',
  ),
  requestRegion: inDev(
    switchSetting('Put the region that a request was signed for in ARNs. Always on with namespaces.'),
    true,
  ),
  accountId: setting(
    accountIdText,
    '000000000000',
    'Account id that appears in ARNs and queue URLs. With namespaces, the default account.',
  ),
  advertisedUrl: setting(
    v.union([v.literal(''), httpUrl], 'must be an http or https URL'),
    '',
    'Base URL (scheme, host and port) of the queue URLs that are returned to clients. When empty, the address that ' +
      'the client connected to is used.',
  ),
  advertisedHost: devVariable(
    setting(
      textLike(
        /^([\w.-]*|\[[\da-f:.]+\])(:\d{1,5})?$/i,
        'a host name with an optional port, such as localstack:4566',
      ),
      '',
      'Host name, with an optional port, of the queue URLs that are returned to clients. `CONNECTORS_AWS_ADVERTISED_URL` overrides it.',
    ),
    { name: 'LOCALSTACK_HOST', prefix: 'LOCALSTACK_' },
  ),
  snsCertUrlHost: devVariable(
    setting(
      textLike(
        /^([\w.-]+(:\d{1,5})?)?$/,
        'a host name with an optional port, such as sns.us-east-1.amazonaws.com',
      ),
      '',
      "Host name in the `SigningCertURL` of SNS messages, which then uses HTTPS. When empty, that URL is the broker's own.",
    ),
    { name: 'SNS_CERT_URL_HOST', prefix: 'LOCALSTACK_', warns: true },
  ),
  queueUrlStyle: choiceSetting(
    ['off', 'standard', 'domain', 'path', 'dynamic'],
    'off',
    "Form of the queue URLs that are returned to clients, as in LocalStack's `SQS_ENDPOINT_STRATEGY`, which `dev` also reads.",
  ),
  lenient: inStrictMode(
    inDev(
      switchSetting(
        'Accept with a warning what emulators accept and AWS refuses: a dead-letter queue that is of the other type or does not ' +
          'exist yet, a subscription to a topic that does not exist yet, and a bucket notification whose destination does not.',
      ),
      true,
    ),
    false,
    LENIENT_POINTS,
  ),
  localstackEnable: inDev(
    switchSetting(
      "Serve LocalStack's `/_localstack/` status routes, and tell clients of other AWS services that Polymq lacks them.",
    ),
    true,
  ),
  localstackServices: devVariable(
    commaListSetting(
      v.string(),
      '',
      'Comma-separated services, as in LocalStack. Listing only one of `sqs` and `sns` disables the other. Needs `CONNECTORS_AWS_LOCALSTACK_ENABLE`.',
    ),
    { name: 'SERVICES', prefix: 'LOCALSTACK_' },
  ),
  localstackEagerLoading: devVariable(
    switchSetting(
      'Report services as `running` in `/_localstack/health` before their first request, instead of as `available`.',
    ),
    { name: 'EAGER_SERVICE_LOADING', prefix: 'LOCALSTACK_' },
  ),
  otherServicesUrl: setting(
    v.pipe(
      v.string(),
      v.trim(),
      v.check(
        (text) => text === '' || (/^https?:\/\/[^/?#@\s]+\/?$/i.test(text) && URL.canParse(text)),
        'must be an http or https URL without a path or a login, such as http://localhost:5000',
      ),
    ),
    '',
    'Endpoint, such as moto or an S3 server, that gets the requests for the AWS services that Polymq lacks. Not available with ' +
      'authentication or access rules.',
  ),
  otherServicesAccessKeyId: setting(
    textLike(/^[\w.@+-]*$/, 'an access key id'),
    '',
    "Access key with which Polymq looks up buckets and objects' sizes for bucket notifications. When empty, the client's is used.",
  ),
  otherServicesSecretAccessKey: setting(
    v.string(),
    '',
    'Secret of `CONNECTORS_AWS_OTHER_SERVICES_ACCESS_KEY_ID`. Needed only if `CONNECTORS_AWS_OTHER_SERVICES_URL` checks signatures.',
    { secret: true },
  ),
  credentials: listSetting(
    structure({
      accessKeyId: v.pipe(
        v.string(),
        v.regex(
          /^[\x21-\x2b\x2d\x2e\x30-\x3c\x3e-\x7e]{1,128}$/,
          'must be 1 to 128 printable ASCII characters, without spaces, commas, slashes or equals signs',
        ),
      ),
      secretAccessKey: v.pipe(v.string(), v.nonEmpty('must not be empty')),
    }),
    'Access keys that may sign requests, each with `accessKeyId` and `secretAccessKey`. As text: ' +
      '`accessKeyId=secretAccessKey,…`. When empty, signatures are not checked and every client is accepted.',
    { secret: true },
  ),
  webhookAllow: allowListSetting(
    'SNS HTTP and HTTPS subscriptions, EventBridge API destinations, functions and triggers may deliver to',
  ),
  webhookWarning: switchSetting(
    'Warn at start of each declared endpoint or handler that the broker may not call.',
    true,
  ),
  signQueueDeliveries: inDev(
    switchSetting(
      'Also sign the SNS notifications that are delivered to queues, which takes about a millisecond each. HTTP and ' +
        'HTTPS notifications are always signed.',
    ),
    true,
  ),
  captureDeliveries: relaxedInDev(
    switchSetting(
      'Accept SNS SMS, e-mail and mobile push, and keep what would be sent in memory for inspection. Nothing is sent. ' +
        "Also accept a rule's or schedule's target that Polymq cannot deliver to, whose messages are dropped, and an SNS data protection policy, which is not enforced. " +
        'Not available in a cluster.',
    ),
    true,
  ),
  developerEndpoints: relaxedInDev(
    switchSetting(
      "Serve LocalStack's `/_aws/sqs/…` and `/_aws/sns/…` routes, which show messages and confirmation tokens.",
    ),
    true,
  ),
  purgeWaitSeconds: inStrictMode(
    inDev(
      wholeSetting([0, 3_600], 60, 'Seconds after a PurgeQueue before the same queue can be purged again.'),
      0,
    ),
    60,
    ['sqs-purged-recently'],
  ),
  recreateWaitSeconds: inStrictMode(
    wholeSetting(
      [0, 3_600],
      0,
      'Seconds before the name of a deleted queue can be used again. AWS waits 60 seconds.',
    ),
    60,
    ['sqs-deleted-recently'],
  ),
  inFlightMax: wholeSetting(
    [1],
    120_000,
    'Maximum number of in-flight messages (received but not deleted) per queue. At the limit, receives return no more ' +
      'messages.',
  ),
  connectionsMax: wholeSetting([1], 20_000, 'Maximum number of open connections.'),
  bodyBytesMax: wholeSetting(
    [1_048_576],
    8 * 1024 * 1024,
    'Maximum size of a request body in bytes. JSON escaping can make a request up to six times as large as its ' +
      'message.',
  ),
  queues: declaredQueues,
  topics: declaredTopics,
  buses: declaredBuses,
  apiDestinations: declaredDestinations,
  scheduleGroups: declaredScheduleGroups,
  schedules: declaredSchedules,
});

/** The settings as one call sees them: `region` and `accountId` may be the caller's (see `namespaces.ts`). */
export type AwsConfig = v.InferOutput<typeof awsConfigSchema> & {
  /** The configured region and account. Present exactly when namespaces are on. */
  readonly defaultNamespace?: Namespace;
};
