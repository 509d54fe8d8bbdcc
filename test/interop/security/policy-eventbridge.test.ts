import { describe, expect, it } from 'vitest';
import { urlOf } from '../../support/broker/server.js';
import { on, queueArn, type Fields } from './aws-calls.js';
import {
  Denied,
  testCases,
  testComplete,
  useRuledServer,
  type PolicyCase,
  type Right,
} from './policy-cases.js';
import { EVENTBRIDGE_OPERATIONS } from '../../../src/connectors/aws/events/event-bridge.js';

const server = useRuledServer();

async function call(operation: string, input: Fields): Promise<Fields> {
  const answer = await fetch(urlOf(server().running, 'aws'), {
    method: 'POST',
    headers: {
      'x-amz-target': `AWSEvents.${operation}`,
      authorization:
        'AWS4-HMAC-SHA256 Credential=alice/20260101/us-east-1/events/aws4_request, SignedHeaders=host, Signature=0',
    },
    body: JSON.stringify(input),
  });
  const body = (await answer.json()) as Fields;
  if (body['__type'] === 'AccessDeniedException') throw new Denied(body['message']);
  if (!answer.ok) throw new Error(JSON.stringify(body));
  return body;
}

const arnOf = (resource: string): string => `arn:aws:events:kubemq:000000000000:${resource}`;
const bus = (access: Right['access']): Right => on('eventbridge.b', access);
const connection = (access: Right['access']): Right => on('eventbridge.~connection.c', access);
const destination = (access: Right['access']): Right => on('eventbridge.~api-destination.d', access);
const TO_CHANGE_RULE = [bus('Read'), on('sqs.q', 'Write')];

const RULE = { EventBusName: 'b', Name: 'r', Rule: 'r', EventPattern: '{"source":["s"]}' };
const TAGGED = { ResourceARN: arnOf('event-bus/b') };
const PERMISSION = { EventBusName: 'b', StatementId: 's', Principal: '*', Action: 'events:PutEvents' };
const ARCHIVE = { ArchiveName: 'a', EventSourceArn: arnOf('event-bus/b'), RetentionDays: 1 };
const REPLAY = {
  ReplayName: 'p',
  EventSourceArn: arnOf('archive/a'),
  EventStartTime: 0,
  EventEndTime: 1,
  Destination: { Arn: arnOf('event-bus/b') },
};
const CONNECTION = {
  Name: 'c',
  AuthorizationType: 'BASIC',
  AuthParameters: { BasicAuthParameters: { Username: 'u', Password: 'p' } },
};
/** No rule leads to it, so it is never called. */
const DESTINATION = {
  Name: 'd',
  HttpMethod: 'POST',
  InvocationEndpoint: 'http://127.0.0.1/',
  ConnectionArn: '',
};

type Step = () => Promise<unknown>;
const step =
  (operation: string, input: Fields): Step =>
  () =>
    call(operation, input);
const makeBus = step('CreateEventBus', { Name: 'b' });
const makeRule: Step = async () => {
  await makeBus();
  await call('PutRule', RULE);
  await call('PutTargets', { ...RULE, Targets: [{ Id: 't', Arn: queueArn('q') }] });
};
const makeArchive: Step = () => makeBus().then(step('CreateArchive', ARCHIVE));
const makeReplay: Step = async () => {
  await makeArchive();
  await call('StartReplay', REPLAY);
  await expect
    .poll(step('DescribeReplay', REPLAY), { timeout: 60_000 })
    .toMatchObject({ State: 'COMPLETED' });
};
const makeConnection: Step = async () => {
  DESTINATION.ConnectionArn = String((await call('CreateConnection', CONNECTION))['ConnectionArn']);
};
const makeDestination: Step = () => makeConnection().then(step('CreateApiDestination', DESTINATION));

async function removeAll(): Promise<void> {
  const { registry } = server().running.broker;
  if (registry.count('aws.event-archive') > 0) await call('DeleteArchive', ARCHIVE);
  if (registry.count('aws.event-bus') > 0) await call('DeleteEventBus', { Name: 'b' });
  if (registry.count('aws.event-api-destination') > 0) await call('DeleteApiDestination', DESTINATION);
  if (registry.count('aws.event-connection') > 0) await call('DeleteConnection', CONNECTION);
}

function row(operation: string, needs: readonly Right[], input: Fields, make?: Step): PolicyCase {
  const prepare = async (): Promise<void> => {
    await removeAll();
    await make?.();
    // The loop that delivers to targets is loaded in the background, and its consumer must not look like the call's effect.
    const { broker } = server().running;
    for (const queue of broker.queues('eventbridge.'))
      await expect.poll(() => broker.queueStats(queue)?.consumers, { interval: 5 }).toBe(1);
  };
  return { operation, needs, prepare, run: step(operation, input) };
}

const ROWS: readonly PolicyCase[] = [
  row('CreateEventBus', [bus('Write')], { Name: 'b' }),
  row('DescribeEventBus', [bus('Sight')], { Name: 'b' }, makeBus),
  row('UpdateEventBus', [bus('Write')], { Name: 'b' }, makeBus),
  row('DeleteEventBus', [bus('Write')], { Name: 'b' }, makeBus),
  row('PutPermission', [bus('Write')], PERMISSION, makeBus),
  row('RemovePermission', [bus('Write')], { ...PERMISSION, RemoveAllPermissions: true }, makeBus),
  row('TagResource', [bus('Write')], TAGGED, makeBus),
  row('UntagResource', [bus('Write')], TAGGED, makeBus),
  row('ListTagsForResource', [bus('Sight')], TAGGED, makeBus),
  row(
    'PutEvents',
    [bus('Write')],
    { Entries: [{ EventBusName: 'b', Source: 's', DetailType: 't', Detail: '{}' }] },
    makeBus,
  ),
  ...['PutRule', 'EnableRule', 'DisableRule'].map((name) => row(name, TO_CHANGE_RULE, RULE, makeRule)),
  row('RemoveTargets', TO_CHANGE_RULE, { ...RULE, Ids: ['t'] }, makeRule),
  row(
    'PutTargets',
    [
      ...TO_CHANGE_RULE,
      on('sns.t', 'Write'),
      on('sqs.dead', 'Write'),
      on('eventbridge.next', 'Write'),
      destination('Write'),
    ],
    {
      ...RULE,
      Targets: [
        { Id: 'a', Arn: 'arn:aws:sns:kubemq:000000000000:t', DeadLetterConfig: { Arn: queueArn('dead') } },
        { Id: 'b', Arn: arnOf('event-bus/next') },
        { Id: 'c', Arn: arnOf('api-destination/d/1') },
      ],
    },
    makeRule,
  ),
  row('DeleteRule', [bus('Read')], RULE, () => makeBus().then(step('PutRule', RULE))),
  ...['DescribeRule', 'ListRules', 'ListTargetsByRule', 'ListRuleNamesByTarget'].map((name) =>
    row(name, [bus('Sight')], { ...RULE, TargetArn: 'x' }, makeRule),
  ),
  row('CreateArchive', [bus('Read'), bus('Write')], ARCHIVE, makeBus),
  row('DescribeArchive', [bus('Sight')], ARCHIVE, makeArchive),
  ...['UpdateArchive', 'DeleteArchive'].map((name) => row(name, [bus('Write')], ARCHIVE, makeArchive)),
  row('StartReplay', [bus('Write')], REPLAY, makeArchive),
  row('DescribeReplay', [bus('Sight')], REPLAY, makeReplay),
  {
    ...row('CancelReplay', [bus('Write')], REPLAY, makeReplay),
    // The replay has ended, which only a client with the right is told.
    run: () =>
      call('CancelReplay', REPLAY).catch((error: unknown) =>
        String(error).includes('IllegalStatus') ? {} : Promise.reject(error as Error),
      ),
  },
  row('CreateConnection', [connection('Write')], CONNECTION),
  row('DescribeConnection', [connection('Sight')], CONNECTION, makeConnection),
  ...['UpdateConnection', 'DeauthorizeConnection', 'DeleteConnection'].map((name) =>
    row(name, [connection('Write')], CONNECTION, makeConnection),
  ),
  row('CreateApiDestination', [destination('Write'), connection('Write')], DESTINATION, makeConnection),
  row('UpdateApiDestination', [destination('Write'), connection('Write')], { Name: 'd' }, makeDestination),
  row('DescribeApiDestination', [destination('Sight')], DESTINATION, makeDestination),
  row('DeleteApiDestination', [destination('Write')], DESTINATION, makeDestination),
  row('TestEventPattern', [], {
    ...RULE,
    Event: JSON.stringify({ id: '', account: '', source: '', time: '', region: '', 'detail-type': '' }),
  }),
];

const LISTS = ['EventBuses', 'Archives', 'Replays', 'Connections', 'ApiDestinations'];

describe('the access rules of EventBridge', () => {
  testCases(server, ROWS, (operation) =>
    expect.stringContaining(
      `user/alice is not authorized to perform: events:${operation} on resource: arn:aws:`,
    ),
  );
  testComplete(
    [...ROWS, ...LISTS.map((name) => row(`List${name}`, [], {}))],
    [...EVENTBRIDGE_OPERATIONS.values()].map(({ name }) => name),
  );

  it('leave out of lists what the client has no right to', async () => {
    server().allowAll();
    await removeAll().then(makeReplay).then(makeDestination);
    const counts = () =>
      Promise.all(LISTS.map(async (name) => ((await call(`List${name}`, {}))[name] as unknown[]).length));
    expect(await counts()).toEqual([2, 1, 1, 1, 1]);
    server().allow([]);
    expect(await counts()).toEqual([0, 0, 0, 0, 0]);
  });
});
