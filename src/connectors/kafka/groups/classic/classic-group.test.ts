import { describe, expect, it } from 'vitest';
import { GroupWorld, outcomeOf } from '../../../../../test/support/kafka/group-world.ts';
import { REGISTRY_VALUE_BYTES_MAX } from '../../../../core/registry/change-steps.ts';
import { encodeSubscription } from '../../wire/consumer-protocol.ts';
import { GROUP_LIMITS } from '../limits.ts';
import type { JoinRequest, JoinResult } from './member.ts';

const SESSION_MS = 10_000;
const REBALANCE_MS = 30_000;
const DAY_MS = 24 * 3_600_000;
const protocolsOf = (...names: string[]) =>
  names.map((name) => ({ name, metadata: encodeSubscription({ topics: ['t'] }) }));

class Client {
  readonly connection = new AbortController();
  memberId = '';
  generation = -1;
  joined: JoinResult | undefined;
  assignment: string | undefined;
  readonly #world: GroupWorld;
  readonly #fields: Partial<JoinRequest>;

  constructor(world: GroupWorld, fields: Partial<JoinRequest> = {}) {
    this.#world = world;
    this.#fields = fields;
  }

  get claim() {
    return {
      groupId: 'g',
      memberId: this.memberId,
      generation: this.generation,
      instanceId: this.#fields.instanceId ?? null,
    };
  }

  join(fields: Partial<JoinRequest> = {}): Promise<string> {
    const times = { sessionTimeoutMs: SESSION_MS, rebalanceTimeoutMs: REBALANCE_MS };
    const usual = {
      clientId: 'c',
      host: '/h',
      protocolType: 'consumer',
      protocols: protocolsOf('range'),
      version: 3,
    };
    this.joined = undefined;
    const joining = this.#world.groups.join(
      { ...this.claim, ...times, ...usual, ...this.#fields, ...fields },
      this.connection.signal,
    );
    return outcomeOf(
      joining.then((joined) =>
        Object.assign(this, { joined, memberId: joined.memberId, generation: joined.generationId ?? -1 }),
      ),
    );
  }

  /** As the leader, it assigns each member its own id. */
  sync(assignmentOf = (id: string) => Buffer.from(id)): Promise<string> {
    const assignments = (this.joined?.members ?? []).map(({ memberId }) => ({
      memberId,
      assignment: assignmentOf(memberId),
    }));
    const syncing = this.#world.groups.sync(
      { ...this.claim, protocolType: null, protocolName: null, assignments },
      this.connection.signal,
    );
    return outcomeOf(
      syncing.then(({ assignment }) => (this.assignment = Buffer.from(assignment).toString())),
    );
  }

  heartbeat(): Promise<string> {
    return outcomeOf(this.#world.groups.heartbeat(this.claim, this.connection.signal));
  }
}

/** A stable group of two, in generation 2, whose leader is `a`. */
async function pair(ofA: Partial<JoinRequest> = {}, ofB: Partial<JoinRequest> = {}) {
  const world = new GroupWorld();
  world.setTopic('t', 2);
  const [a, b] = [new Client(world, ofA), new Client(world, ofB)];
  await a.join();
  await Promise.all([b.join(), a.join()]);
  expect(await Promise.all([b.sync(), a.sync()])).toEqual(['ok', 'ok']);
  return { world, a, b };
}

async function keepAlive(world: GroupWorld, ms: number, ...clients: Client[]): Promise<void> {
  for (let passed = 0; passed < ms; passed += 5_000) {
    for (const client of clients) await client.heartbeat();
    await world.pass(5_000);
  }
}

describe('a classic group', () => {
  it('tells only the leader of the members, and gives each its assignment', async () => {
    const { a, b } = await pair();
    expect([a.joined?.members?.length, b.joined?.members, b.joined?.leader, b.generation]).toEqual([
      2,
      [],
      a.memberId,
      2,
    ]);
    expect([a.assignment, b.assignment]).toEqual([a.memberId, b.memberId]);
  });

  it('leaves a member with a rebalance time-out of 0 time to sync', async () => {
    const world = new GroupWorld();
    const client = new Client(world, { rebalanceTimeoutMs: 0 });
    await client.join();
    await world.pass(1_000);
    expect(await client.sync()).toBe('ok');
  });

  it('delays the first rebalance for as long as new members arrive', async () => {
    const world = new GroupWorld({ groupInitialRebalanceDelayMs: 3_000 });
    const [a, b] = [new Client(world), new Client(world)];
    void a.join();
    await world.pass(2_999);
    void b.join();
    await world.pass(3_000);
    expect(a.joined).toBeUndefined();
    await world.pass(1);
    expect([a.generation, b.generation]).toEqual([1, 1]);
  });

  it('waits for a member that was given an id, until its session would end', async () => {
    const { world, a, b } = await pair();
    const late = new Client(world, { version: 4 });
    await late.join();
    await world.groups.forceRebalance({ topic: 't' });
    void Promise.all([a.join(), b.join()]);
    await world.pass(SESSION_MS - 1);
    expect(a.joined).toBeUndefined();
    await world.pass(1);
    expect([a.generation, await late.join()]).toEqual([3, 'UNKNOWN_MEMBER_ID']);
  });

  it('withholds the assignments during a pause, also if the coordinator restarts before the rebalance', async () => {
    const { world, a, b } = await pair();
    const rebalanceAfter = async (at: number | undefined) => {
      await world.groups.setPausedAt({ groupId: 'g', at, dryRun: false });
      await world.restart();
      expect(await a.heartbeat()).toBe('REBALANCE_IN_PROGRESS');
      await Promise.all([b.join(), a.join()]);
      await Promise.all([b.sync(), a.sync()]);
      expect(await a.heartbeat()).toBe('ok');
      return a.assignment;
    };
    expect(await rebalanceAfter(1)).toBe(Buffer.from([0, 0, 0, 0, 0, 0, 255, 255, 255, 255]).toString());
    expect((await world.describe()).isAtRest).toBe(true);
    expect(await rebalanceAfter(undefined)).toBe(a.memberId);
  });

  it.each([{ protocolType: 'connect' }, { protocols: protocolsOf('stream') }])(
    'cannot be paused with the members %o',
    async (fields) => {
      const { world } = await pair(fields, fields);
      await expect(world.groups.setPausedAt({ groupId: 'g', at: 1, dryRun: true })).rejects.toThrow(
        'Kafka Streams or Kafka Connect',
      );
    },
  );

  it('elects a protocol that all support, and refuses a member without one', async () => {
    const { world, a } = await pair(
      { protocols: protocolsOf('x', 'y', 'z') },
      { protocols: protocolsOf('z', 'y') },
    );
    expect(a.joined?.protocolName).toBe('y');
    for (const fields of [
      { protocols: protocolsOf('x') },
      { protocols: [] },
      { protocols: protocolsOf('y'), protocolType: 'connect' },
    ])
      expect(await new Client(world, fields).join()).toBe('INCONSISTENT_GROUP_PROTOCOL');
    expect(await a.heartbeat()).toBe('ok');
  });

  it("rebalances for the leader's join and for new metadata, but not for a follower's repeated join", async () => {
    const { a, b } = await pair();
    expect([await b.join(), b.generation, await a.heartbeat()]).toEqual(['ok', 2, 'ok']);
    const owning = b.join({ protocols: [{ name: 'range', metadata: Buffer.from('owned') }] });
    expect(await a.heartbeat()).toBe('REBALANCE_IN_PROGRESS');
    await Promise.all([owning, a.join()]);
    await Promise.all([b.sync(), a.sync()]);
    void a.join();
    expect(await b.heartbeat()).toBe('REBALANCE_IN_PROGRESS');
  });

  it('removes a silent member, but none when message time jumps', async () => {
    const { world, a, b } = await pair();
    await world.commit(1, a.claim);
    await world.jump(30 * DAY_MS);
    expect([await b.heartbeat(), world.offsets()]).toEqual(['ok', [1]]);
    await keepAlive(world, SESSION_MS, b);
    expect([await a.heartbeat(), await b.heartbeat()]).toEqual([
      'UNKNOWN_MEMBER_ID',
      'REBALANCE_IN_PROGRESS',
    ]);
    await b.join();
    expect(b.joined?.leader).toBe(b.memberId);
  });

  it('takes the heartbeat that waited while the broker was frozen, and removes only the silent member', async () => {
    const { world, a, b } = await pair();
    world.real.freeze(2 * SESSION_MS);
    expect(await b.heartbeat()).toBe('ok');
    await world.pass(1000);
    expect([await a.heartbeat(), await b.heartbeat()]).toEqual([
      'UNKNOWN_MEMBER_ID',
      'REBALANCE_IN_PROGRESS',
    ]);
  });

  it('removes a member that sends heartbeats but does not join, or does not sync', async () => {
    const { world, a, b } = await pair();
    const c = new Client(world);
    void Promise.all([c.join(), a.join()]);
    await keepAlive(world, REBALANCE_MS, b);
    expect([await b.heartbeat(), c.generation]).toEqual(['UNKNOWN_MEMBER_ID', 3]);
    const syncing = c.sync();
    await keepAlive(world, REBALANCE_MS, a);
    expect([await a.heartbeat(), await syncing]).toEqual(['UNKNOWN_MEMBER_ID', 'REBALANCE_IN_PROGRESS']);
  });

  it.each([5, 9])(
    'lets a static leader restart without a rebalance, and fences its old self (version %i)',
    async (version) => {
      const { world, a, b } = await pair({ instanceId: 'i', version });
      const again = new Client(world, { instanceId: 'i', version });
      await again.join();
      expect(again.joined).toMatchObject(
        version === 9
          ? { leader: again.memberId, skipAssignment: true }
          : { leader: a.memberId, members: [] },
      );
      await world.restart();
      await again.sync();
      expect([again.assignment, await b.heartbeat()]).toEqual([a.memberId, 'ok']);
      expect([await a.heartbeat(), await a.join(), await world.commit(1, a.claim)]).toEqual(
        Array(3).fill('FENCED_INSTANCE_ID'),
      );
      const members = [a.claim, { memberId: '', instanceId: 'other' }, { memberId: '', instanceId: 'i' }];
      expect(await world.groups.leave({ groupId: 'g', members })).toEqual([82, 25, 0]);
    },
  );

  it('keeps an absent static member through a rebalance', async () => {
    const { world, b } = await pair({ instanceId: 'i', sessionTimeoutMs: 2 * REBALANCE_MS });
    await world.groups.forceRebalance({ groupId: 'g' });
    void b.join();
    await world.pass(REBALANCE_MS);
    expect(b.joined).toMatchObject({ leader: b.memberId, members: [{ groupInstanceId: 'i' }, {}] });
  });

  it('accepts commits only from the current generation', async () => {
    const { world, a, b } = await pair();
    const outside = { groupId: 'g', memberId: '', instanceId: null, generation: -1 };
    expect([await world.commit(1), await world.commit(1, { ...a.claim, generation: 1 })]).toEqual([
      'UNKNOWN_MEMBER_ID',
      'ILLEGAL_GENERATION',
    ]);
    expect(() => world.coordinator.validateCommit(outside, { isTransactional: true })).not.toThrow();
    const joining = a.join();
    expect(await world.commit(2, b.claim)).toBe('ok');
    await Promise.all([joining, b.join()]);
    expect([await world.commit(3, b.claim), world.offsets()]).toEqual(['REBALANCE_IN_PROGRESS', [2]]);
  });

  it('gives out no assignment that it could not store', async () => {
    const { world, a, b } = await pair();
    await Promise.all([a.join(), b.join()]);
    world.failsWrites = true;
    expect(await Promise.all([b.sync(), a.sync()])).toEqual(['unavailable', 'unavailable']);
    expect(await a.heartbeat()).toBe('REBALANCE_IN_PROGRESS');
  });

  it('ends a waiting join when its connection closes or the coordinator stops', async () => {
    const { world, a } = await pair();
    const joins = [a.join(), new Client(world).join()];
    a.connection.abort();
    expect(await joins[0]).toBe('NOT_COORDINATOR');
    await world.coordinator.stop();
    expect([await joins[1], world.real.pending]).toEqual(['NOT_COORDINATOR', 0]);
  });

  it('stores the largest member within the limit of a registry value, and refuses larger ones', async () => {
    const world = new GroupWorld();
    const { memberBytesMax, nameCharsMax, protocolsMax } = GROUP_LIMITS;
    const name = '\u0001'.repeat(nameCharsMax);
    const sized = (bytes: number) =>
      Array.from({ length: protocolsMax }, () => ({ name, metadata: Buffer.alloc(bytes) }));
    const a = new Client(world, {
      instanceId: name,
      protocolType: 'connect',
      protocols: sized(memberBytesMax / protocolsMax),
    });
    expect(await a.join({ protocols: sized(memberBytesMax / protocolsMax + 1) })).toBe('MESSAGE_TOO_LARGE');
    expect(await a.join({ sessionTimeoutMs: 5_999 })).toBe('INVALID_SESSION_TIMEOUT');
    await a.join();
    expect(await a.sync(() => Buffer.alloc(memberBytesMax + 1))).toBe('MESSAGE_TOO_LARGE');
    await a.join();
    expect(await a.sync(() => Buffer.alloc(memberBytesMax))).toBe('ok');
    expect(JSON.stringify(world.writes.at(-1)).length).toBeLessThan(REGISTRY_VALUE_BYTES_MAX);
  });

  it('limits its members, with those that only have an id', async () => {
    const world = new GroupWorld();
    for (let i = 0; i < GROUP_LIMITS.membersMax; i++) await new Client(world, { version: 4 }).join();
    expect(await new Client(world).join()).toBe('GROUP_MAX_SIZE_REACHED');
  });

  it('counts the retention of its offsets from when it became empty, also across a restart', async () => {
    const { world, a, b } = await pair();
    await world.commit(1, a.claim);
    await world.jump(5 * DAY_MS);
    await world.groups.leave({ groupId: 'g', members: [a.claim, b.claim] });
    await world.restart();
    await world.jump(6 * DAY_MS);
    expect(world.offsets()).toEqual([1]);
    await world.jump(DAY_MS);
    expect([world.storedKinds(), await world.groups.list(undefined)]).toEqual([[], []]);
  });

  it('keeps its offsets while expiry is suspended', async () => {
    const { world, a, b } = await pair();
    await world.commit(1, a.claim);
    await world.groups.leave({ groupId: 'g', members: [a.claim, b.claim] });
    const { clock } = world.coordinator.context;
    Object.assign(clock, { expirySuspendedAt: clock.now() });
    await world.jump(8 * DAY_MS);
    expect(world.offsets()).toEqual([1]);
  });

  it('keeps only connected members through a reset', async () => {
    const { world, a, b } = await pair();
    await world.commit(1, a.claim);
    await world.commit(1, { groupId: 'other' });
    await world.coordinator.clear();
    expect([await a.heartbeat(), world.storedKinds()]).toEqual([
      'ok',
      ['kafka.group', 'kafka.group-member', 'kafka.group-member'],
    ]);
    b.connection.abort();
    await world.coordinator.clear();
    expect([await a.heartbeat(), await b.heartbeat()]).toEqual([
      'REBALANCE_IN_PROGRESS',
      'UNKNOWN_MEMBER_ID',
    ]);
    expect(await world.groups.activeGroups(undefined)).toMatchObject([
      { partitions: [{ partition: 0 }, { partition: 1 }] },
    ]);
    a.connection.abort();
    await world.coordinator.clear();
    expect(world.storedKinds()).toEqual([]);
  });

  it('cannot commit its old positions to a topic that is created again after a reset', async () => {
    const { world, a } = await pair();
    world.setTopic('t', 0);
    await world.coordinator.clear();
    world.setTopic('t', 2);
    expect([await world.commit(5, a.claim), await a.heartbeat()]).toEqual([
      'ILLEGAL_GENERATION',
      'UNKNOWN_MEMBER_ID',
    ]);
  });
});
