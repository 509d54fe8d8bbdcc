import { describe, expect, it } from 'vitest';
import { repeatAlone, scaled, seedOr } from '../../../../../test/support/harness/switches.ts';
import { GroupWorld, outcomeOf } from '../../../../../test/support/kafka/group-world.ts';
import { SeededIds } from '../../../../base/ids.ts';
import { allTopics } from '../../topics/topics.ts';
import { ASSIGNORS } from './assignors.ts';
import type { HeartbeatRequest, HeartbeatResult } from './member.ts';
import { isSubset, listOf, NO_PARTITIONS, setOf } from './partitions.ts';

/** It consumes what it is given at once, and gives up partitions only in `release`. */
class Client {
  epoch = 0;
  told = NO_PARTITIONS;
  owned = NO_PARTITIONS;
  fields: Partial<HeartbeatRequest>;
  readonly id: string;
  readonly #world: GroupWorld;

  constructor(world: GroupWorld, id: string, fields: Partial<HeartbeatRequest> = {}) {
    this.#world = world;
    this.id = id;
    this.fields = fields;
  }

  async heartbeat(fields: Partial<HeartbeatRequest> = {}, { losesResponse = false } = {}): Promise<string> {
    const usual = {
      groupId: 'g',
      instanceId: null,
      rackId: null,
      clientId: 'c',
      host: '/h',
      regex: null,
      assignor: null,
    };
    const state = {
      memberId: this.id,
      memberEpoch: this.epoch,
      owned: listOf(this.owned),
      topicNames: ['t'],
      rebalanceTimeoutMs: 20_000,
    };
    const beating = this.#world.groups.consumerHeartbeat({ ...usual, ...state, ...this.fields, ...fields });
    const outcome = await outcomeOf(beating);
    if (outcome === 'ok' && !losesResponse) {
      const { memberEpoch, assignment } = (await beating) as HeartbeatResult;
      this.epoch = memberEpoch;
      if (assignment !== null) this.told = setOf(assignment);
      if (isSubset(this.owned, this.told)) this.release();
    } else if (['FENCED_MEMBER_EPOCH', 'UNKNOWN_MEMBER_ID'].includes(outcome))
      Object.assign(this, { epoch: 0, told: NO_PARTITIONS, owned: NO_PARTITIONS });
    return outcome;
  }

  release(): void {
    this.owned = this.told;
  }

  commit(generation = this.epoch): Promise<string> {
    return this.#world.commit(1, { memberId: this.id, generation });
  }
}

async function settle(...clients: Client[]): Promise<number[]> {
  for (let round = 0; round < 5; round++)
    for (const client of clients) {
      await client.heartbeat();
      client.release();
    }
  return clients.map(({ owned }) => owned.size);
}

async function alone(fields: Partial<HeartbeatRequest> = {}) {
  const world = new GroupWorld();
  world.setTopic('t', 4);
  const [a, b] = [new Client(world, 'a', fields), new Client(world, 'b')];
  await a.heartbeat();
  return { world, a, b };
}

describe('a group of the consumer protocol', () => {
  it('moves a partition only after its owner has given it up, also across a restart', async () => {
    const { world, a, b } = await alone();
    await b.heartbeat();
    await a.heartbeat();
    await world.restart();
    await a.heartbeat();
    await b.heartbeat();
    expect([a.epoch, a.told.size, b.epoch, b.told.size, (await world.describe()).state]).toEqual([
      1,
      2,
      2,
      0,
      'Reconciling',
    ]);
    expect([await a.commit(), await settle(a, b)]).toEqual(['ok', [2, 2]]);
    expect(await world.describe()).toMatchObject({ state: 'Stable', generation: 2, protocol: 'uniform' });
    expect([await a.commit(1), await a.commit(3), await world.commit(1)]).toEqual([
      'STALE_MEMBER_EPOCH',
      'STALE_MEMBER_EPOCH',
      'UNKNOWN_MEMBER_ID',
    ]);
  });

  it('accepts a commit from an earlier epoch if the member has lost nothing since', async () => {
    const { world, a } = await alone();
    world.setTopic('t', 6);
    expect([await settle(a), a.epoch, await a.commit(1)]).toEqual([[6], 2, 'ok']);
  });

  it('tells a member nothing that it could not store', async () => {
    const { world, a } = await alone();
    world.setTopic('t', 6);
    world.failsWrites = true;
    expect([await a.heartbeat(), await a.heartbeat(), a.told.size]).toEqual([
      'unavailable',
      'unavailable',
      4,
    ]);
    world.failsWrites = false;
    await a.heartbeat();
    await world.restart();
    expect([await a.heartbeat(), a.epoch, a.told.size]).toEqual(['ok', 2, 6]);
  });

  it('writes nothing for heartbeats and commits that change nothing', async () => {
    const { world, a } = await alone();
    await a.commit();
    const { length } = world.writes;
    world.setTopic('unrelated', 1);
    await world.pass(1_000);
    await settle(a);
    await a.commit();
    expect(world.writes).toHaveLength(length);
  });

  it('removes a member that keeps its partitions too long, and one that falls silent', async () => {
    const { world, a, b } = await alone();
    await b.heartbeat();
    await a.heartbeat();
    await world.pass(19_999);
    expect(await a.heartbeat()).toBe('ok');
    await world.pass(1);
    expect([await a.heartbeat(), await settle(b)]).toEqual(['UNKNOWN_MEMBER_ID', [4]]);
    await world.jump(3_600_000);
    expect(await b.heartbeat()).toBe('ok');
    await world.pass(45_000);
    expect([(await world.describe()).state, world.storedKinds()]).toEqual(['Empty', ['kafka.group']]);
  });

  it('takes the heartbeat that waited while the broker was frozen', async () => {
    const { world, a } = await alone();
    world.real.freeze(60_000);
    expect(await a.heartbeat()).toBe('ok');
    await world.pass(1000);
    expect(await a.heartbeat()).toBe('ok');
  });

  it('forgives one lost response, and fences any other epoch', async () => {
    const { world, a } = await alone();
    world.setTopic('t', 5);
    await a.heartbeat({}, { losesResponse: true });
    expect([await a.heartbeat(), a.owned.size]).toEqual(['ok', 5]);
    expect([await a.heartbeat({ memberEpoch: 3 }), await settle(a)]).toEqual(['FENCED_MEMBER_EPOCH', [5]]);
  });

  it("keeps a static member's partitions while it restarts", async () => {
    const { world, a, b } = await alone({ instanceId: 'i' });
    await settle(a, b);
    const again = new Client(world, 'again', { instanceId: 'i' });
    expect(await again.heartbeat()).toBe('UNRELEASED_INSTANCE_ID');
    await a.heartbeat({ memberEpoch: -2 });
    expect([await settle(b, again), again.owned, again.epoch]).toEqual([[2, 2], a.owned, 2]);
    expect(await a.heartbeat({ memberEpoch: 2 })).toBe('FENCED_INSTANCE_ID');
  });

  it('takes all partitions away once in a forced rebalance', async () => {
    const { world, a } = await alone();
    expect(await world.groups.forceRebalance({ topic: 't' })).toEqual(['g']);
    await a.heartbeat();
    expect([a.told.size, await settle(a)]).toEqual([0, [4]]);
  });

  it('takes the partitions away for a pause, after which its offsets can be set', async () => {
    const { world, a, b } = await alone();
    const reset = () =>
      outcomeOf(
        world.groups.setOffsets({ groupId: 'g', offsets: [{ topic: 't', partition: 0, offset: 7 }] }),
      );
    await world.groups.setPausedAt({ groupId: 'g', at: 1, dryRun: false });
    await world.restart();
    expect(await reset()).toBe('NON_EMPTY_GROUP');
    expect([await settle(a, b), await reset(), world.offsets()]).toEqual([[0, 0], 'ok', [7]]);
    await world.groups.setPausedAt({ groupId: 'g', dryRun: false });
    expect(await settle(a, b)).toEqual([2, 2]);
  });

  it('changes its protocol only while it is empty, and keeps its offsets', async () => {
    const { world, a, b } = await alone();
    const protocols = [{ name: 'range', metadata: Buffer.alloc(0) }];
    const classic = {
      groupId: 'g',
      memberId: '',
      instanceId: null,
      clientId: 'c',
      host: '',
      version: 3,
      protocolType: 'consumer',
      protocols,
    };
    const join = () =>
      outcomeOf(world.groups.join({ ...classic, sessionTimeoutMs: 6_000, rebalanceTimeoutMs: 6_000 }));
    await a.commit();
    expect(await join()).toBe('INCONSISTENT_GROUP_PROTOCOL');
    await a.heartbeat({ memberEpoch: -1 });
    expect([await join(), await b.heartbeat()]).toEqual(['ok', 'GROUP_ID_NOT_FOUND']);
    await world.pass(6_000);
    expect([await settle(b), world.offsets()]).toEqual([[4], [1]]);
  });

  it('refuses a member with too many topics, and carries on', async () => {
    const { a, b } = await alone();
    const topicNames = Array.from({ length: 1_000 }, (_, i) => `t${i}`);
    expect([await b.heartbeat({ topicNames }), await settle(a), a.epoch]).toEqual([
      'GROUP_MAX_SIZE_REACHED',
      [4],
      1,
    ]);
  });

  it.each(Array.from({ length: Math.max(scaled(8), 1) }, (_, i) => seedOr(1) + i))(
    'never gives a partition two owners (seed %i)',
    async (seed) => {
      const random = new SeededIds(Math.imul(seed, 0x9e3779b1));
      const world = new GroupWorld();
      const names = ['t', 'u', 'v'];
      const clients = ['a', 'b', 'c', 'd'].map(
        (id) => new Client(world, id, { assignor: seed % 3 === 0 ? 'range' : null }),
      );
      for (let step = 0; step < 500; step++) {
        const client = clients[random.below(clients.length)]!;
        const roll = random.below(100);
        world.failsWrites = random.below(15) === 0;
        if (roll < 55) await client.heartbeat({}, { losesResponse: roll < 8 });
        else if (roll < 75) client.release();
        else if (roll < 82)
          client.fields = { ...client.fields, topicNames: names.filter(() => random.below(3) > 0) };
        else if (roll < 90) world.setTopic(names[random.below(3)]!, random.below(7));
        else if (roll < 93) await world.restart();
        else if (roll < 95) await world.groups.forceRebalance({});
        else if (roll < 97)
          await outcomeOf(
            world.groups.setPausedAt({ groupId: 'g', at: roll < 96 ? 1 : undefined, dryRun: false }),
          ).catch(() => undefined);
        else {
          Object.assign(client, { epoch: 0, told: NO_PARTITIONS, owned: NO_PARTITIONS });
          await client.heartbeat({ memberEpoch: -1 }, { losesResponse: true });
        }
        const owned = clients.flatMap((one) => [...one.owned]);
        expect(owned.length, `step ${step}. ${repeatAlone(seed)}`).toBe(new Set(owned).size);
      }
      world.failsWrites = false;
      await world.groups.setPausedAt({ groupId: 'g', dryRun: false });
      const wanted = allTopics(world.registry).filter(({ name }) =>
        clients.some(({ fields }) => (fields.topicNames ?? ['t']).includes(name)),
      );
      const counts = await settle(...clients);
      expect([(await world.describe()).state, counts.reduce((a, b) => a + b)]).toEqual([
        'Stable',
        wanted.reduce((sum, one) => sum + one.partitions, 0),
      ]);
    },
  );
});

describe('the assignors', () => {
  const topics = ['t', 'u'].map((name) => ({ name, id: name, partitions: 5 }));
  const member = (name: string, subscribed = 'tu', target = NO_PARTITIONS) => ({
    name,
    topics: new Set(subscribed),
    target,
  });

  it('range gives a member the same partitions of each topic', () => {
    const shares = ASSIGNORS.get('range')!([member('b'), member('a')], topics);
    expect(shares.map((share) => [...share].join(' '))).toEqual([
      't/3 t/4 u/3 u/4',
      't/0 t/1 t/2 u/0 u/1 u/2',
    ]);
  });

  it('uniform moves only what a new member needs', () => {
    const uniform = ASSIGNORS.get('uniform')!;
    const [a, b] = uniform([member('a'), member('b')], topics);
    const after = uniform([member('a', 'tu', a), member('b', 'tu', b), member('c')], topics);
    expect([after.map(({ size }) => size), isSubset(after[0]!, a!), isSubset(after[1]!, b!)]).toEqual([
      [3, 4, 3],
      true,
      true,
    ]);
  });

  it('uniform evens out members with different subscriptions', () => {
    const uniform = ASSIGNORS.get('uniform')!;
    const [all] = uniform([member('a')], topics);
    expect(
      uniform([member('a', 'tu', all), member('b', 't')], topics).map((share) =>
        listOf(share).map(({ topicId }) => topicId),
      ),
    ).toEqual([['u'], ['t']]);
  });
});
