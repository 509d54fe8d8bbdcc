import { INSPECTION_ROUTES } from '../../../src/connectors/aws/inspection/routes.ts';
import { SNS_OPERATIONS } from '../../../src/connectors/aws/sns/operations/index.ts';
import { STS_OPERATIONS } from '../../../src/connectors/aws/sts/operations/index.ts';
import { api } from '../http.ts';
import { audited, failing, filtered, guarded, keep, open, witnessed, type Protocol } from '../sample.ts';
import { arn, declarations, explain, queue, signed, sns, sqs, topic } from './aws.ts';

const on = (operation: string, input: object = {}, name = '$a') =>
  sns(operation, { TopicArn: arn('sns', name), ResourceArn: arn('sns', name), ...input });
const subscribe = (from: string, input: object = {}) =>
  keep(
    { subscription: 'SubscriptionArn' },
    on(
      'Subscribe',
      { Protocol: 'sqs', Endpoint: arn('sqs', '$b'), ReturnSubscriptionArn: true, ...input },
      from,
    ),
  );
const subscribed = (from: string) => [topic(from), queue('$b'), subscribe(from)];
const subscription = { SubscriptionArn: '$subscription' };
const set = (AttributeName: string, AttributeValue: string) =>
  sns('SetSubscriptionAttributes', { ...subscription, AttributeName, AttributeValue });
const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: arn('sqs', '$c') });
const permit = on('AddPermission', { Label: 'l', AWSAccountId: ['111111111111'], ActionName: ['Publish'] });
const byMail = { Protocol: 'email', Endpoint: '$secret@example.com' };
const archived = [
  topic('$a.fifo', { FifoTopic: 'true', ArchivePolicy: '{"MessageRetentionPeriod":"1"}' }),
  queue('$b.fifo', { FifoQueue: 'true' }),
  subscribe('$a.fifo', { Endpoint: arn('sqs', '$b.fifo') }),
  keep({ start: 'Attributes.BeginningArchiveTime' }, on('GetTopicAttributes', {}, '$a.fifo')),
];

const makeApplication = keep(
  { application: 'PlatformApplicationArn' },
  sns('CreatePlatformApplication', {
    Name: '$a',
    Platform: 'GCM',
    Attributes: { PlatformCredential: '$secret' },
  }),
);
const application = { PlatformApplicationArn: '$application', Attributes: { PlatformCredential: 'other' } };
const makeDevice = keep(
  { device: 'EndpointArn' },
  sns('CreatePlatformEndpoint', { PlatformApplicationArn: '$application', Token: '$secret' }),
);
const phone = { PhoneNumber: '$phone', phoneNumber: '$phone' };
const addPhone = sns('CreateSMSSandboxPhoneNumber', phone);
const optOut = signed('OptOutPhoneNumber', 'POST /_aws/sns/phone-opt-outs', { phoneNumber: '$phone' });
export const sendText = sns('Publish', { ...phone, Message: '$secret' });

export const SNS: Protocol = {
  name: 'SNS',
  operations: declarations(SNS_OPERATIONS),
  refusal: /^AuthorizationError/,
  explain,
  samples: [
    guarded('manage sns.$a', topic('$a')),
    guarded('any sns.$a', sns('CreateTopic', { Name: '$a' }), topic('$a')),
    guarded('manage sns.$a', on('DeleteTopic'), ...subscribed('$a')),
    guarded('manage sns.$shared', on('DeleteTopic', {}, '$shared'), ...subscribed('$shared')),
    ...[
      permit,
      on('SetTopicAttributes', { AttributeName: 'DisplayName', AttributeValue: 'x' }),
      on('PutDataProtectionPolicy', { DataProtectionPolicy: '' }),
      on('TagResource', { Tags: [{ Key: 'x', Value: 'y' }] }),
      on('UntagResource', { TagKeys: ['note'] }),
    ].map((request) => guarded('manage sns.$a', request, topic('$a'))),
    guarded('manage sns.$a', on('RemovePermission', { Label: 'l' }), topic('$a'), permit),
    ...[
      'GetTopicAttributes',
      'GetDataProtectionPolicy',
      'ListTagsForResource',
      'ListSubscriptionsByTopic',
    ].map((name) => guarded('any sns.$a', on(name), topic('$a'))),
    filtered('any sns.$a', sns('ListTopics'), topic('$a')),
    filtered('any sns.$shared', sns('ListSubscriptions'), ...subscribed('$shared')),
    filtered('any sns.$shared', on('ListSubscriptionsByTopic', {}, '$shared'), ...subscribed('$shared')),
    guarded('write sns.$a', on('Publish', { Message: 'x' }), ...subscribed('$a')),
    guarded('write sns.$a', sns('Publish', { TargetArn: arn('sns', '$a'), Message: 'x' }), topic('$a')),
    guarded(
      'write sns.$a',
      on('PublishBatch', { PublishBatchRequestEntries: [{ Id: 'one', Message: 'x' }] }),
      ...subscribed('$a'),
    ),

    guarded('read sns.$a, write sqs.$b', subscribe('$a'), topic('$a'), queue('$b')),
    guarded(
      'read sns.$a, write sqs.$b, write sqs.$c',
      subscribe('$a', { Attributes: { RedrivePolicy } }),
      topic('$a'),
      queue('$b'),
      queue('$c'),
    ),
    guarded('read sns.$a', subscribe('$a', { Protocol: 'http', Endpoint: '$hook/$secret' }), topic('$a')),
    ...Object.entries({
      'read sns.$shared, write sqs.$b': subscribed('$shared'),
      'read sns.$shared': [topic('$shared'), subscribe('$shared', { Protocol: 'sms', Endpoint: '$phone' })],
    }).flatMap(([toChange, setUp]) => [
      guarded('any sns.$shared', sns('GetSubscriptionAttributes', subscription), ...setUp),
      guarded(toChange, set('FilterPolicy', '{"x":["y"]}'), ...setUp),
      {
        ...guarded(toChange.split(', ')[1] ?? '', sns('Unsubscribe', subscription), ...setUp),
        isPrivate: true,
      },
    ]),
    guarded(
      'read sns.$shared, write sqs.$b, write sqs.$c',
      set('RedrivePolicy', RedrivePolicy),
      ...subscribed('$shared'),
      queue('$c'),
    ),
    guarded(
      'read sns.$a.fifo, write sqs.$b.fifo',
      set('ReplayPolicy', '{"PointType":"Timestamp","StartingPoint":"$start"}'),
      ...archived,
    ),
    // The token is the proof, and only the endpoint has it.
    open(
      failing(/^InvalidParameter/, on('ConfirmSubscription', { Token: 'wrong' })),
      topic('$a'),
      subscribe('$a', byMail),
    ),

    guarded('manage sns.', makeApplication),
    ...[
      'DeletePlatformApplication',
      'GetPlatformApplicationAttributes',
      'SetPlatformApplicationAttributes',
      'ListPlatformApplications',
      'ListEndpointsByPlatformApplication',
    ].map((name) => guarded('manage sns.', sns(name, application), makeApplication)),
    guarded('write sns.', makeDevice, makeApplication),
    ...['DeleteEndpoint', 'GetEndpointAttributes', 'SetEndpointAttributes'].map((name) =>
      guarded(
        'write sns.',
        sns(name, { EndpointArn: '$device', Attributes: { Enabled: 'false' } }),
        makeApplication,
        makeDevice,
      ),
    ),
    guarded(
      'write sns.endpoint/GCM/$a/*',
      sns('Publish', { TargetArn: '$device', Message: 'x' }),
      makeApplication,
      makeDevice,
    ),
    guarded('write sns.', sendText),
    guarded('write sns.', sns('CheckIfPhoneNumberIsOptedOut', phone)),
    guarded('manage sns.', sns('OptInPhoneNumber', phone), optOut),
    guarded('manage sns.', sns('SetSMSAttributes', { attributes: { DefaultSMSType: 'Transactional' } })),
    guarded('manage sns.', addPhone),
    guarded(
      'manage sns.',
      failing(/^Verification/, sns('VerifySMSSandboxPhoneNumber', { ...phone, OneTimePassword: '12345' })),
      addPhone,
    ),
    guarded('manage sns.', sns('DeleteSMSSandboxPhoneNumber', phone), addPhone),
    ...[
      'ListPhoneNumbersOptedOut',
      'GetSMSAttributes',
      'ListOriginationNumbers',
      'ListSMSSandboxPhoneNumbers',
      'GetSMSSandboxAccountStatus',
    ].map((name) => guarded('manage sns.', sns(name))),
  ],
};

export const INSPECTION: Protocol = {
  name: 'STS and the routes under /_aws',
  operations: declarations([...STS_OPERATIONS, ...Object.entries(INSPECTION_ROUTES)]),
  refusal: /HTTP 403.*(AccessDenied|AuthorizationError)/s,
  samples: [
    open(signed('GetCallerIdentity', 'GET /?Action=GetCallerIdentity&Version=2011-06-15')),
    audited(
      guarded(
        'read sqs.$a',
        signed('ShowMessages', 'GET /_aws/sqs/messages?QueueUrl=$a'),
        queue('$a'),
        sqs('SendMessage', { QueueUrl: '$a', MessageBody: '$secret' }),
      ),
    ),
    filtered('read sns.', signed('ShowCaptures', 'GET /_aws/sns/sms-messages?region=kubemq'), sendText),
    ...witnessed(
      api('GET captures'),
      filtered(
        'read sns.',
        signed('DeleteCaptures', 'DELETE /_aws/sns/sms-messages?region=kubemq'),
        sendText,
      ),
    ),
    guarded(
      'manage sns.$shared',
      signed('ShowSubscriptionToken', 'GET /_aws/sns/subscription-tokens/$%subscription'),
      topic('$shared'),
      subscribe('$shared', byMail),
    ),
    guarded('manage sns.', optOut),
  ],
};
