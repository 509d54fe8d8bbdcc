import { describe, expect, it, onTestFinished } from 'vitest';
import { Hook } from '../aws/sns-rig.ts';
import { subscriptionName, topicName } from '../gcp/clients.ts';
import { useObservedServer } from './observed-server.ts';

const o = useObservedServer();

async function publish(
  topic: string,
  attributes: Record<string, string> = {},
  orderingKey = '',
): Promise<string | undefined> {
  const messages = [{ data: Buffer.from('hello'), attributes, orderingKey }];
  const [{ messageIds }] = await o.sdk.gcp.publisher.publish({ topic: topicName(topic), messages });
  return messageIds?.[0];
}

async function pull(topic: string): Promise<{ subscription: string; ackIds: string[]; ids: string[] }> {
  const subscription = subscriptionName(`${topic}-inbox`);
  const [{ receivedMessages }] = await o.sdk.gcp.subscriber.pull({
    subscription,
    maxMessages: 10,
    returnImmediately: true,
  });
  const received = receivedMessages ?? [];
  return {
    subscription,
    ackIds: received.map(({ ackId }) => ackId ?? ''),
    ids: received.map(({ message }) => message?.messageId ?? ''),
  };
}

describe('message events of Pub/Sub', () => {
  it('follow a message with an ordering key through a pull, an ack and a seek', async () => {
    await o.sdk.pubSubTopic('orders', {
      enableMessageOrdering: true,
      retainAckedMessages: true,
      ackDeadlineSeconds: 600,
    });
    const id = await publish('orders', { region: 'eu' }, 'key');
    const { subscription, ackIds } = await pull('orders');
    await o.sdk.gcp.subscriber.acknowledge({ subscription, ackIds });
    await o.sdk.gcp.subscriber.seek({ subscription, time: { seconds: 1 } });
    await o.sdk.gcp.subscriber.seek({ subscription, time: { seconds: 4_000_000_000 } });
    await o.journeys.reaches(id, [
      'published gcp.orders',
      'enqueued gcp.sub.orders-inbox < gcp.orders',
      'delivered gcp.sub.orders-inbox',
      'acked gcp.sub.orders-inbox',
      'enqueued gcp.sub.orders-inbox < gcp.orders: a seek restored it',
      'purged gcp.sub.orders-inbox: a seek marked it as acknowledged',
    ]);
    expect(o.journeys.of(id).slice(0, 2)).toMatchObject([
      { resourceKind: 'log' },
      { resourceKind: undefined },
    ]);
    for (const { body, attributes } of o.journeys.of(id).slice(0, 3))
      expect([body, attributes]).toEqual(['hello', { region: 'eu' }]);
  });

  it('report the purge of a message that a seek has left in its subscription', async () => {
    await o.sdk.pubSubTopic('kept', { retainAckedMessages: true });
    const id = await publish('kept');
    await o.sdk.gcp.subscriber.seek({ subscription: subscriptionName('kept-inbox'), time: { seconds: 1 } });
    await o.post('/resources/pubsub-subscription/kept-inbox/purge', {});
    await o.journeys.reaches(id, [
      'published gcp.kept',
      'enqueued gcp.sub.kept-inbox < gcp.kept',
      'purged gcp.sub.kept-inbox: the queue was purged',
    ]);
  });

  it.each([
    ['attributes.region = "eu"', 'attributes.region = "eu" did not match: the message has region = "us"'],
    [
      'attributes:region AND (attributes:region AND attributes:tier)',
      'attributes:tier did not match: the message has no attribute tier',
    ],
    [
      'NOT hasPrefix(attributes.region, "u") OR attributes:a',
      'NOT hasPrefix(attributes.region, "u") OR attributes:a did not match: the message has region = "us" and no attribute a',
    ],
  ])('name the failing condition of %s', async (filter, reason) => {
    const topic = `filter${filter.length}`;
    await o.sdk.pubSubTopic(topic, { filter });
    expect(o.journeys.lines(await publish(topic, { region: 'us' }))).toEqual([
      `published gcp.${topic}`,
      `filtered gcp.sub.${topic}-inbox < gcp.${topic}: filter ${reason}`,
    ]);
  });

  it('report a topic without subscriptions', async () => {
    await o.sdk.gcp.publisher.createTopic({ name: topicName('lonely') });
    expect(o.journeys.lines(await publish('lonely'))).toEqual([
      'published gcp.lonely',
      'dropped gcp.lonely: the topic has no subscriptions',
    ]);
  });

  it('link a dead letter, which has a new id, to its message', async () => {
    await o.sdk.pubSubTopic('dead');
    await o.sdk.pubSubTopic('work', {
      ackDeadlineSeconds: 600,
      deadLetterPolicy: { deadLetterTopic: topicName('dead'), maxDeliveryAttempts: 5 },
    });
    const id = await publish('work');
    for (let attempt = 1; attempt <= 5; attempt++) {
      const { subscription, ackIds } = await pull('work');
      await o.sdk.gcp.subscriber.modifyAckDeadline({ subscription, ackIds, ackDeadlineSeconds: 0 });
    }
    await o.journeys.reaches(id, [
      'published gcp.work',
      'enqueued gcp.sub.work-inbox < gcp.work',
      ...Array.from({ length: 5 }, () => [
        'delivered gcp.sub.work-inbox',
        'nacked gcp.sub.work-inbox',
      ]).flat(),
      'dead-lettered gcp.sub.work-inbox > gcp.dead: it reached maxDeliveryAttempts after 5 deliveries',
      'published gcp.dead < gcp.sub.work-inbox',
      'enqueued gcp.sub.dead-inbox < gcp.dead',
    ]);
    const [letterId] = (await pull('dead')).ids;
    expect(letterId).not.toBe(id);
    expect(o.journeys.of(letterId)).toMatchObject([
      { parentId: id },
      { event: 'enqueued' },
      { event: 'delivered' },
    ]);
  });

  it('report each push with its status', async () => {
    const hook = await Hook.start();
    onTestFinished(() => hook.stop());
    hook.answer = (_, nth) => (nth === 1 ? 503 : 204);
    await o.sdk.pubSubTopic('pushed', {
      ackDeadlineSeconds: 600,
      pushConfig: { pushEndpoint: `${hook.url}/push?token=secret` },
    });
    const id = await publish('pushed');
    await o.journeys.reaches(id, [
      'published gcp.pushed',
      'enqueued gcp.sub.pushed-inbox < gcp.pushed',
      'delivered gcp.sub.pushed-inbox: endpoint answered 503, attempt 1',
      'nacked gcp.sub.pushed-inbox: endpoint answered 503, attempt 1',
      'delivered gcp.sub.pushed-inbox: endpoint answered 204, attempt 2',
      'acked gcp.sub.pushed-inbox',
    ]);
    expect(
      new Set(
        o.journeys
          .of(id)
          .slice(2)
          .map(({ consumer }) => consumer),
      ),
    ).toEqual(new Set([`${hook.url}/push`]));
  });

  it('show what transforms drop and what they deliver', async () => {
    const dropping = (key: string) => [
      {
        javascriptUdf: {
          functionName: 'f',
          code: `function f(m) { return m.attributes.${key} ? null : { ...m, data: m.data + '!' }; }`,
        },
      },
    ];
    const { publisher, subscriber } = o.sdk.gcp;
    const topic = topicName('shaped');
    await publisher.createTopic({ name: topic, messageTransforms: dropping('early') });
    await subscriber.createSubscription({
      name: subscriptionName('shaped-inbox'),
      topic,
      messageTransforms: dropping('late'),
    });
    const [early, late, kept] = [
      await publish('shaped', { early: '1' }),
      await publish('shaped', { late: '1' }),
      await publish('shaped', { a: '1' }),
    ];
    await pull('shaped');
    expect(o.journeys.lines(early)).toEqual([
      'published gcp.shaped',
      "dropped gcp.shaped: the topic's transform dropped it",
    ]);
    expect(o.journeys.lines(late).slice(2)).toEqual([
      "dropped gcp.sub.shaped-inbox: the subscription's transform dropped it",
    ]);
    expect(o.journeys.of(kept).slice(2)).toMatchObject([{ event: 'delivered', body: 'hello!!' }]);
  });
});
