import { Scheduler } from '@aws-sdk/client-scheduler';
import { describe, expect, it, onTestFinished } from 'vitest';
import { busTarget, DEAD, HOUR, JOBS, MINUTE, PATIENT, SHOP, useBusBroker } from './bus-broker.ts';
import { arnOf, clientsAt } from './rig.ts';

const {
  events,
  rule,
  put,
  take,
  bodies,
  destination,
  ports,
  env,
  mq,
  receiver,
  idle,
  parsed,
  story,
  api,
  deadLetters,
} = await useBusBroker();

describe('buses and rules', () => {
  it('are created, listed in pages, tagged and deleted', async () => {
    const { EventBusArn } = await events.createEventBus({
      Name: 'a.b',
      Description: 'd',
      Tags: [{ Key: 'k', Value: 'v' }],
    });
    await expect(events.createEventBus({ Name: 'a.b' })).rejects.toMatchObject({
      name: 'ResourceAlreadyExistsException',
    });
    const first = await events.listEventBuses({ Limit: 2 });
    const rest = await events.listEventBuses({ NextToken: first.NextToken });
    expect([...first.EventBuses!, ...rest.EventBuses!].map(({ Name }) => Name)).toEqual([
      'default',
      'a',
      'a.b',
      'b',
      'declared',
    ]);
    await rule(EventBusArn!, 'r', SHOP, JOBS);
    const { Arn: ResourceARN } = await events.describeRule({ EventBusName: 'a.b', Name: 'r' });
    expect(ResourceARN).toBe(arnOf('events', 'rule/a.b/r'));
    await events.tagResource({ ResourceARN, Tags: [{ Key: '__proto__', Value: 'x' }] });
    expect((await events.listTagsForResource({ ResourceARN })).Tags).toEqual([
      { Key: '__proto__', Value: 'x' },
    ]);
    expect(
      (await events.listRuleNamesByTarget({ EventBusName: 'a.b', TargetArn: JOBS.Arn })).RuleNames,
    ).toEqual(['r']);
    await expect(events.deleteRule({ EventBusName: 'a.b', Name: 'r' })).rejects.toThrow(
      'since it has targets',
    );
    await events.deleteEventBus({ Name: 'a.b' });
    await events.createEventBus({ Name: 'a.b' });
    expect((await events.listRules({ EventBusName: 'a.b' })).Rules).toEqual([]);
  });

  it('keep a policy', async () => {
    await events.putPermission({ Action: 'events:PutEvents', Principal: '111122223333', StatementId: 's' });
    expect(JSON.parse((await events.describeEventBus({})).Policy!).Statement).toMatchObject([{ Sid: 's' }]);
    await events.removePermission({ StatementId: 's' });
    expect((await events.describeEventBus({})).Policy).toBeUndefined();
  });

  it('lose none of many simultaneous changes', async () => {
    await Promise.all(Array.from({ length: 12 }, (_, i) => rule('default', `r${i}`, SHOP)));
    await Promise.all(
      Array.from({ length: 5 }, (_, i) =>
        events.putTargets({ Rule: 'r0', Targets: [{ Id: `t${i}`, ...JOBS }] }),
      ),
    );
    expect((await events.listRules({})).Rules).toHaveLength(12);
    expect((await events.listTargetsByRule({ Rule: 'r0' })).Targets).toHaveLength(5);
    await expect(events.putTargets({ Rule: 'r0', Targets: [{ Id: 'six', ...JOBS }] })).rejects.toMatchObject({
      name: 'LimitExceededException',
    });
  });

  it.each([
    [{ Arn: 'jobs' }, 'not in correct format'],
    [{ ...JOBS, Input: '{}', InputPath: '$' }, 'Only one of'],
    [{ ...JOBS, Input: 'text' }, 'JSON syntax error'],
    [{ ...JOBS, InputPath: 'detail' }, 'InputPath for target t0 is invalid'],
    [{ ...JOBS, InputTransformer: { InputTemplate: '"<constructor>"' } }, 'invalid placeholder constructor'],
    [{ ...JOBS, RetryPolicy: { MaximumRetryAttempts: 186 } }, 'less than or equal to 185'],
    [{ ...JOBS, DeadLetterConfig: { Arn: arnOf('sns', 'news') } }, 'ARN of an SQS queue'],
    [{ Arn: arnOf('sqs', 'line.fifo') }, 'SqsParameters must be specified'],
  ])('refuse the target %j', async (target, text) => {
    await expect(rule('a', 'r', SHOP, target)).rejects.toMatchObject({
      name: 'ValidationException',
      message: expect.stringContaining(text),
    });
  });

  it('leave a native queue of the same name alone', async () => {
    await api('POST', 'queues/eventbridge.old/messages', { messages: [{ body: 'kept' }] });
    await expect(events.createEventBus({ Name: 'old' })).rejects.toThrow(
      "a native queue is named 'eventbridge.old'",
    );
    await events.deleteEventBus({ Name: 'old' });
    expect(await api('GET', 'queues/eventbridge.old/messages')).toMatchObject({
      messages: [{ body: 'kept' }],
    });
  });

  it('are kept apart by namespace, and reach another one by ARN', async () => {
    const other = clientsAt(ports['aws']!, { region: 'eu-west-1', accessKeyId: '111122223333' });
    onTestFinished(other.close);
    await rule('default', 'mine', SHOP, JOBS);
    await other.put('default', { n: 1 });
    expect((await other.events.listRules({})).Rules).toEqual([]);
    await other.rule('default', 'forward', SHOP, busTarget('default'));
    const id = await other.put('default', { n: 2 });
    await idle();
    const arrived = await parsed('jobs');
    expect(arrived).toMatchObject([{ account: '111122223333', region: 'eu-west-1', detail: { n: 2 } }]);
    // As on AWS, the event has a new id in the other region. Its trace leads there.
    expect(arrived[0].id).not.toBe(id);
    expect((await story(id)).filter((line) => line.startsWith('enqueued sqs.jobs'))).toHaveLength(1);
  });
});

describe('PutEvents', () => {
  it('gives a queue the event before it answers, with every digit of its numbers', async () => {
    await rule('a', 'r', SHOP, JOBS);
    const id = await put('a', '{ "n": 12345678901234567890 }', {
      Time: new Date(1e12),
      Resources: ['x'],
      TraceHeader: 'Root=1',
    });
    expect(await take('jobs')).toMatchObject([
      {
        Attributes: { AWSTraceHeader: 'Root=1' },
        Body:
          `{"version":"0","id":"${id}","detail-type":"order","source":"shop","account":"000000000000",` +
          '"time":"2001-09-09T01:46:40Z","region":"us-east-1","resources":["x"],"detail":{"n":12345678901234567890}}',
      },
    ]);
  });

  it('gives targets that share a queue their own bodies, each with its checksum', async () => {
    await rule('a', 'r', SHOP, JOBS, JOBS, { ...JOBS, Input: '{"n":"é"}' }, JOBS);
    const id = await put('a');
    // The SDK checks the MD5 of each body.
    expect(await parsed('jobs')).toMatchObject([{ id }, { id }, { n: 'é' }, { id }]);
  });

  it('follows a rule that changes', async () => {
    await rule('a', 'r', SHOP, JOBS);
    await put('a', { n: 1 });
    await events.disableRule({ EventBusName: 'a', Name: 'r' });
    expect(await story(await put('a', { n: 2 }))).toContain('filtered eventbridge.a rule r: it is disabled');
    await rule('a', 'r', { detail: { n: [4] } });
    await put('a', { n: 3 });
    await put('a', { n: 4 });
    expect((await parsed('jobs')).map(({ detail }) => detail.n)).toEqual([1, 4]);
  });

  it('fails an invalid entry alone, and a request that is too large as a whole', async () => {
    const good = { Source: 's', DetailType: 't', Detail: '{}' };
    const deep = `{"a":${'['.repeat(300)}${']'.repeat(300)}}`;
    const { Entries } = await events.putEvents({
      Entries: [{ ...good, Source: undefined }, { ...good, Detail: '[]' }, { ...good, Detail: deep }, good],
    });
    expect(Entries!.map(({ ErrorCode }) => ErrorCode)).toEqual([
      'InvalidArgument',
      'MalformedDetail',
      'MalformedDetail',
      undefined,
    ]);
    await expect(events.putEvents({ Entries: Array(11).fill(good) })).rejects.toThrow(
      'less than or equal to 10',
    );
    await expect(put('a', { text: 'x'.repeat(1024 * 1024) })).rejects.toThrow('over the limit');
    await mq.waitForMessage({ channel: 'eventbridge.a', event: 'refused', ...PATIENT });
  });

  it.each([
    [{ Input: '{"fixed": true}' }, '{"fixed": true}'],
    [{ InputPath: '$.detail.o' }, '{"k":["v"]}'],
    [
      { template: '{"o": <o>, "s": "is <s>", "none": <none>}' },
      '{"o": {"k":["v"]}, "s": "is a \\"b\\"", "none": ""}',
    ],
    [{ template: '"<o> by <aws.events.rule-name><none>"' }, '"{k:[v]} by r"'],
  ])('shapes the input with %j', async (given, body) => {
    const InputPathsMap = { o: '$.detail.o', s: '$.detail.s', none: '$.detail.none' };
    await rule('a', 'r', SHOP, {
      ...JOBS,
      ...('template' in given
        ? { InputTransformer: { InputPathsMap, InputTemplate: given.template } }
        : given),
    });
    await put('a', { o: { k: ['v'] }, s: 'a "b"' });
    expect(await bodies('jobs')).toEqual([body]);
  });

  it('is subject to faults', async () => {
    await rule('a', 'r', SHOP, JOBS);
    await mq.addFault({ channel: 'eventbridge.a', kind: 'error', count: 1 });
    await expect(put('a')).rejects.toMatchObject({ $metadata: { httpStatusCode: 503 } });
    await mq.addFault({ channel: 'eventbridge.a', kind: 'lose-response', count: 1 });
    await expect(put('a')).rejects.toMatchObject({ code: 'ECONNRESET' });
    expect(await bodies('jobs')).toHaveLength(1);
    await mq.addFault({ channel: 'eventbridge.a', kind: 'delay', delayMs: HOUR, count: 1 });
    await put('a');
    expect(await bodies('jobs')).toEqual([]);
    await mq.advance({ advanceMs: HOUR });
    expect(await bodies('jobs')).toHaveLength(1);
  });
});

describe('targets', () => {
  it('can be a topic, a FIFO queue, a function and another bus', async () => {
    const fifo = { Arn: arnOf('sqs', 'line.fifo'), SqsParameters: { MessageGroupId: '$.detail.customer' } };
    await rule(
      'a',
      'r',
      SHOP,
      { Arn: arnOf('sns', 'news') },
      fifo,
      { Arn: arnOf('lambda', 'function:Work') },
      busTarget('b'),
    );
    await rule('b', 'r', SHOP, JOBS);
    const id = await put('a', { customer: 'c7' });
    await idle();
    expect(await parsed('jobs')).toMatchObject([{ id }, { id }]);
    expect(await take('line.fifo')).toMatchObject([{ Attributes: { MessageGroupId: 'c7' } }]);
    expect(receiver.requests.map(({ url, body }) => [url, JSON.parse(body).id])).toEqual([['/work', id]]);
    expect((await story(id)).filter((line) => line.startsWith('enqueued sqs.jobs'))).toHaveLength(2);
  });

  it('that are missing, or whose input cannot be built, get a dead letter at once', async () => {
    const broken = { InputTransformer: { InputPathsMap: { d: '$.detail' }, InputTemplate: '{"d": "<d>"}' } };
    const missing = [
      arnOf('sqs', 'no'),
      arnOf('sns', 'no'),
      arnOf('lambda', 'function:No'),
      busTarget('no').Arn,
    ];
    await rule('a', 'r', SHOP, ...missing.map((Arn) => ({ Arn, ...DEAD })), { ...JOBS, ...broken, ...DEAD });
    await put('a', { k: 1 });
    await idle();
    const letters = await deadLetters();
    expect(letters.map((one) => one['ERROR_CODE']).sort()).toEqual([
      'INVALID_JSON',
      ...missing.map(() => 'NO_RESOURCE'),
    ]);
    expect(letters[0]).toMatchObject({ RULE_ARN: arnOf('events', 'rule/a/r') });
  });

  it('in a loop of buses get the event once', async () => {
    await rule('a', 'r', SHOP, JOBS, busTarget('b'));
    await rule('b', 'r', SHOP, { ...busTarget('a'), ...DEAD });
    await put('a');
    await idle();
    expect(await bodies('jobs')).toHaveLength(1);
    expect(await deadLetters()).toMatchObject([{ ERROR_CODE: 'LOOP_DETECTED' }]);
  });

  it('in a chain get the event through five buses at most', async () => {
    for (let i = 0; i < 6; i++) await events.createEventBus({ Name: `c${i}` });
    for (let i = 0; i < 6; i++) await rule(`c${i}`, 'r', SHOP, JOBS, busTarget(`c${i + 1}`));
    await put('c0');
    await idle();
    expect(await bodies('jobs')).toHaveLength(5);
  });

  it.each([
    [{ MaximumRetryAttempts: 2 }, 'MaximumRetryAttempts', 3],
    [{ MaximumEventAgeInSeconds: 100 }, 'MaximumEventAgeInSeconds', 7],
  ])('are retried by the policy %j', async (RetryPolicy, condition, attempts) => {
    receiver.status = 503;
    await rule('a', 'r', SHOP, { Arn: await destination('d', receiver.url), RetryPolicy, ...DEAD });
    await put('a');
    await mq.advance({ advanceMs: HOUR });
    expect(receiver.requests).toHaveLength(attempts);
    expect(await deadLetters()).toMatchObject([
      { EXHAUSTED_RETRY_CONDITION: condition, RETRY_ATTEMPTS: String(attempts - 1) },
    ]);
  });

  it('get the event when they recover, after the time that they asked for', async () => {
    Object.assign(receiver, { status: 429, headers: { 'retry-after': '1800' } });
    await rule('a', 'r', SHOP, { Arn: await destination('d', receiver.url) });
    await put('a');
    await mq.advance({ advanceMs: 20 * MINUTE });
    expect(receiver.requests).toHaveLength(1);
    receiver.status = 204;
    await mq.advance({ advanceMs: 24 * HOUR });
    expect(receiver.requests).toHaveLength(2);
  });
});

describe('schedules', () => {
  it('of a rule fire at every occurrence of a jump', async () => {
    await events.putRule({ Name: 'tick', ScheduleExpression: 'rate(1 hour)' });
    await events.putTargets({ Rule: 'tick', Targets: [{ Id: 't', ...JOBS }] });
    await mq.advance({ advanceMs: 3.5 * HOUR });
    const event = {
      source: 'aws.events',
      'detail-type': 'Scheduled Event',
      resources: [arnOf('events', 'rule/tick')],
    };
    expect(await parsed('jobs')).toMatchObject([event, event, event]);
    const elsewhere = { EventBusName: 'a', Name: 'tick', ScheduleExpression: 'rate(1 hour)' };
    await expect(events.putRule(elsewhere)).rejects.toThrow('only on the default event bus');
  });

  it('of Scheduler put their input on a bus', async () => {
    const scheduler = new Scheduler({
      endpoint: env['AWS_ENDPOINT_URL']!,
      region: 'us-east-1',
      credentials: { accessKeyId: 'test', secretAccessKey: 'test' },
    });
    onTestFinished(() => scheduler.destroy());
    await rule('a', 'r', SHOP, JOBS);
    const Target = {
      ...busTarget('a'),
      RoleArn: 'arn:aws:iam::000000000000:role/r',
      Input: '{"n":1}',
      EventBridgeParameters: { Source: 'shop', DetailType: 'due' },
    };
    await scheduler.createSchedule({
      Name: 's',
      ScheduleExpression: 'rate(1 day)',
      FlexibleTimeWindow: { Mode: 'OFF' },
      Target,
    });
    await mq.advance({ advanceMs: HOUR });
    expect(await parsed('jobs')).toMatchObject([
      { 'detail-type': 'due', detail: { n: 1 }, resources: [arnOf('scheduler', 'schedule/default/s')] },
    ]);
  });
});
