import { expect } from 'vitest';
import type { Json } from '../../../../../src/ops/api/responses/json.ts';
import { kafka } from '../../../../support/uniform-clients/kafka.ts';
import { bodies, LEASE_MS, take } from '../scene.ts';
import { saying, open, type Cause, type Row } from './incident.ts';

const notCommitting: Cause = async (scene) => {
  const { sender, receiver } = await open(scene, kafka, {});
  await sender.send(scene.name, bodies(4));
  const consumer = await receiver.consume(scene.name, { group: scene.name });
  const records = await take(consumer, 4);
  await consumer.ack(records.slice(0, 1));
  return {
    expected: {
      waiting: 3,
      advice: saying(/^(?!.*reset)/),
      address: '127.0.0.1',
      message: saying(/at 127\.0\.0\.1 has not got past offset 1 in partition 0/),
    },
    repair: () => consumer.ack(records),
  };
};

/** Its locks end, but no other member is there to take the records. */
const silentShareMember: Cause = async (scene) => {
  const { sender } = await open(scene, kafka, {});
  await sender.send(scene.name, bodies(3));
  const member = await scene.shareMember('silent-app', { 'share.record.lock.duration.ms': `${LEASE_MS}` });
  expect(await member.fetch()).toBe('0-2#1');
  return {
    expected: { consumer: 'silent-app', waiting: 3, message: saying(/has not got past offset 0/) },
    repair: () => member.fetch().then(() => member.ack(0, 2, 'accept')),
  };
};

/** The other member finishes all that the window allows, and then gets nothing. */
const holdingShareMember: Cause = async (scene) => {
  const { sender } = await open(scene, kafka, {});
  const settings = { 'share.record.lock.duration.ms': '3600000', 'share.partition.max.record.locks': '100' };
  const holder = await scene.shareMember('holding-app', settings);
  const other = await scene.shareMember('healthy-app', settings);
  await sender.send(scene.name, bodies(1));
  expect(await holder.fetch()).toBe('0-0#1');
  await sender.send(scene.name, bodies(99));
  expect([await other.fetch(), await other.ack(1, 99, 'accept')]).toEqual(['1-99#1', 'NONE']);
  await sender.send(scene.name, bodies(5));
  expect(await other.fetch()).toBe('');
  return {
    expected: {
      consumer: 'holding-app',
      waiting: 6,
      message: saying(/offset 0 .* holds that record/),
    },
    async repair() {
      const path = 'connections?search=holding-app';
      const { connections } = await scene.api.call<Json<'ConnectionList'>>('GET', path);
      for (const { id } of connections) await scene.api.call('DELETE', `connections/${id}`);
      await expect.poll(() => other.fetch(), { timeout: 60_000 }).toMatch(/^0-0#/);
      expect(await other.ack(0, 0, 'accept')).toBe('NONE');
      await other.fetch();
      await other.ack(100, 104, 'accept');
    },
  };
};

const NO_PARTITIONS = 'Its consumers keep no offsets in partitions.';

export const PARTITION_BLOCKED: Row = {
  native: NO_PARTITIONS,
  aws: NO_PARTITIONS,
  gcp: NO_PARTITIONS,
  amqp: NO_PARTITIONS,
  kafka: {
    'a member does not commit': notCommitting,
    "a share group's only member hangs": silentShareMember,
    "a share group's member holds the window's first record": holdingShareMember,
  },
  'service-bus': NO_PARTITIONS,
  mqtt: NO_PARTITIONS,
};
