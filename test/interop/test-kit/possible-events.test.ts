import { expect, it } from 'vitest';
import { MESSAGE_EVENT_KINDS } from '../../../src/core/ports/observer.js';
import { topicName } from '../gcp/clients.js';
import { startKit } from './rig.js';

const NOW = { timeoutMs: 0 };
const allBut = (...left: string[]) => MESSAGE_EVENT_KINDS.filter((kind) => !left.includes(kind)).join(' ');

const deadLetterPolicy = { deadLetterTopic: topicName('dead') };
const connectors = {
  aws: { queues: ['q'], topics: [{ name: 't', subscriptions: ['q'] }] },
  amqp: {
    queues: ['q', { name: 'stream', arguments: { 'x-queue-type': 'stream' } }],
    exchanges: [{ name: 'exchange', type: 'topic' }],
  },
  pubSub: {
    topics: ['topic', 'dead'],
    subscriptions: [{ name: 'sub', topic: 'topic', filter: 'attributes:wanted', deadLetterPolicy }],
  },
};

it('expectNoMessage accepts only the events that each kind of channel can have', async () => {
  const mq = await startKit({ connectors });
  await mq.post('../queues/queue/messages', '{"messages":[{"body":"x"}]}');
  for (const [Channel, Store] of [
    ['live', false],
    ['log', true],
  ])
    await fetch(`http://127.0.0.1:${mq.ports['native-rest']}/send/event`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ Channel, Store, ClientID: 'c', Body: btoa('x') }),
    });
  const expected = {
    'sqs.q': allBut(),
    'sns.t': 'published filtered dropped moved fault refused',
    'sns.*': 'published filtered dropped moved fault refused',
    'gcp.topic': 'published filtered dropped moved fault refused',
    'gcp.dead': 'published filtered dropped dead-lettered moved fault refused',
    'gcp.sub.sub': allBut('published'),
    'gcp.*': allBut(),
    'amqp.default.q': allBut('filtered'),
    'amqp.default.exchange': 'published dropped fault refused',
    'amqp.default.stream': 'published enqueued dropped delivered dead-lettered moved fault refused',
    queue: allBut('filtered'),
    log: 'published enqueued delivered moved fault refused',
    live: 'published dropped delivered fault refused',
    later: allBut(),
  };
  const accepted: Record<string, string> = {};
  for (const channel of Object.keys(expected)) {
    const events: string[] = [];
    for (const event of MESSAGE_EVENT_KINDS)
      await mq.expectNoMessage({ channel, event, text: 'absent', ...NOW }).then(
        () => events.push(event),
        (error: unknown) => expect((error as Error).message).toContain('could only pass'),
      );
    accepted[channel] = events.join(' ');
  }
  expect(accepted).toEqual(expected);
});

it('a wait for an impossible event says where to look', async () => {
  const mq = await startKit({ connectors });
  await expect(mq.waitForMessage({ channel: 'gcp.sub.sub', event: 'published', ...NOW })).rejects.toThrow(
    /never.*feeds it: gcp\.topic/,
  );
});

it('a message that a subscription filters out is filtered at its topic too', async () => {
  const mq = await startKit({ connectors, trace: { eventsMax: 100 } });
  await mq.gcp().publisher.publish({ topic: topicName('topic'), messages: [{ data: Buffer.from('x') }] });
  const query = { channel: 'gcp.topic', event: 'filtered', ...NOW };
  expect(await mq.waitForMessage(query)).toMatchObject({ channel: 'gcp.sub.sub', body: 'x' });
  await mq.post('../queues/noise/messages', JSON.stringify({ messages: Array(60).fill({ body: 'x' }) }));
  await expect(mq.expectNoMessage(query)).rejects.toThrow(/Cannot know.*forgotten/);
});
