import { readFileSync } from 'node:fs';
import { Kafka, logLevel } from 'kafkajs';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { connected } from '../kafka/kafka-server.ts';
import { startKit, topicArn } from './rig.ts';

const strict = { enable: true };

it('warns in every kit about a point that takes effect without an error', async () => {
  const aws = { queues: ['jobs'], topics: [{ name: 'news', subscriptions: [{ queue: 'jobs' }] }] };
  const mq = await startKit({ strict, connectors: { aws } });
  await mq.sns.publish({ TopicArn: topicArn('news'), Message: 'x' });
  const { json } = await mq.post('expect-no-message', '{"channel":"sqs.jobs","timeoutMs":0}');
  expect(json.warnings).toEqual([expect.stringContaining('sqs-sender-policy')]);
  expect(mq.warnings).toEqual(json.warnings);
  expect((await mq.post('reset')).json).toEqual({});
});

it("delivers through the manual's subscription in strict mode", async () => {
  const page = readFileSync(new URL('../../../docs/configuration.md', import.meta.url), 'utf8');
  const { connectors } = parse(/### SQS and SNS\s+```yaml([^`]+)/.exec(page)![1]!);
  const [topic] = connectors.aws.topics;
  // An endpoint would be asked to confirm.
  topic.subscriptions = topic.subscriptions.filter((one: object) => 'queue' in one);
  const mq = await startKit({ strict, connectors });
  const MessageAttributes = { kind: { DataType: 'String', StringValue: 'order' } };
  await mq.sns.publish({ TopicArn: topicArn('news'), Message: 'x', MessageAttributes });
  expect(mq.warnings).toEqual([]);
  expect(await mq.receive('orders')).toEqual(['x']);
});

it('does not warn about a point that a correct client has handled', async () => {
  const mq = await startKit({ strict });
  const kafka = new Kafka({ brokers: [mq.env['KAFKA_BROKERS']!], logLevel: logLevel.NOTHING });
  const producer = await connected(kafka.producer());
  const send = () => producer.send({ topic: 'orders', messages: [{ value: 'x' }] });
  await send().catch(send);
  await producer.disconnect();
  expect((await mq.post('reset')).json).toEqual({});
  expect(mq.warnings).toEqual([]);
});
