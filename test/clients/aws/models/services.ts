/* Sends any request to each service, and creates the resources that the generated requests name. */
import * as scheduler from '@aws-sdk/client-scheduler';
import * as sns from '@aws-sdk/client-sns';
import { onTestFinished } from 'vitest';
import type { Known } from './cases.ts';

export interface Answer {
  /** The error's name and text. */
  readonly error?: { readonly name: string; readonly message: string };
  readonly output: Readonly<Record<string, unknown>>;
}

export type Send = (operation: string, input: unknown) => Promise<Answer>;

interface Service {
  readonly connect: (endpoint: string) => Send;
  /** Creates the resources again if they are gone, and returns the values that name them. */
  readonly prepare: (send: Send) => Promise<Known>;
}

interface SdkClient {
  send(command: never): Promise<unknown>;
  destroy(): void;
}

const SETTINGS = {
  region: 'us-east-1',
  credentials: { accessKeyId: 'test', secretAccessKey: 'test' },
  maxAttempts: 1,
};
const ROLE = 'arn:aws:iam::000000000000:role/a';
const QUEUE = 'arn:aws:sqs:us-east-1:000000000000:a';

/** The JSON protocols carry the input as it is. */
function overJson(endpoint: string, prefix: string, version: string): Send {
  return async (operation, input) => {
    const headers = {
      'content-type': `application/x-amz-json-${version}`,
      'x-amz-target': `${prefix}.${operation}`,
    };
    const response = await fetch(endpoint, { method: 'POST', headers, body: JSON.stringify(input) });
    const output = JSON.parse((await response.text()) || '{}') as Record<string, string>;
    if (response.ok) return { output };
    return { output, error: { name: output['__type']!, message: output['message'] ?? output['Message']! } };
  };
}

function overSdk(sdk: object, client: SdkClient): Send {
  onTestFinished(() => client.destroy());
  const commands = sdk as Record<string, new (input: unknown) => never>;
  return (operation, input) =>
    client.send(new commands[`${operation}Command`]!(input)).then(
      (output) => ({ output: output as Known }),
      (error: unknown) => ({ output: {}, error: error as Error }),
    );
}

async function prepareSqs(send: Send): Promise<Known> {
  const { QueueUrl } = (await send('CreateQueue', { QueueName: 'a' })).output;
  const attribute = { DataType: 'String', StringValue: 'Root=1-5759e988-bd862e3fe1be46a994272793' };
  return {
    QueueUrl,
    ReceiveMessage: { QueueUrl, WaitTimeSeconds: 0 },
    'AWSAccountIds.item': '000000000000',
    'Actions.item': 'SendMessage',
    Attributes: { DelaySeconds: '0' },
    'MessageAttributes.value': attribute,
    'MessageSystemAttributes.value': attribute,
    SourceArn: QUEUE,
  };
}

async function prepareSns(send: Send): Promise<Known> {
  const { TopicArn } = (await send('CreateTopic', { Name: 'a' })).output;
  const subscription = { TopicArn, Protocol: 'sqs', Endpoint: QUEUE };
  const application = { Name: 'a', Platform: 'GCM', Attributes: { PlatformCredential: 'a' } };
  const { PlatformApplicationArn } = (await send('CreatePlatformApplication', application)).output;
  const PhoneNumber = '+15555550101';
  await send('CreateSMSSandboxPhoneNumber', { PhoneNumber });
  return {
    ...(await send('Subscribe', subscription)).output,
    ...(await send('CreatePlatformEndpoint', { PlatformApplicationArn, Token: 'a' })).output,
    TopicArn,
    ResourceArn: TopicArn,
    PlatformApplicationArn,
    PhoneNumber,
    phoneNumber: PhoneNumber,
    Subscribe: subscription,
    Publish: { TopicArn, Message: 'a' },
    CreatePlatformApplication: application,
    'AWSAccountId.item': '000000000000',
    'ActionName.item': 'Publish',
    'MessageAttributes.value': { DataType: 'String', StringValue: 'a' },
    'SetTopicAttributes.AttributeName': 'DisplayName',
    'SetEndpointAttributes.Attributes': { Enabled: 'true' },
    'SetPlatformApplicationAttributes.Attributes': application.Attributes,
    attributes: { DefaultSMSType: 'Promotional' },
  };
}

async function prepareEvents(send: Send): Promise<Known> {
  const EventPattern = '{"source":["a"]}';
  const connection = {
    Name: 'a',
    AuthorizationType: 'BASIC',
    AuthParameters: { BasicAuthParameters: { Username: 'a', Password: 'a' } },
  };
  await send('CreateConnection', connection);
  const { ConnectionArn } = (await send('DescribeConnection', { Name: 'a' })).output;
  // Nothing is delivered to it, because no event matches the rule.
  const InvocationEndpoint = 'https://localhost/a';
  await send('CreateApiDestination', { Name: 'a', ConnectionArn, InvocationEndpoint, HttpMethod: 'GET' });
  await send('CreateEventBus', { Name: 'a' });
  await send('PutRule', { Name: 'a', EventPattern });
  await send('RemoveTargets', { Rule: 'a', Ids: ['a', 'a'.repeat(64)] });
  const { Arn } = (await send('DescribeEventBus', {})).output;
  await send('CreateArchive', { ArchiveName: 'a', EventSourceArn: Arn });
  return {
    'CreateApiDestination.Name': 'new',
    'CreateArchive.ArchiveName': 'new',
    'CreateEventBus.Name': 'new',
    CreateConnection: { ...connection, Name: 'new' },
    PutRule: { Name: 'a', EventPattern },
    'PutEvents.Entries.item': { Source: 'b', DetailType: 'a', Detail: '{}' },
    'PutPermission.EventBusName': 'default',
    'RemovePermission.EventBusName': 'default',
    PutPermission: { Action: 'events:PutEvents', Principal: '*', StatementId: 'a' },
    ConnectionArn,
    InvocationEndpoint,
    AuthorizationEndpoint: InvocationEndpoint,
    EventBusName: Arn,
    EventSourceArn: Arn,
    ResourceARN: Arn,
    EventPattern,
    'Destination.Arn': Arn,
    Arn: QUEUE,
    RoleArn: ROLE,
    Input: '{}',
    InputPath: '$.a',
    InputTemplate: '"a"',
    'InputPathsMap.value': '$.a',
  };
}

async function prepareScheduler(send: Send): Promise<Known> {
  const Target = { Arn: QUEUE, RoleArn: ROLE };
  const ScheduleExpression = 'rate(30 days)';
  await send('CreateScheduleGroup', { Name: 'a' });
  const schedule = { ScheduleExpression, FlexibleTimeWindow: { Mode: 'OFF' }, Target, State: 'DISABLED' };
  await send('CreateSchedule', { ...schedule, Name: 'a' });
  return {
    CreateSchedule: { ...schedule, Name: 'new' },
    UpdateSchedule: { ...schedule, Name: 'a' },
    'CreateScheduleGroup.Name': 'new',
    ResourceArn: (await send('GetScheduleGroup', { Name: 'a' })).output['Arn'],
    ScheduleExpressionTimezone: 'UTC',
    Arn: QUEUE,
  };
}

export const SERVICES: Readonly<Record<string, Service>> = {
  sqs: { connect: (endpoint) => overJson(endpoint, 'AmazonSQS', '1.0'), prepare: prepareSqs },
  sns: {
    connect: (endpoint) => overSdk(sns, new sns.SNSClient({ ...SETTINGS, endpoint })),
    prepare: prepareSns,
  },
  events: { connect: (endpoint) => overJson(endpoint, 'AWSEvents', '1.1'), prepare: prepareEvents },
  scheduler: {
    connect: (endpoint) => overSdk(scheduler, new scheduler.SchedulerClient({ ...SETTINGS, endpoint })),
    prepare: prepareScheduler,
  },
};
