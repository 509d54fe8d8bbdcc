// A trace names no group, route, subscription, rule or transaction that its reader may not see on the other pages.
import { Kafka, logLevel } from 'kafkajs';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Json } from '../../../src/ops/api/responses/json.ts';
import { useServer } from '../../support/broker/server.ts';
import { wireOf } from '../kafka/kafka-server.ts';
import { arnOf, AUTHENTICATION, SOON, User } from './teams.ts';

const server = useServer({
  config: {
    authentication: AUTHENTICATION,
    trace: { enable: true, content: true },
  },
});
const root = new User(server);

/** All that the search, the journeys and the list of a channel's events say. */
async function traceOf(user: User, channel: string, text: string): Promise<string> {
  const found = await user.api<Json<'Trace'>>(`GET trace?text=${text}`);
  const journeys = (found.messages ?? []).map(({ messageId }) =>
    user.api(`GET trace?messageId=${encodeURIComponent(messageId)}`),
  );
  const lists = [`channel=${channel}`, 'problems=true'].map((query) => user.api(`GET trace?${query}`));
  return JSON.stringify([found, ...(await Promise.all([...journeys, ...lists]))]);
}

async function expectHidden(channel: string, text: string, names: readonly string[]): Promise<void> {
  for (const name of names) await expect.poll(() => traceOf(root, channel, text), SOON).toContain(name);
  const seen = await traceOf(await root.add(`reader-${text}`, { read: [channel] }), channel, text);
  expect(seen).toContain(text);
  expect(seen).not.toContain('secret');
}

describe('the trace of a user who may read only one channel', { timeout: 60_000 }, () => {
  it('names no Kafka group or transaction', async () => {
    const kafka = new Kafka({
      brokers: [`127.0.0.1:${server().address('kafka').port}`],
      sasl: { mechanism: 'plain', username: 'root', password: 'root-secret' },
      logLevel: logLevel.NOTHING,
      connectionTimeout: 60_000,
    });
    const producer = kafka.producer({ transactionalId: 'secret-payments', maxInFlightRequests: 1 });
    onTestFinished(() => producer.disconnect());
    await producer.connect();
    await root.api('POST resources/kafka-topic', { name: 'pay', partitions: 1 });
    const wire = await wireOf(server());
    await wire.call('SaslHandshake', 1, { mechanism: 'PLAIN' });
    await wire.call('SaslAuthenticate', 2, { authBytes: Buffer.from('\0root\0root-secret') });
    const topics = [{ name: 'pay', partitions: [{ partitionIndex: 0, committedOffset: 0 }] }];
    await wire.call('OffsetCommit', 9, { groupId: 'secret-billing', topics });
    await root.api('POST resources/kafka-topic/pay/publish', { body: 'K1' });
    await (await producer.transaction()).send({ topic: 'pay', messages: [{ value: 'K1' }] });
    await expectHidden('kafka.pay', 'K1', ['secret-billing has no members', 'secret-payments']);

    const member = await root.add('member', { read: ['kafka.pay', 'kafka.~group.secret-billing'] });
    expect(await traceOf(member, 'kafka.pay', 'K1')).toContain('secret-billing has no members');
  });

  it.each(['sqs-queue', 'kafka-topic'])('names no route from a resource of the kind %s', async (kind) => {
    const from = `${kind.split('-')[0]}.routed`;
    await root.api(`POST resources/${kind}`, { name: 'routed' });
    await root.sqs.createQueue({ QueueName: `secret-${kind}` });
    await root.api('POST resources/route', { name: `secret-route-${kind}`, from, to: `sqs.secret-${kind}` });
    await root.api(`POST resources/${kind}/routed/publish`, { body: `R-${kind}` });
    await expectHidden(from, `R-${kind}`, [`by route secret-route-${kind}`]);
    const receiver = await root.add(`receiver-${kind}`, { read: [`sqs.secret-${kind}`] });
    expect(await traceOf(receiver, `sqs.secret-${kind}`, `R-${kind}`)).not.toContain('secret-route');
  });

  it("names no other user's SNS subscription", async () => {
    const { TopicArn } = await root.sns.createTopic({ Name: 'news' });
    for (const [name, FilterPolicy] of [
      ['secret-filtered', '{"secret-key":["a"]}'],
      ['secret-gone', '{}'],
    ] as const) {
      await root.sqs.createQueue({ QueueName: name });
      await root.sns.subscribe({
        TopicArn,
        Protocol: 'sqs',
        Endpoint: arnOf('sqs', name),
        Attributes: { FilterPolicy },
      });
    }
    await root.api('DELETE resources/sqs-queue/secret-gone');
    await root.sns.publish({ TopicArn, Message: 'N1' });
    await expectHidden('sns.news', 'N1', ['secret-filtered', 'secret-gone']);
  });

  it("names no other user's EventBridge rule", async () => {
    await root.events.createEventBus({ Name: 'bus' });
    for (const source of ['shop', 'other']) {
      const Rule = `secret-${source}`;
      await root.events.putRule({
        Name: Rule,
        EventBusName: 'bus',
        EventPattern: JSON.stringify({ source: [source] }),
      });
      await root.events.putTargets({
        Rule,
        EventBusName: 'bus',
        Targets: [{ Id: '1', Arn: arnOf('sqs', 'secret-missing') }],
      });
    }
    await root.events.putEvents({
      Entries: [{ EventBusName: 'bus', Source: 'shop', DetailType: 'E1', Detail: '{}' }],
    });
    await expectHidden('eventbridge.bus', 'E1', ['rule secret-other', 'rule secret-shop']);
  });

  it('names no AMQP exchange on the way to a queue', async () => {
    await root.api('POST resources/amqp-queue', { name: 'open' });
    await root.api('POST resources/amqp-exchange', { name: 'open', type: 'fanout' });
    await root.api('POST resources/amqp-exchange', { name: 'secret', type: 'direct' });
    await root.api('POST resources/amqp-binding', {
      source: 'open',
      destination: 'secret',
      destinationType: 'exchange',
    });
    await root.api('POST resources/amqp-binding', {
      source: 'secret',
      destination: 'open',
      routingKey: 'other',
    });
    await root.api('POST resources/amqp-exchange/%252F%2Fopen/publish', { body: 'A1' });
    await expectHidden('amqp.default.open', 'A1', ["in exchange 'secret'"]);
  });
});
