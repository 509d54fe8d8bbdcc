import * as v from 'valibot';
import type { ConnectorDescriptor } from '../kit/descriptor.ts';
import { DELAY, type ProtocolDescription, type SendOption } from '../kit/presentation.ts';
import { replacing } from '../../input/schemas/settings.ts';
import { awsConfigSchema } from './config/config.ts';
import { EVENT_PREFIXES, EVENTBRIDGE } from './events/descriptor.ts';
import { namespaceSettings } from '../kit/access/namespaces.ts';
import { triggerProblems, triggerSettings } from './config/triggers-schema.ts';
import { NO_REGION } from './config/namespace-schema.ts';

const settings = v.object({
  namespaces: namespaceSettings,
  connectors: v.object({ aws: replacing(awsConfigSchema, 'sqs', 'sns') }),
  ...triggerSettings,
});

export type AwsSettings = v.InferOutput<typeof settings>;

const FIFO = '.fifo';
const GROUP_OPTIONS: readonly SendOption[] = [
  { field: 'groupId', label: 'Message group id' },
  { field: 'deduplicationId', label: 'Deduplication id', withSuffix: FIFO },
];
const TEXT_ATTRIBUTES = { textStructure: 'attributes' } as const;

const SQS: ProtocolDescription = {
  name: 'sqs',
  title: 'SQS',
  color: '#f08c1a',
  deadLetterSetting: 'RedrivePolicy',
  kinds: [
    {
      kind: 'sqs-queue',
      list: 'queues',
      sendOptions: [...GROUP_OPTIONS, { ...DELAY, withoutSuffix: FIFO }],
      sendProperties: [{ name: 'AWSTraceHeader', label: 'X-Ray trace header', advanced: true }],
      attributeTypes: { names: ['String', 'Number', 'Binary'], help: 'Write a Binary value in base64.' },
      form: { ...TEXT_ATTRIBUTES, shorthand: { structure: 'deadLetter', sets: 'attributes.RedrivePolicy' } },
    },
  ],
};

const SNS: ProtocolDescription = {
  name: 'sns',
  title: 'SNS',
  color: '#e0529c',
  kinds: [
    {
      kind: 'sns-topic',
      list: 'topics',
      sendOptions: GROUP_OPTIONS,
      sendProperties: [
        { name: 'Subject', label: 'Subject' },
        {
          name: 'MessageStructure',
          label: 'Message structure',
          help: 'With json, the body has a text for each protocol.',
          advanced: true,
        },
      ],
      attributeTypes: {
        names: ['String', 'Number', 'Binary', 'String.Array'],
        help: 'Write a Binary value in base64, and a String.Array as JSON.',
      },
      subscribe: {
        kind: 'sns-subscription',
        button: 'Subscribe',
        countLabel: 'Subscriptions',
        fields: { topic: 'id' },
      },
      form: TEXT_ATTRIBUTES,
    },
    {
      kind: 'sns-subscription',
      list: 'routing',
      tab: 'Subscriptions',
      from: ['topic'],
      to: ['queue', 'url', 'function', 'endpoint'],
      filter: ['attributes.FilterPolicy'],
      hiddenInNames: '(?<= to )arn:aws:sqs:[^:]*:\\d*:',
      form: TEXT_ATTRIBUTES,
    },
  ],
};

const SCHEDULER: ProtocolDescription = {
  name: 'scheduler',
  title: 'Scheduler',
  color: '#b5651d',
  kinds: [
    {
      kind: 'scheduler-schedule',
      list: 'routing',
      tab: 'Schedules',
      from: ['expression'],
      to: ['target.queue', 'target.topic', 'target.function', 'target.bus', 'target.arn'],
      filter: [],
    },
    { kind: 'scheduler-group', list: 'routing', tab: 'Schedule groups', from: [], to: [], filter: [] },
  ],
};

/** Amazon SQS and SNS, on one port. */
export const awsDescriptor: ConnectorDescriptor<typeof settings> = {
  name: 'aws',
  protocols: [SQS, SNS, EVENTBRIDGE, SCHEDULER],
  settings,
  switches: ['connectors.aws.enable'],
  check: ({ authentication, authorization, store, connectors: { aws }, functions, triggers }) => [
    ...(authentication.enable === true && authentication.users.length + aws.credentials.length === 0
      ? [
          'CONNECTORS_AWS_CREDENTIALS: authentication is enabled, but without access keys the AWS port would accept everyone. Add a key, or disable the AWS connector',
        ]
      : []),
    ...(store.engine === 'nats' && aws.captureDeliveries
      ? [
          'CONNECTORS_AWS_CAPTURE_DELIVERIES: captures are not available in a cluster, because each node would keep its own. Set CONNECTORS_AWS_CAPTURE_DELIVERIES=false, or use the memory or disk engine',
        ]
      : []),
    ...(store.engine === 'nats' && aws.extraPorts !== ''
      ? ['CONNECTORS_AWS_EXTRA_PORTS: not available in a cluster. Remove it']
      : []),
    ...(aws.otherServicesUrl !== '' &&
    (authentication.enable === true || authorization.enable || aws.credentials.length > 0)
      ? [
          'CONNECTORS_AWS_OTHER_SERVICES_URL: not available with authentication, access rules or CONNECTORS_AWS_CREDENTIALS, because forwarded requests and their bucket notifications are not checked. Remove it, and point those clients at the other endpoint',
        ]
      : []),
    ...triggerProblems({ functions, triggers }),
  ],
  listeners: ({ connectors: { aws } }) => [
    {
      name: 'aws',
      title: 'SQS and SNS',
      scheme: 'http',
      port: aws.port,
      variable: 'CONNECTORS_AWS_PORT',
      alpn: ['http/1.1'],
      tryAgain,
    },
  ],
  clientSetup({ connectors: { aws } }, urlOf, environment) {
    const given = (...names: readonly string[]): string | undefined =>
      names.map((name) => environment[name]).find(Boolean);
    // A key of 12 digits selects an account. Any other may be a real one, which scripts must not get.
    const accessKeyId = /^\d{12}$/.exec(given('AWS_ACCESS_KEY_ID') ?? '')?.[0] ?? 'test';
    const [key = { accessKeyId, secretAccessKey: 'test' }] = aws.credentials;
    const keys = { AWS_ACCESS_KEY_ID: key.accessKeyId, AWS_SECRET_ACCESS_KEY: key.secretAccessKey };
    const region =
      given('AWS_REGION', 'AWS_DEFAULT_REGION', 'LOCALSTACK_DEFAULT_REGION', 'DEFAULT_REGION') ??
      (aws.region === NO_REGION ? 'us-east-1' : aws.region);
    return {
      endpoints: { 'SQS and SNS': urlOf('aws') },
      variables: {
        AWS_ENDPOINT_URL: urlOf('aws'),
        AWS_REGION: region,
        AWS_DEFAULT_REGION: region,
        ...(aws.credentials.length === 0 && keys),
      },
      secrets: { ...keys, AWS_SESSION_TOKEN: undefined, AWS_PROFILE: undefined },
    };
  },
  strictLimits: (enforces) => ({
    redriveKeepsAge: enforces({ name: 'sqs-dead-letter-retention' }),
    redriveWaitsForDispatch: enforces({ name: 'sqs-dead-letter-at-receive' }),
  }),
  login: {
    listed: ({ connectors }) =>
      connectors.aws.credentials.map((one) => ({ name: one.accessKeyId, password: one.secretAccessKey })),
    listKeys: ['connectors.aws.credentials'],
    clientSettings({ name, signingKey }, urlOf, { connectors: { aws } }) {
      const region = aws.region === NO_REGION ? 'us-east-1' : aws.region;
      return {
        // boto3 reads only AWS_DEFAULT_REGION, and the SDK for JavaScript only AWS_REGION.
        AWS:
          `AWS_ACCESS_KEY_ID=${name} AWS_SECRET_ACCESS_KEY=${signingKey} AWS_ENDPOINT_URL=${aws.advertisedUrl || (urlOf('aws') ?? '')} ` +
          `AWS_REGION=${region} AWS_DEFAULT_REGION=${region}`,
      };
    },
  },
  rights: {
    correct: (pattern) =>
      pattern
        .replace(/^(?:s[qn]s\.)?arn:[^:]*:(sqs|sns):[^:]*:[^:]*:/, '$1.')
        .replace(/^(?:eventbridge\.)?arn:[^:]*:events:[^:]*:[^:]*:event-bus\//, 'eventbridge.')
        .replace(
          /^(?:eventbridge\.)?arn:[^:]*:events:[^:]*:[^:]*:(api-destination|connection)\/([^/]+).*/,
          'eventbridge.~$1.$2',
        )
        .replace(/^(?:scheduler\.)?arn:[^:]*:scheduler:[^:]*:[^:]*:schedule-group\//, 'scheduler.')
        .replace(/^(?:sqs\.)?https?:\/\/[^/]+\/\d{12}\//, 'sqs.'),
  },
  clientExample: {
    tool: 'the AWS CLI',
    listener: 'aws',
    commands: [
      'url=$(aws --endpoint-url {url} sqs create-queue --queue-name orders --output text)',
      `aws --endpoint-url {url} sqs send-message --queue-url "$url" --message-body 'Hello'`,
    ],
  },
  cloudVariables: {
    isRemoved: (name, value) =>
      /^AWS_((DEFAULT_)?PROFILE$|(SESSION|SECURITY)_TOKEN$|(ACCESS|SECRET)_KEY$|CREDENTIAL_|ROLE_|WEB_IDENTITY_|CONTAINER_)/.test(
        name,
      ) ||
      /^AWS_ENDPOINT_URL_(SQS|SNS|EVENTBRIDGE|CLOUDWATCH_EVENTS|SCHEDULER|STS)$/.test(name) ||
      // The endpoint of another service stays if it is an emulator's.
      (name.startsWith('AWS_ENDPOINT_URL_') && /\.(amazonaws|amazonwebservices|aws)\b/i.test(value)),
    added: () => ({
      AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: 'false',
      AWS_USE_FIPS_ENDPOINT: 'false',
      AWS_USE_DUALSTACK_ENDPOINT: 'false',
    }),
  },
  testVariables: { AWS_EC2_METADATA_DISABLED: 'true' },
  channels: [
    ...EVENT_PREFIXES,
    { prefix: 'sqs.', kind: 'sqs-queue', type: 'SQS queue', messagingSystem: 'aws_sqs', ownedWith: 'always' },
    {
      prefix: 'sns.',
      kind: 'sns-topic',
      type: 'SNS topic',
      messagingSystem: 'aws.sns',
      topics: { registryKind: 'aws.topic', keyOf: (name) => name },
      ownedWith: 'always',
      // A FIFO topic's sequence and a replay's cursor are queues of one message.
      holdsState: ({ channel, settings: queue }) => channel === 'sns.handshakes' || queue.maxLength === 1,
      quotaNamesOf: (channel) =>
        channel === 'sns.handshakes'
          ? []
          : [channel, channel.replace(/(?<!^sns)\.(archive|[rs]\.[^.]+)$/, '')],
    },
    {
      prefix: 'scheduler.',
      quotaNamesOf: (channel) => [channel, channel.replace(/~.*/, '')],
      kind: 'scheduler-group',
      type: 'Schedule group',
      ownedWith: {
        registryKind: 'aws.delivery-queue',
        keyOf: (name) => `scheduler.${name.replace(/~.*/, '')}`,
      },
    },
  ],
  declared: {
    keys: [
      'connectors.aws.queues',
      'connectors.aws.topics',
      'connectors.aws.buses',
      'connectors.aws.apiDestinations',
      'connectors.aws.scheduleGroups',
      'connectors.aws.schedules',
    ],
  },
  runsOn: 'every-node',
  code: {
    unrecordedKinds: 'aws.',
    hasDeclarations: ({ connectors: { aws }, functions, triggers }) =>
      [
        aws.queues,
        aws.topics,
        aws.buses,
        aws.apiDestinations,
        aws.scheduleGroups,
        aws.schedules,
        functions,
        triggers,
      ].some((list) => list.length > 0),
    connections: ({ connectors: { aws } }) => ({
      max: aws.connectionsMax,
      variable: 'CONNECTORS_AWS_CONNECTIONS_MAX',
      extraPorts: aws.extraPorts.match(/\d+/g)?.map(Number),
      checksRequests: true,
    }),
    load: async (given) => (await import('./protocol.ts')).loadProtocol(given),
  },
  loadServices: () => [import('./sns/publishing/services.ts'), import('./events/services.ts')],
  loadStored: async () => (await import('./stored.ts')).stored,
  foreignVariables: {
    prefix: ['LOCALSTACK_', 'GATEWAY_LISTEN', 'EDGE_PORT', 'SQS_ENDPOINT_STRATEGY'],
    load: async () => (await import('./localstack/variables.ts')).readLocalStackVariables,
  },
  importer: {
    formats: [
      'an ElasticMQ or GoAws configuration',
      'a CloudFormation, SAM or CDK template',
      'a cdk.out folder',
      'a serverless.yml',
    ],
    filesIn: async (folder) => (await import('./import/folder.ts')).templatesIn(folder),
    load: async () => (await import('./import/index.ts')).importAwsFile,
    loadTerraform: async () => (await import('./import/terraform/index.ts')).terraform,
  },
};

function tryAgain(message: string, requestContentType: string): { contentType: string; body: string } {
  if (requestContentType.startsWith('application/x-amz-json')) {
    const body = JSON.stringify({ __type: 'com.amazonaws.sqs#ServiceUnavailable', message });
    return { contentType: 'application/x-amz-json-1.0', body };
  }
  const error = `<Type>Receiver</Type><Code>ServiceUnavailable</Code><Message>${message}</Message>`;
  return {
    contentType: 'text/xml',
    body: `<?xml version="1.0"?><ErrorResponse><Error>${error}</Error></ErrorResponse>`,
  };
}
