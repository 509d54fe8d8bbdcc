import { describe, expect, it } from 'vitest';
import { arnOf } from '../../eventbridge/rig.ts';
import { at, schedule } from '../../scheduler/rig.ts';
import { HOUR, RoleArn, useBroker, type Rig } from './rig.ts';

const strict = await useBroker(true);
const lenient = await useBroker(false);

const QUEUE = arnOf('sqs', 'billing');
const DEAD = arnOf('sqs', 'dead');
const TopicArn = arnOf('sns', 'news');
const from = (arn: unknown, operator = 'ArnEquals') => ({
  Condition: { [operator]: { 'aws:SourceArn': arn } },
});
const allow = (fields: object = {}) => ({
  Effect: 'Allow',
  Principal: { Service: 'sns.amazonaws.com' },
  Action: 'sqs:SendMessage',
  Resource: QUEUE,
  ...fields,
});
const denying = (fields: object) => [allow(), allow({ Effect: 'Deny', Principal: '*', ...fields })];
const policyOf = (Statement: readonly object[]) =>
  Statement.length === 0 ? {} : { Policy: JSON.stringify({ Statement }) };

/** The messages in the queue, and its sender's dead letters. */
async function outcome(rig: Rig) {
  await rig.advance(HOUR);
  return [(await rig.counts('billing'))[0], (await rig.counts('dead'))[0]];
}

async function publish({ sqs, sns }: Rig, statements: readonly object[]) {
  const { QueueUrl } = await sqs.createQueue({ QueueName: 'billing', Attributes: policyOf(statements) });
  await sns.createTopic({ Name: 'news' });
  const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: DEAD });
  await sns.subscribe({ TopicArn, Protocol: 'sqs', Endpoint: QUEUE, Attributes: { RedrivePolicy } });
  await sns.publish({ TopicArn, Message: 'x' });
  return QueueUrl;
}

describe('a topic', () => {
  it.for(
    Object.entries({
      'the topic': [allow(from(TopicArn))],
      wildcards: [
        allow({
          Principal: { AWS: '*' },
          Action: ['SQS:*'],
          Resource: '*',
          ...from('arn:aws:sns:*:*:n*', 'ArnLike'),
        }),
      ],
      'a list of topics': [allow(from([`${TopicArn}2`, TopicArn], 'ForAnyValue:ArnEquals'))],
      "production's account": [allow(from('arn:aws:sns:eu-west-1:123456789012:news'))],
      'a condition that only AWS can decide': [
        allow({ Condition: { StringEquals: { 'aws:SourceOrgID': 'o-1' } } }),
      ],
      'a denial of plain HTTP': denying({ Condition: { Bool: { 'aws:SecureTransport': 'false' } } }),
      'a denial of other topics': denying(from(TopicArn, 'ArnNotEquals')),
      'a denial of another account': denying(from('arn:aws:sns:*:123456789012:*', 'ArnLike')),
    }),
  )('reaches a queue whose policy has %s', async ([, statements]) => {
    await publish(strict, statements);
    expect(await outcome(strict)).toEqual([1, 0]);
  });

  it.for(
    Object.entries({
      'another topic': [allow(from(`${TopicArn}2`))],
      'another service': [allow({ Principal: { Service: 'events.amazonaws.com' } })],
      'only an account': [allow({ Principal: { AWS: 'arn:aws:iam::000000000000:root' } })],
      'another action': [allow({ Action: 'sqs:ReceiveMessage' })],
      'another queue': [allow({ Resource: DEAD })],
      'a denial': denying({ Action: undefined, NotAction: 'sqs:ReceiveMessage' }),
    }),
  )('does not reach a queue whose policy has %s', async ([, statements]) => {
    await publish(strict, statements);
    expect(await outcome(strict)).toEqual([0, 1]);
  });

  it('reaches a queue only once it has a policy', async () => {
    const QueueUrl = await publish(strict, []);
    await strict.sqs.setQueueAttributes({ QueueUrl, Attributes: policyOf([allow()]) });
    await strict.sns.publish({ TopicArn, Message: 'y' });
    expect(await outcome(strict)).toEqual([1, 1]);
  });

  it('reaches any queue without strict mode, with a warning', async () => {
    await publish(lenient, []);
    expect(await outcome(lenient)).toEqual([1, 0]);
    expect(lenient.warnings).toEqual([expect.stringContaining('(sqs-sender-policy)')]);
  });
});

describe('a rule', () => {
  async function put(allowedRule: string, target: object = {}) {
    const statement = allow({
      Principal: { Service: 'events.amazonaws.com' },
      ...from(arnOf('events', `rule/${allowedRule}`)),
    });
    await strict.sqs.createQueue({ QueueName: 'billing', Attributes: policyOf([statement]) });
    await strict.rule(
      'default',
      'r',
      { source: ['shop'] },
      { Arn: QUEUE, DeadLetterConfig: { Arn: DEAD }, ...target },
    );
    await strict.put('default');
  }

  it.for([
    ['r', {}],
    ['other', { RoleArn }],
  ] as const)("needs the queue's policy or a role (%#)", async ([rule, target]) => {
    await put(rule, target);
    expect(await outcome(strict)).toEqual([1, 0]);
  });

  it('otherwise leaves a dead letter that names the point', async () => {
    await put('other');
    const letter = await strict.mq.waitForMessage({ channel: 'sqs.dead', timeoutMs: 30_000 });
    for (const text of ['NO_PERMISSIONS', 'sqs-sender-policy'])
      expect(JSON.stringify(letter)).toContain(text);
    expect(await outcome(strict)).toEqual([0, 1]);
  });
});

it('needs no policy for a schedule, which has a role', async () => {
  await strict.sqs.createQueue({ QueueName: 'billing' });
  await strict.scheduler.createSchedule(schedule('s', at(HOUR / 2), { Arn: QUEUE, Input: '{}' }));
  expect(await outcome(strict)).toEqual([1, 0]);
});
