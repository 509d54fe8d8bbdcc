import { CreateTopicCommand, GetTopicAttributesCommand, PublishBatchCommand } from '@aws-sdk/client-sns';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { signed } from './fuzz-requests.ts';
import { bodies, CREDENTIALS, pass, Queues, refusal, startAwsServer, type AwsServer } from './aws-server.ts';
import { confirm, Hook, queueArn, Topics } from './sns-rig.ts';

/* What SNS and STS do at their edges, where no bug report and no recording leads. */

const clock = new ManualClock(Date.now());
let server: AwsServer;
let topics: Topics;
let queues: Queues;
const hooks: Hook[] = [];

beforeAll(async () => {
  server = await startAwsServer({ clock });
  topics = new Topics(server);
  queues = new Queues(server);
});
afterEach(async () => {
  await Promise.all(hooks.splice(0).map((hook) => hook.stop()));
});
afterAll(() => server.stop());

async function newHook(): Promise<Hook> {
  const hook = await Hook.start();
  hooks.push(hook);
  return hook;
}

const text = (StringValue: string) => ({ DataType: 'String', StringValue });
const attributes = (count: number) =>
  Object.fromEntries(Array.from({ length: count }, (_, i) => [`a${i}`, text('v')]));

describe('a publish', () => {
  it('stores its copies for queues, endpoints and dead-letter queues in one step', async () => {
    const topic = await topics.create();
    const url = await queues.create({}, 'step');
    const dead = await queues.create({}, 'step-dead');
    const hook = await newHook();
    await topics.subscribe(topic, queueArn('step'), { RawMessageDelivery: 'true' });
    const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: queueArn('step-dead') });
    await topics.subscribe(topic, queueArn('step-none'), { RedrivePolicy, RawMessageDelivery: 'true' });
    await topics.subscribe(topic, hook.url, { RawMessageDelivery: 'true' });
    await confirm(hook);
    const send = vi.spyOn(server.broker, 'send');
    await topics.publish(topic, 'x');
    expect(send.mock.calls.map(([messages]) => messages.length)).toEqual([3]);
    send.mockRestore();
    expect((await hook.post(2)).body).toBe('x');
    for (const queue of [url, dead]) expect(bodies(await queues.receive(queue))).toEqual(['x']);
  });

  it('with more than ten attributes is delivered in an envelope, and dead-lettered for raw delivery', async () => {
    const topic = await topics.create();
    const document = await queues.create({}, 'many');
    const raw = await queues.create({}, 'many-raw');
    const dead = await queues.create({}, 'many-dead');
    const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: queueArn('many-dead') });
    await topics.subscribe(topic, queueArn('many'));
    await topics.subscribe(topic, queueArn('many-raw'), { RedrivePolicy, RawMessageDelivery: 'true' });
    await topics.publish(topic, 'ten', { MessageAttributes: attributes(10) });
    await topics.publish(topic, 'eleven', { MessageAttributes: attributes(11) });
    expect(bodies(await queues.receive(raw))).toEqual(['ten']);
    const [, second] = await queues.receive(document);
    const { MessageAttributes } = JSON.parse(second?.Body ?? '') as { MessageAttributes: object };
    expect(Object.keys(MessageAttributes)).toHaveLength(11);
    expect(bodies(await queues.receive(dead))).toEqual(['eleven']);
  });

  it('counts its attributes towards its size, singly and in a batch', async () => {
    const topic = await topics.create();
    const MessageAttributes = { k: text('v'.repeat(100)) };
    const bytes = 262_144 - 'k'.length - 'String'.length - 100;
    await topics.publish(topic, 'x'.repeat(bytes), { MessageAttributes });
    const long = topics.publish(topic, 'x'.repeat(bytes + 1), { MessageAttributes });
    expect((await refusal(long)).message).toBe('Invalid parameter: Message too long');
    const batch = (last: string) =>
      server.sns.send(
        new PublishBatchCommand({
          TopicArn: topic,
          PublishBatchRequestEntries: [
            { Id: 'a', Message: 'x'.repeat(bytes - 1), MessageAttributes },
            { Id: 'b', Message: last },
          ],
        }),
      );
    expect((await batch('y')).Successful).toHaveLength(2);
    expect((await refusal(batch('yy'))).code).toBe('BatchRequestTooLongException');
  });
});

describe('a confirmation', () => {
  it('is retried by the delivery policy, and its subscription counts as pending', async () => {
    const hook = await newHook();
    hook.answer = (_, nth) => (nth < 3 ? 503 : 200);
    const topic = await topics.create();
    const DeliveryPolicy = JSON.stringify({
      healthyRetryPolicy: { numRetries: 3, minDelayTarget: 5, maxDelayTarget: 5 },
    });
    await topics.subscribe(topic, hook.url, { DeliveryPolicy });
    await hook.post(1);
    for (let i = 0; i < 2_000 && hook.posts.length < 3; i++) {
      await new Promise((resolve) => setTimeout(resolve, 2));
      await pass(clock, 100);
    }
    const asked = hook.posts.map(({ body }) => JSON.parse(body) as Record<string, string>);
    expect(asked).toHaveLength(3);
    expect(new Set(asked.map(({ MessageId }) => MessageId)).size).toBe(1);
    const counts = async () =>
      (await server.sns.send(new GetTopicAttributesCommand({ TopicArn: topic }))).Attributes;
    expect(await counts()).toMatchObject({ SubscriptionsPending: '1', SubscriptionsConfirmed: '0' });
    await confirm(hook, 3);
    expect(await counts()).toMatchObject({ SubscriptionsPending: '0', SubscriptionsConfirmed: '1' });
  });
});

it('CreateTopic rejects a repeated tag key', async () => {
  const Tags = ['1', '2'].map((Value) => ({ Key: 'k', Value }));
  const answer = await refusal(server.sns.send(new CreateTopicCommand({ Name: 'twice', Tags })));
  expect(answer).toMatchObject({ code: 'InvalidParameterException', status: 400 });
});

it('GetCallerIdentity checks a signature for STS, and returns its caller', async () => {
  const strict = await startAwsServer({ config: { credentials: [{ ...CREDENTIALS }] } });
  try {
    const body = Buffer.from('Action=GetCallerIdentity&Version=2011-06-15');
    const ask = async (service: string, secret: string): Promise<readonly [number, string]> => {
      const host = `127.0.0.1:${strict.port}`;
      const headers = {
        'content-type': 'application/x-www-form-urlencoded',
        ...signed(body, { host, service, secret, at: new Date() }),
      };
      const answer = await fetch(strict.url, { method: 'POST', headers, body: new Uint8Array(body) });
      return [answer.status, await answer.text()];
    };
    const { accessKeyId, secretAccessKey } = CREDENTIALS;
    expect(await ask('sts', secretAccessKey)).toEqual([
      200,
      expect.stringContaining(`<UserId>${accessKeyId}</UserId>`),
    ]);
    expect((await ask('sts', 'wrong'))[0]).toBe(403);
    expect((await ask('sqs', secretAccessKey))[0]).toBe(403);
  } finally {
    await strict.stop();
  }
});
