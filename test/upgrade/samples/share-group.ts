import { expect } from 'vitest';
import { KafkaWireClient } from '../../support/protocol-helpers/kafka-wire.ts';
import { setGroup, ShareMember } from '../../support/kafka/share-member.ts';
import type { Carried, PortOf } from '../../support/stored-samples/contents.ts';
import { ask } from '../http.ts';

const TOPIC = 'shared-jobs';
const DEAD_LETTERS = 'dlq.shared-jobs';
const VALUES = ['released', 'accepted', 'rejected', 'waiting'];

async function withMember(portOf: PortOf, use: (member: ShareMember) => Promise<void>): Promise<void> {
  const wire = await KafkaWireClient.connect(portOf('kafka'));
  try {
    const member = await new ShareMember(wire, 'ann').join(TOPIC);
    await use(member);
    await member.leave();
  } finally {
    await wire.close();
  }
}

/** A share group with its settings, a dead letter, and finished records behind an unfinished one (store format 15). */
export class ShareGroupSample implements Carried {
  readonly name = 'a share group';

  async fill(portOf: PortOf): Promise<void> {
    const wire = await KafkaWireClient.connect(portOf('kafka'));
    const configs = [{ name: 'errors.deadletterqueue.group.enable', value: 'true' }];
    const size = { numPartitions: 1, replicationFactor: 1 };
    await wire.call('CreateTopics', 7, {
      topics: [
        { name: TOPIC, ...size },
        { name: DEAD_LETTERS, ...size, configs },
      ],
    });
    const result = await setGroup(wire, 'workers', {
      'share.auto.offset.reset': 'earliest',
      'share.delivery.count.limit': '2',
      'errors.deadletterqueue.topic.name': DEAD_LETTERS,
      'errors.deadletterqueue.copy.record.enable': 'true',
    });
    expect(result).toBe('NONE');
    await wire.close();
    for (const body of VALUES)
      await ask(portOf, ['api', `POST /api/v1/resources/kafka-topic/${TOPIC}/publish`, { body }]);
    await withMember(portOf, async (member) => {
      expect(await member.fetch({ maxRecords: 3 })).toBe('0-2#1');
      expect(await member.ack(0, 2, 'release', 'accept', 'reject')).toBe('NONE');
    });
  }

  takeSome(portOf: PortOf): Promise<void> {
    return withMember(portOf, async (member) => {
      expect(await member.fetch({ maxRecords: 1, shareAcquireMode: 1 })).toBe('0-0#2');
      expect(await member.ack(0, 0, 'release')).toBe('NONE');
    });
  }

  async takeRest(portOf: PortOf): Promise<void> {
    await withMember(portOf, async (member) => {
      expect(await member.fetch()).toBe('3-3#1');
      expect(member.values).toEqual(['waiting']);
    });
    const dead = await ask(portOf, ['api', `GET /api/v1/logs/kafka.${DEAD_LETTERS}/events`]);
    const { events } = dead as { events: { body: string }[] };
    expect(events.map(({ body }) => body)).toEqual(['rejected', 'released']);
  }
}
