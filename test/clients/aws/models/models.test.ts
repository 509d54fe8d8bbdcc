import { describe, expect, it } from 'vitest';
import { isExempt } from '../../../../src/connectors/aws/models/exemptions.ts';
import { MODELS } from '../../../../src/connectors/aws/models/request-check.ts';
import { checkText, LINEAR_PATTERNS } from '../../../../src/connectors/aws/models/violations.ts';
import { EVENTBRIDGE_OPERATIONS } from '../../../../src/connectors/aws/events/requests.ts';
import { SCHEDULER_OPERATIONS } from '../../../../src/connectors/aws/scheduler/operations/index.ts';
import { SNS_OPERATIONS } from '../../../../src/connectors/aws/sns/operations/index.ts';
import { SQS_OPERATIONS } from '../../../../src/connectors/aws/sqs/operations/index.ts';
import { startStrictServer } from '../../../support/broker/strict.ts';
import { Cases } from './cases.ts';
import { SERVICES, type Answer } from './services.ts';

const POINT = 'aws-request-model';
/** A client cannot send these, because the value is a part of the URL's path. */
const IN_URL = /^\w+\.(Name|ResourceArn) (required|min)$/;
/** A form or a URL cannot tell a missing list from an empty one. */
const SAME_AS_EMPTY = [
  'sns TagResource.Tags required',
  'sns UntagResource.TagKeys required',
  'scheduler UntagResource.TagKeys required',
];
const TIMEOUT_MS = 300_000;

async function start(service: string, points: string, isStrict = false) {
  const { running } = await startStrictServer(isStrict, {
    connectors: ['aws'],
    config: { strict: { points } },
  });
  const { connect, prepare } = SERVICES[service]!;
  const send = connect(`http://127.0.0.1:${running.address('aws').port}`);
  return { send, cases: new Cases(await prepare(send)) };
}

const isByPoint = ({ error }: Answer): boolean => error?.message.includes(POINT) === true;
const isRefused = ({ error, output }: Answer): boolean =>
  error !== undefined || (output['Failed'] as unknown[] | undefined)?.length === 1;

it('has the model of every operation. If not, run `npm run generate -- aws`', () => {
  const served = {
    sqs: [...SQS_OPERATIONS.values()],
    sns: [...SNS_OPERATIONS.values()],
    events: [...EVENTBRIDGE_OPERATIONS.values()],
    scheduler: Object.values(SCHEDULER_OPERATIONS),
  };
  for (const [service, operations] of Object.entries(served))
    expect(Object.keys(MODELS[service]!)).toEqual(operations.map(({ name }) => name).sort());
});

describe.each(Object.keys(MODELS))('the model of %s', (service) => {
  it(
    'is enforced just outside each constraint, and not just inside',
    async () => {
      const { send, cases } = await start(service, '', true);
      const all = Object.entries(MODELS[service]!).flatMap(([operation, shape]) =>
        [...cases.of(shape, operation)].map((one) => ({ ...one, operation })),
      );
      const wrong: string[] = [];
      const sent = new Set<string>();
      // The requests outside change nothing, so they go first, while all resources exist.
      all.sort((a, b) => Number(a.isInside) - Number(b.isInside));
      for (const { operation, path, kind, isInside, value } of all) {
        const name = `${path} ${kind}`;
        if ((service === 'scheduler' && IN_URL.test(name)) || SAME_AS_EMPTY.includes(`${service} ${name}`))
          continue;
        if (sent.size === sent.add(`${operation} ${isInside} ${JSON.stringify(value)}`).size) continue;
        const answer = await send(operation, value);
        const isRight = isInside
          ? !isByPoint(answer)
          : isRefused(answer) && isByPoint(answer) !== isExempt(service, path, kind, '');
        if (!isRight)
          wrong.push(`${name}, ${isInside ? 'inside' : 'outside'}: ${answer.error?.message ?? 'accepted'}`);
      }
      expect(wrong).toEqual([]);
      expect(sent.size).toBeGreaterThan(Object.keys(MODELS[service]!).length);
    },
    TIMEOUT_MS,
  );
});

describe(POINT, () => {
  const TARGET = { Id: 'a', Arn: 'arn:aws:sqs:us-east-1:000000000000:a' };
  const LONG_ROLE = { Rule: 'a', Targets: [TARGET, { ...TARGET, Id: 'b', RoleArn: 'r'.repeat(1601) }] };

  it('can be turned off in strict mode', async () => {
    const { send } = await start('events', `-${POINT}`, true);
    expect((await send('PutTargets', LONG_ROLE)).error).toBeUndefined();
  });

  it("answers in AWS's words, before anything is stored, and shows no secret", async () => {
    const { send } = await start('events', POINT);
    expect((await send('PutTargets', LONG_ROLE)).error).toEqual({
      name: 'ValidationException',
      message:
        `1 validation error detected: Value '${'r'.repeat(300)}' at 'targets.2.member.roleArn' failed to satisfy constraint: ` +
        `Member must have length less than or equal to 1600 (strict point ${POINT})`,
    });
    expect((await send('ListTargetsByRule', { Rule: 'a' })).output).toEqual({ Targets: [] });
    const AuthParameters = { BasicAuthParameters: { Username: 'a', Password: 'top:secret' } };
    const { error } = await send('UpdateConnection', { Name: 'a', AuthParameters });
    expect(error?.message).toContain("Value '****' at 'authParameters.basicAuthParameters.password'");
  });

  it("lists an API destination's methods in the order of AWS's error", async () => {
    const { send } = await start('events', POINT);
    const { error } = await send('UpdateApiDestination', { Name: 'a', HttpMethod: 'TRACE' });
    expect(error?.message).toContain('[HEAD, POST, PATCH, DELETE, PUT, GET, OPTIONS]');
  });

  it("accepts the broker's own ARNs, and the attribute names that SQS accepts beyond its model", async () => {
    const events = await start('events', '', true);
    const { Arn } = (await events.send('DescribeEventBus', {})).output;
    expect(Arn).toContain(':kubemq:');
    expect((await events.send('ListRules', { EventBusName: Arn })).error).toBeUndefined();
    const sqs = await start('sqs', '', true);
    const { QueueUrl } = (await sqs.send('GetQueueUrl', { QueueName: 'a' })).output;
    const receive = { QueueUrl, AttributeNames: ['SentTimestamp'] };
    expect((await sqs.send('ReceiveMessage', receive)).error).toBeUndefined();
  });

  it('leaves the constraints of a point that is turned off alone', async () => {
    const off = ['role-arn', 'reserved-source', 'dead-letter-queue'].map((name) => `-scheduler-${name}`);
    const { send, cases } = await start('scheduler', off.join(), true);
    const Target = {
      Arn: 'arn:aws:events:us-east-1:000000000000:event-bus/default',
      RoleArn: 'arn:aws:iam::1:user/a',
      EventBridgeParameters: { DetailType: 'a', Source: 'aws.a' },
      DeadLetterConfig: { Arn: 'arn:aws:sqs:us-east-1:000000000000:a.fifo' },
    };
    const valid = cases.valid(MODELS['scheduler']!['CreateSchedule']!, 'CreateSchedule') as object;
    expect((await send('CreateSchedule', { ...valid, Target })).error).toBeUndefined();
  });
});

it.each([...LINEAR_PATTERNS.keys()])('matches the same texts as %s, without backtracking', (pattern) => {
  const original = new RegExp(pattern);
  const matches = (text: string): boolean => checkText(text, { pattern }).length === 0;
  let texts = [''];
  for (let length = 0; length <= 5; length++) {
    expect(texts.filter((text) => matches(text) !== original.test(text))).toEqual([]);
    texts = texts.flatMap((text) => [' ', '\t', 'a', ':', '\n', 'é'].map((next) => text + next));
  }
  // The original would never finish.
  expect(matches(`${'a '.repeat(250)}\n`)).toBe(false);
});
