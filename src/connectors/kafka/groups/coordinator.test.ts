import { describe, expect, it } from 'vitest';
import { GroupWorld, outcomeOf } from '../../../../test/support/kafka/group-world.ts';
import type { CommitEvent } from './coordinator.ts';

function withTopic(config: ConstructorParameters<typeof GroupWorld>[0] = {}): GroupWorld {
  const world = new GroupWorld(config);
  world.setTopic('t', 1);
  return world;
}

describe('committed offsets', () => {
  it('share one write, in which the last commit wins, and are reported once durable', async () => {
    const world = withTopic();
    const events: CommitEvent[] = [];
    world.coordinator.onCommit = (event) => events.push(event);
    await world.commit(1);
    await Promise.all([world.commit(9), world.commit(4), world.commit(7, { groupId: 'h' })]);
    world.failsWrites = true;
    expect([await world.commit(5), world.writes.length, world.offsets()]).toEqual(['unavailable', 2, [4]]);
    expect(events.map(({ groupId, previous, offset }) => [groupId, previous, offset])).toEqual([
      ['g', undefined, 1],
      ['g', 1, 4],
      ['h', undefined, 7],
    ]);
  });

  it('go with their topic, even while they are being written', async () => {
    const world = withTopic();
    await world.commit(1);
    const late = world.commit(2, { groupId: 'h' });
    world.setTopic('t', 0);
    world.setTopic('t', 1);
    expect(world.offsets()).toEqual([]);
    await late;
    await world.pass(0);
    expect(world.storedKinds()).toEqual([]);
  });

  it("are written atomically with a transaction's entry, and are unstable until then", async () => {
    const world = withTopic();
    const offsets = [world.offset('t', 3)];
    const request = {
      groupId: 'g',
      memberId: null,
      memberEpoch: -1,
      partitions: [{ topic: 't', partition: 0 }],
    };
    await world.commit(1);
    world.coordinator.pendingOffsets = () => offsets;
    await world.jump(30 * 24 * 3_600_000);
    expect(await world.groups.fetchOffsets({ ...request, requireStable: true })).toMatchObject([
      { offset: -1, isUnstable: true },
    ]);
    expect(await world.groups.fetchOffsets({ ...request, requireStable: false })).toMatchObject([
      { offset: 1 },
    ]);
    await world.coordinator.commit(
      [{ groupId: 'g', clientId: 'c', offsets }],
      [{ do: 'put', kind: 'k', key: 'x', value: 1 }],
    );
    expect([world.writes.at(-1)?.map(({ do: what }) => what), world.offsets()]).toEqual([
      ['put', 'put'],
      [3],
    ]);
  });

  it('make a group that counts towards the limit until it is deleted', async () => {
    const world = withTopic({ maxGroups: 1 });
    await world.groups.setOffsets({ groupId: 'g', offsets: [{ topic: 't', partition: 0, offset: 2 }] });
    await world.restart();
    expect(await world.commit(1, { groupId: 'h' })).toBe('POLICY_VIOLATION');
    world.failsWrites = true;
    expect([await outcomeOf(world.groups.delete({ groupId: 'g' })), world.offsets()]).toEqual([
      'unavailable',
      [2],
    ]);
    world.failsWrites = false;
    await world.groups.delete({ groupId: 'g' });
    expect([world.storedKinds(), await world.commit(1, { groupId: 'h' })]).toEqual([[], 'ok']);
  });

  it('are refused for a group id or a commit above the limit', async () => {
    const world = withTopic();
    expect(await world.commit(1, { groupId: 'x'.repeat(1_001) })).toBe('INVALID_GROUP_ID');
    const offsets = Array.from({ length: 40_000 }, () => ({ topic: 't', partition: 0, offset: 1 }));
    expect(await outcomeOf(world.groups.setOffsets({ groupId: 'g', offsets }))).toBe(
      'INVALID_COMMIT_OFFSET_SIZE',
    );
  });
});
