import { expect, it } from 'vitest';
import { MESSAGE_EVENT_KINDS } from '../../../src/core/ports/observer.ts';
import { topicName } from '../gcp/clients.ts';
import { startKit } from './rig.ts';

const NOW = { timeoutMs: 0 };
const ALL = MESSAGE_EVENT_KINDS.join(' ');

const deadLetterPolicy = { deadLetterTopic: topicName('dead') };
const connectors = {
  aws: { queues: ['q'], topics: [{ name: 't', subscriptions: ['q'] }] },
  pubSub: {
    topics: ['topic', 'dead'],
    subscriptions: [{ name: 'sub', topic: 'topic', filter: 'attributes:wanted', deadLetterPolicy }],
  },
};

it('expectNoMessage accepts the events of a dead-letter topic, of a pattern, and only a refusal at a missing channel', async () => {
  const mq = await startKit({ connectors });
  const expected = {
    'sns.*': 'published filtered dropped moved fault refused',
    'gcp.dead': 'published filtered dropped dead-lettered moved fault refused',
    'gcp.*': ALL,
    later: 'refused',
  };
  const accepted: Record<string, string> = {};
  for (const channel of Object.keys(expected)) {
    const events: string[] = [];
    for (const event of MESSAGE_EVENT_KINDS)
      await mq.expectNoMessage({ channel, event, text: 'absent', ...NOW }).then(
        () => events.push(event),
        (error: unknown) =>
          expect((error as Error).message).toContain(
            channel === 'later' ? 'Nothing is named' : 'could only pass',
          ),
      );
    accepted[channel] = events.join(' ');
  }
  expect(accepted).toEqual(expected);
});

it('takes an MQTT topic that has the name of a session which subscribes to it', async () => {
  const mq = await startKit({}, { strict: true });
  const session = { name: 'lamp', subscriptions: [{ filter: 'lamp/#', qos: 1 }] };
  expect((await mq.post('../resources/mqtt-session', JSON.stringify(session))).status).toBe(201);
  await mq.expectNoMessage({ channel: 'mqtt.lamp', ...NOW });
  await mq.addFault({ channel: 'mqtt.lamp', kind: 'error' });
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
