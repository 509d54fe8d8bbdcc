import { EVENTBRIDGE_OPERATIONS } from '../../../src/connectors/aws/events/requests.ts';
import { SCHEDULER_OPERATIONS } from '../../../src/connectors/aws/scheduler/operations/index.ts';
import { failing, filtered, guarded, keep, open, until, type Protocol } from '../sample.ts';
import { arn, declarations, events, explain, scheduler } from './aws.ts';

const Tags = [{ Key: 'note', Value: '$secret' }];
const tagging = { Tags: [{ Key: 'x', Value: 'y' }], TagKeys: ['note'] };
const busArn = (name: string) => arn('events', `event-bus/${name}`);
const bus = (Name: string) => events('CreateEventBus', { Name });
const onBus = (operation: string, input: object = {}) =>
  events(operation, { Name: '$a', EventBusName: '$a', ResourceARN: busArn('$a'), ...tagging, ...input });
const permit = onBus('PutPermission', { StatementId: 's', Principal: '*', Action: 'events:PutEvents' });
const EventPattern = '{"source":["s"]}';
const onRule = (operation: string, EventBusName: string, input: object = {}) =>
  events(operation, {
    EventBusName,
    Name: '$d',
    Rule: '$d',
    EventPattern,
    Ids: ['t'],
    ResourceARN: arn('events', `rule/${EventBusName}/$d`),
    ...input,
  });
const target = (from: string, fields: object) =>
  onRule('PutTargets', from, { Targets: [{ Id: 't', Input: '"$secret"', ...fields }] });
const rule = (from: string) => [bus(from), onRule('PutRule', from, { Description: '$secret', Tags })];
const toQueue = { Arn: arn('sqs', '$b') };
const routed = (from: string) => [...rule(from), target(from, toQueue)];
const TARGETS = {
  'write sqs.$b': toQueue,
  'write sns.$b, write sqs.$c': { Arn: arn('sns', '$b'), DeadLetterConfig: { Arn: arn('sqs', '$c') } },
};

const archive = { ArchiveName: '$a', EventSourceArn: busArn('$a'), RetentionDays: 1 };
const archived = [bus('$a'), events('CreateArchive', archive)];
const replay = {
  ReplayName: '$a',
  EventSourceArn: arn('events', 'archive/$a'),
  EventStartTime: new Date(0),
  EventEndTime: new Date(1000),
  Destination: { Arn: busArn('$a') },
};
const replayed = [
  ...archived,
  events('StartReplay', replay),
  until(/COMPLETED/, events('DescribeReplay', replay)),
];

const CONNECTION = 'eventbridge.~connection.$a';
const DESTINATION = 'eventbridge.~api-destination.$b';
const connection = {
  Name: '$a',
  AuthorizationType: 'BASIC',
  AuthParameters: { BasicAuthParameters: { Username: '$secret', Password: '$secret' } },
};
const connect = keep({ connection: 'ConnectionArn' }, events('CreateConnection', connection));
const addDestination = events('CreateApiDestination', {
  Name: '$b',
  HttpMethod: 'POST',
  InvocationEndpoint: '$hook',
  ConnectionArn: '$connection',
});

export const EVENTBRIDGE: Protocol = {
  name: 'EventBridge',
  operations: declarations(EVENTBRIDGE_OPERATIONS),
  refusal: /^AccessDeniedException/,
  explain,
  samples: [
    guarded('manage eventbridge.$a', bus('$a')),
    ...['UpdateEventBus', 'DeleteEventBus', 'TagResource', 'UntagResource'].map((name) =>
      guarded('manage eventbridge.$a', onBus(name), bus('$a')),
    ),
    guarded('manage eventbridge.$a', permit, bus('$a')),
    guarded('manage eventbridge.$a', onBus('RemovePermission', { StatementId: 's' }), bus('$a'), permit),
    ...['DescribeEventBus', 'ListTagsForResource', 'ListRules'].map((name) =>
      guarded('any eventbridge.$a', onBus(name), bus('$a')),
    ),
    filtered('any eventbridge.$a', events('ListEventBuses'), bus('$a')),
    guarded(
      'write eventbridge.$a, write eventbridge.$b',
      events('PutEvents', {
        Entries: ['$a', '$b'].map((EventBusName) => ({
          EventBusName,
          Source: 's',
          DetailType: 't',
          Detail: '{}',
        })),
      }),
      ...archived,
      bus('$b'),
    ),
    open(
      events('TestEventPattern', {
        EventPattern,
        Event: '{"id":"","account":"","source":"","time":"","region":"","detail-type":""}',
      }),
    ),

    guarded('read eventbridge.$a', onRule('PutRule', '$a'), bus('$a')),
    ...Object.entries({
      ...TARGETS,
      'write eventbridge.$b': { Arn: busArn('$b'), Input: undefined },
      [`write ${DESTINATION}`]: { Arn: arn('events', 'api-destination/$b/1') },
    }).map(([needs, fields]) =>
      guarded(`read eventbridge.$a, ${needs}`, target('$a', fields), ...rule('$a')),
    ),
    ...['PutRule', 'EnableRule', 'DisableRule', 'RemoveTargets'].map((name) =>
      guarded('read eventbridge.$shared, write sqs.$b', onRule(name, '$shared'), ...routed('$shared')),
    ),
    guarded(
      'read eventbridge.$shared, write sqs.$b, write sqs.$c',
      target('$shared', { Arn: arn('sqs', '$c') }),
      ...routed('$shared'),
    ),
    ...['DeleteRule', 'TagResource', 'UntagResource'].map((name) =>
      guarded('read eventbridge.$shared', onRule(name, '$shared', tagging), ...rule('$shared')),
    ),
    ...['DescribeRule', 'ListTargetsByRule', 'ListTagsForResource'].map((name) =>
      guarded('any eventbridge.$shared', onRule(name, '$shared'), ...routed('$shared')),
    ),
    ...['ListRules', 'ListRuleNamesByTarget'].map((name) =>
      filtered(
        'any eventbridge.$shared',
        events(name, { EventBusName: '$shared', TargetArn: toQueue.Arn }),
        ...routed('$shared'),
      ),
    ),

    guarded('manage+read eventbridge.$a', events('CreateArchive', archive), bus('$a')),
    guarded('any eventbridge.$a', events('DescribeArchive', archive), ...archived),
    ...['UpdateArchive', 'DeleteArchive'].map((name) =>
      guarded('manage eventbridge.$a', events(name, archive), ...archived),
    ),
    filtered('any eventbridge.$a', events('ListArchives'), ...archived),
    guarded('read+write eventbridge.$a', events('StartReplay', replay), ...archived),
    guarded('any eventbridge.$a', events('DescribeReplay', replay), ...replayed),
    guarded('write eventbridge.$a', failing(/^IllegalStatus/, events('CancelReplay', replay)), ...replayed),
    filtered('any eventbridge.$a', events('ListReplays'), ...replayed),

    guarded(`manage ${CONNECTION}`, connect),
    ...['UpdateConnection', 'DeauthorizeConnection', 'DeleteConnection'].map((name) =>
      guarded(`manage ${CONNECTION}`, events(name, connection), connect),
    ),
    guarded(`any ${CONNECTION}`, events('DescribeConnection', { Name: '$a' }), connect),
    filtered(`any ${CONNECTION}`, events('ListConnections'), connect),
    guarded(`manage ${DESTINATION}, write ${CONNECTION}`, addDestination, connect),
    guarded(
      `manage ${DESTINATION}, write ${CONNECTION}`,
      events('UpdateApiDestination', { Name: '$b', InvocationEndpoint: '$hook' }),
      connect,
      addDestination,
    ),
    guarded(`any ${DESTINATION}`, events('DescribeApiDestination', { Name: '$b' }), connect, addDestination),
    guarded(`manage ${DESTINATION}`, events('DeleteApiDestination', { Name: '$b' }), connect, addDestination),
    filtered(`any ${DESTINATION}`, events('ListApiDestinations'), connect, addDestination),
  ],
};

const group = (Name: string) => scheduler('CreateScheduleGroup', { Name, Tags });
const onGroup = (operation: string) =>
  scheduler(operation, { Name: '$a', ResourceArn: arn('scheduler', 'schedule-group/$a'), ...tagging });
const schedule = (operation: string, GroupName: string, fields: object) =>
  scheduler(operation, {
    Name: '$d',
    GroupName,
    ScheduleExpression: 'at(2099-01-01T00:00:00)',
    FlexibleTimeWindow: { Mode: 'OFF' },
    Target: { RoleArn: 'arn:aws:iam::000000000000:role/r', Input: '{"x":"$secret"}', ...fields },
  });
const scheduled = (name: string) => [group(name), schedule('CreateSchedule', name, toQueue)];

export const SCHEDULER: Protocol = {
  name: 'Scheduler',
  operations: declarations(Object.entries(SCHEDULER_OPERATIONS)),
  refusal: /^AccessDeniedException/,
  explain,
  samples: [
    guarded('manage scheduler.$a', group('$a')),
    ...['TagResource', 'UntagResource'].map((name) =>
      guarded('manage scheduler.$a', onGroup(name), group('$a')),
    ),
    ...['GetScheduleGroup', 'ListTagsForResource'].map((name) =>
      guarded('any scheduler.$a', onGroup(name), group('$a')),
    ),
    filtered('any scheduler.$a', scheduler('ListScheduleGroups'), group('$a')),
    ...Object.entries({
      ...TARGETS,
      'write eventbridge.$b': { Arn: busArn('$b'), EventBridgeParameters: { Source: 's', DetailType: 't' } },
      'write sqs.$c': {
        Arn: 'arn:aws:scheduler:::aws-sdk:sqs:sendMessage',
        Input: '{"QueueUrl":"$c","MessageBody":"x"}',
      },
    }).map(([needs, fields]) =>
      guarded(`manage scheduler.$a, ${needs}`, schedule('CreateSchedule', '$a', fields), group('$a')),
    ),
    guarded(
      'manage scheduler.$a, write sqs.$c',
      schedule('UpdateSchedule', '$a', { Arn: arn('sqs', '$c') }),
      ...scheduled('$a'),
    ),
    guarded(
      'manage scheduler.$shared, write sqs.blue',
      schedule('UpdateSchedule', '$shared', { Arn: arn('sqs', 'blue') }),
      ...scheduled('$shared'),
    ),
    guarded(
      'any scheduler.$shared',
      scheduler('GetSchedule', { Name: '$d', GroupName: '$shared' }),
      ...scheduled('$shared'),
    ),
    guarded(
      'manage scheduler.$shared',
      scheduler('DeleteSchedule', { Name: '$d', GroupName: '$shared' }),
      ...scheduled('$shared'),
    ),
    guarded(
      'manage scheduler.$shared',
      scheduler('DeleteScheduleGroup', { Name: '$shared' }),
      ...scheduled('$shared'),
    ),
    filtered('any scheduler.$shared', scheduler('ListSchedules'), ...scheduled('$shared')),
  ],
};
