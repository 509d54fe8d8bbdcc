import { describe, expect, it } from 'vitest';
import { arnOf } from '../../eventbridge/rig.ts';
import { at, schedule } from '../../scheduler/rig.ts';
import { HOUR, MINUTE, RoleArn, useBroker, type Rig } from './rig.ts';

const OPTIONAL = [
  'sqs-dead-letter-retention',
  'sqs-dead-letter-at-receive',
  'sqs-deduplication-scope',
  'sns-unsubscribe-confirmation',
];
const [strict, lenient] = [await useBroker(true, {}, OPTIONAL), await useBroker(false)];

const SHOP = { source: ['shop'] };
const DEAD = { DeadLetterConfig: { Arn: arnOf('sqs', 'dead') } };
const REDRIVE = { RedrivePolicy: JSON.stringify({ deadLetterTargetArn: arnOf('sqs', 'dead') }) };
const WORK = arnOf('lambda', 'function:work');
const PATIENT = { timeout: 30_000 };

/** Runs a scenario in both modes, and checks that each names the point in its own warning. */
async function inBothModes<T>(point: string, scenario: (rig: Rig) => Promise<T>) {
  const results = { strict: await scenario(strict), lenient: await scenario(lenient) };
  expect(strict.warnings).toEqual([expect.stringContaining(`STRICT_POINTS=-${point}`)]);
  expect(lenient.warnings).toEqual([expect.stringContaining(`(${point})`)]);
  return results;
}

async function subscribe(
  { sns }: Rig,
  Protocol: string,
  Endpoint: string,
  Attributes: Record<string, string>,
) {
  const { TopicArn } = await sns.createTopic({ Name: 'news' });
  await sns.subscribe({ TopicArn, Protocol, Endpoint, Attributes });
  return TopicArn;
}

describe('a function that fails', () => {
  const retries = { RetryPolicy: { MaximumRetryAttempts: 3 }, ...DEAD };
  const SENDERS = {
    'a rule': async ({ rule, put }: Rig) => {
      await rule('default', 'r', SHOP, { Arn: WORK, ...retries });
      await put('default');
    },
    'a schedule': ({ scheduler }: Rig) =>
      scheduler.createSchedule(schedule('s', at(0), { Arn: WORK, Input: '{}', ...retries })),
    'a topic': async (rig: Rig) =>
      rig.sns.publish({ TopicArn: await subscribe(rig, 'lambda', WORK, REDRIVE), Message: 'x' }),
  };

  it.for(Object.entries(SENDERS))(
    'behind %s runs three times in strict mode, and is never dead-lettered',
    async ([, send]) => {
      const outcomeOf = async (rig: Rig) => {
        rig.receiver.status = 500;
        await send(rig);
        await expect.poll(() => rig.receiver.requests.length, PATIENT).toBeGreaterThan(0);
        await rig.advance(HOUR);
        return { runs: rig.receiver.requests.length, dead: (await rig.take('dead')).length };
      };
      expect(await outcomeOf(strict)).toEqual({ runs: 3, dead: 0 });
      expect(await outcomeOf(lenient)).toEqual({ runs: 4, dead: 1 });
      // The warning comes once for a function, in whichever of these tests is the first.
      expect(await (await fetch(`${lenient.api}/api/v1/strict`)).text()).toContain('function-error');
    },
  );

  it('runs again after one minute and after three, however often it was unavailable before', async () => {
    const { rule, put, receiver, advance, mq } = strict;
    receiver.status = 429;
    await rule('default', 'r', SHOP, { Arn: arnOf('lambda', 'function:busy'), ...DEAD });
    const id = await put('default');
    await expect.poll(() => receiver.requests.length, PATIENT).toBeGreaterThan(0);
    await advance(10 * MINUTE);
    receiver.status = 500;
    await advance(HOUR);
    const { events } = await mq.trace(id);
    const runs = events.filter(
      ({ reason }) => /answered 500.*of 3$/.test(reason ?? '') && !reason?.includes('discards'),
    );
    const minutes = runs.map((run) =>
      Math.round((new Date(run.at).getTime() - new Date(runs[0]!.at).getTime()) / MINUTE),
    );
    expect(minutes).toEqual([0, 1, 3]);
    expect(events.at(-1)).toMatchObject({
      event: 'dropped',
      reason: expect.stringContaining('failed 3 times') as string,
    });
  });

  it("still goes by the target's retry policy while it cannot be invoked", async () => {
    const { rule, put, receiver, advance, take } = strict;
    receiver.status = 429;
    await rule('default', 'r', SHOP, { Arn: arnOf('lambda', 'function:busy'), ...retries });
    await put('default');
    await expect.poll(() => receiver.requests.length, PATIENT).toBeGreaterThan(0);
    await advance(HOUR);
    expect([receiver.requests.length, (await take('dead')).length]).toEqual([4, 1]);
  });
});

describe('strict mode', () => {
  it('dead-letters an event at its second hop between buses', async () => {
    const results = await inBothModes(
      'events-second-bus-hop',
      async ({ events, rule, put, take, advance }) => {
        for (const Name of ['b', 'c']) await events.createEventBus({ Name });
        await rule('default', 'r', SHOP, { Arn: arnOf('events', 'event-bus/b'), RoleArn });
        await rule('b', 'r', SHOP, { Arn: arnOf('events', 'event-bus/c'), RoleArn, ...DEAD });
        await rule('c', 'r', SHOP, { Arn: arnOf('sqs', 'jobs') });
        await put('default');
        await put('b');
        await advance(MINUTE);
        const codes = (await take('dead')).map(
          ({ MessageAttributes = {} }) => MessageAttributes['ERROR_CODE']?.StringValue,
        );
        return [(await take('jobs')).length, codes];
      },
    );
    expect(results).toEqual({ strict: [1, ['THIRD_ACCOUNT_HOP_DETECTED']], lenient: [2, []] });
  });

  it("fails an entry with one of AWS's sources, and takes the others", async () => {
    const results = await inBothModes('events-reserved-source', async ({ events }) => {
      const Entries = ['aws.s3', 'shop'].map((Source) => ({ Source, DetailType: 't', Detail: '{}' }));
      return (await events.putEvents({ Entries })).Entries?.map(({ ErrorCode }) => ErrorCode ?? 'ok');
    });
    expect(results).toEqual({ strict: ['NotAuthorizedForSourceException', 'ok'], lenient: ['ok', 'ok'] });
  });

  it('keeps a raw message with forbidden characters from its queue', async () => {
    const results = await inBothModes('sns-raw-characters', async (rig) => {
      const TopicArn = await subscribe(rig, 'sqs', arnOf('sqs', 'jobs'), {
        RawMessageDelivery: 'true',
        ...REDRIVE,
      });
      for (const Message of ['a\u0001', 'é']) await rig.sns.publish({ TopicArn, Message });
      return [(await rig.take('jobs')).length, (await rig.take('dead')).length];
    });
    expect(results).toEqual({ strict: [1, 1], lenient: [2, 0] });
  });

  it('sends a raw HTTP delivery without attributes', async () => {
    const results = await inBothModes('sns-raw-http-attributes', async (rig) => {
      const { sns, receiver } = rig;
      const TopicArn = await subscribe(rig, 'http', receiver.url, { RawMessageDelivery: 'true' });
      await expect.poll(() => receiver.requests.length, PATIENT).toBe(1);
      await sns.confirmSubscription({
        TopicArn,
        Token: (JSON.parse(receiver.requests[0]!.body) as { Token: string }).Token,
      });
      await sns.publish({
        TopicArn,
        Message: 'x',
        MessageAttributes: { a: { DataType: 'String', StringValue: 'b' } },
      });
      await expect.poll(() => receiver.requests.length, PATIENT).toBe(2);
      return receiver.requests[1]?.headers['x-amz-sns-attr-a'] ?? 'none';
    });
    expect(results).toEqual({ strict: 'none', lenient: 'b' });
  });
});

describe.each(['', '.fifo'])('a dead letter of the queue source%s', (suffix) => {
  const [source, parked] = [`source${suffix}`, `parked${suffix}`];

  /** Its only allowed delivery has timed out, 50 minutes after its send. */
  async function fail({ sqs, advance }: Rig): Promise<void> {
    const type = suffix === '' ? {} : { FifoQueue: 'true', ContentBasedDeduplication: 'true' };
    const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: arnOf('sqs', parked), maxReceiveCount: 1 });
    await sqs.createQueue({ QueueName: parked, Attributes: { ...type, MessageRetentionPeriod: '3600' } });
    await sqs.createQueue({ QueueName: source, Attributes: { ...type, RedrivePolicy } });
    await sqs.sendMessage({ QueueUrl: source, MessageBody: 'x', MessageGroupId: 'g' });
    await sqs.receiveMessage({ QueueUrl: source, VisibilityTimeout: 3000 });
    await advance(51 * MINUTE);
  }

  it('waits for the next receive in strict mode', async () => {
    for (const rig of [strict, lenient]) await fail(rig);
    await expect.poll(() => lenient.bodies(parked), PATIENT).toEqual(['x']);
    expect([await strict.counts(source), await strict.bodies(parked)]).toEqual([[1, 0], []]);
    expect(await strict.bodies(source)).toEqual([]);
    await expect.poll(() => strict.bodies(parked), PATIENT).toEqual(['x']);
  });

  it('is moved like any ready message before that receive', async () => {
    await fail(strict);
    const moved = await fetch(`${strict.api}/api/v1/queues/sqs.${source}/move`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ to: `sqs.${parked}` }),
    });
    expect(await moved.json()).toMatchObject({ moved: 1 });
  });

  it('keeps its age in strict mode, unless the queue is FIFO', async () => {
    for (const rig of [strict, lenient]) {
      await fail(rig);
      await rig.bodies(source);
      await expect.poll(() => rig.counts(parked), PATIENT).toEqual([1, 0]);
      await rig.advance(20 * MINUTE);
    }
    expect(await strict.bodies(parked)).toEqual(suffix === '' ? [] : ['x']);
    expect(await lenient.bodies(parked)).toEqual(['x']);
    expect(lenient.warnings).toEqual(
      suffix === '' ? [expect.stringContaining('(sqs-dead-letter-retention)')] : [],
    );
  });
});

it('a new DeduplicationScope applies after a minute in strict mode', async () => {
  const results = await inBothModes('sqs-deduplication-scope', async ({ sqs, advance, bodies }) => {
    const { QueueUrl } = await sqs.createQueue({ QueueName: 'q.fifo', Attributes: { FifoQueue: 'true' } });
    const send = (group: string) =>
      sqs.sendMessage({
        QueueUrl,
        MessageBody: group,
        MessageGroupId: group,
        MessageDeduplicationId: 'same',
      });
    await send('a');
    await sqs.setQueueAttributes({ QueueUrl, Attributes: { DeduplicationScope: 'messageGroup' } });
    await send('b');
    await advance(MINUTE);
    await send('c');
    return bodies('q.fifo');
  });
  expect(results).toEqual({ strict: ['a', 'c'], lenient: ['a', 'b', 'c'] });
});

it('a signed Unsubscribe sends no confirmation in strict mode', async () => {
  await inBothModes('sns-unsubscribe-confirmation', async (rig) => {
    const { sns, receiver } = rig;
    const types = () => receiver.requests.map(({ headers }) => headers['x-amz-sns-message-type']).toSorted();
    const TopicArn = await subscribe(rig, 'http', receiver.url, {});
    await expect.poll(types, PATIENT).toHaveLength(1);
    const { Token } = JSON.parse(receiver.requests[0]!.body) as { Token: string };
    const { SubscriptionArn } = await sns.confirmSubscription({ TopicArn, Token });
    await sns.unsubscribe({ SubscriptionArn });
    await subscribe(rig, 'http', receiver.url, {});
    const farewell = rig === strict ? [] : ['UnsubscribeConfirmation'];
    await expect
      .poll(types, PATIENT)
      .toEqual(['SubscriptionConfirmation', 'SubscriptionConfirmation', ...farewell]);
  });
});

it('an OAuth connection is authorized without a request, also in strict mode', async () => {
  const { events, receiver } = strict;
  const OAuthParameters = {
    AuthorizationEndpoint: `${receiver.url}/token`,
    HttpMethod: 'POST',
    ClientParameters: { ClientID: 'id', ClientSecret: 'secret' },
  } as const;
  const { ConnectionState } = await events.createConnection({
    Name: 'c',
    AuthorizationType: 'OAUTH_CLIENT_CREDENTIALS',
    AuthParameters: { OAuthParameters },
  });
  expect([ConnectionState, receiver.requests]).toEqual(['AUTHORIZED', []]);
});
