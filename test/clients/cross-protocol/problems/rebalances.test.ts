// The rebalances that follow from time-outs, with a coordinator and a node's rounds on a manual clock.
import { describe, expect, it } from 'vitest';
import type { JoinResult } from '../../../../src/connectors/kafka/groups/classic/member.ts';
import { encodeSubscription } from '../../../../src/connectors/kafka/wire/consumer-protocol.ts';
import { NodeRounds } from '../../../../src/ops/problems/node-rounds.ts';
import { GroupWorld } from '../../../support/kafka/group-world.ts';

const WHO = { groupId: 'g', instanceId: null, rackId: null, clientId: 'app', host: '/10.0.0.7' };
const protocols = [{ name: 'range', metadata: encodeSubscription({ topics: ['t'] }) }];
const CLASSIC = { ...WHO, protocolType: 'consumer', protocols, version: 3, sessionTimeoutMs: 45_000 };

class World extends GroupWorld {
  readonly #rounds = new NodeRounds({
    events: this.events,
    broker: { queueStats: () => undefined, logStats: () => undefined, baseOf: (name) => name },
    takeRefusals: () => [],
    resourceAlarm: () => undefined,
  });

  constructor() {
    super({ groupInitialRebalanceDelayMs: 0 });
    this.setTopic('t', 2);
  }

  /** The reasons in all samples of this time. */
  async reasonsIn(seconds: number, beforeSample?: () => Promise<unknown>): Promise<string[]> {
    const reasons: string[] = [];
    for (let passed = 0; passed < seconds; passed += 10) {
      await beforeSample?.();
      await this.pass(10_000);
      const { findings } = await this.#rounds.run(this.clock.now());
      reasons.push(...findings.map(({ facts }) => (facts as { reason: string }).reason));
    }
    return reasons;
  }

  joinClassic(memberId: string): Promise<JoinResult> {
    return this.groups.join({ ...CLASSIC, memberId, rebalanceTimeoutMs: 300_000 });
  }

  sync({ memberId, generationId: generation = 0 }: JoinResult): Promise<unknown> {
    return this.groups.sync({
      ...WHO,
      memberId,
      generation,
      protocolType: null,
      protocolName: null,
      assignments: [],
    });
  }

  beat(memberId: string, memberEpoch = 0) {
    const fields = { topicNames: ['t'], regex: null, assignor: null, owned: [], rebalanceTimeoutMs: 300_000 };
    return this.groups.consumerHeartbeat({ ...WHO, ...fields, memberId, memberEpoch });
  }
}

describe.each([
  ['classic', async (world: World) => world.sync(await world.joinClassic(''))],
  ['consumer', (world: World, id: string) => world.beat(id)],
  [
    'share',
    (world: World, memberId: string) =>
      world.groups.shareHeartbeat({ ...WHO, memberId, memberEpoch: 0, topicNames: ['t'] }),
  ],
])('a %s member that crashes after each start', (_, join) => {
  it.each([60, 300])(
    'every %i s is reported from the fourth time, until it has missed its turn',
    async (period) => {
      const world = new World();
      const crashes: string[][] = [];
      for (const id of 'abcde') crashes.push(await join(world, id).then(() => world.reasonsIn(period)));
      expect(crashes.slice(0, 3).flat()).toEqual([]);
      expect(crashes[4]).toEqual(Array(period / 10).fill('it sent no heartbeat within its session timeout'));
      await world.reasonsIn(1.5 * period);
      expect(await world.reasonsIn(60)).toEqual([]);
    },
  );

  it('is not reported for three crashes, or for crashes far apart', async () => {
    const world = new World();
    for (const [i, seconds] of [60, 60, 600, 600, 600, 600, 600].entries()) {
      await join(world, `process-${i}`);
      expect(await world.reasonsIn(seconds)).toEqual([]);
    }
  });
});

it('a rolling restart that kills each member of one name and host is no problem, and neither is scaling', async () => {
  const world = new World();
  const epochs = new Map<string, number>();
  const beatAll = async (): Promise<void> => {
    for (const [id, epoch] of epochs)
      epochs.set(id, ((await world.beat(id, epoch)) as { memberEpoch: number }).memberEpoch);
  };
  for (const id of 'abcdefgh') {
    epochs.set(id, 0);
    expect(await world.reasonsIn(30, beatAll)).toEqual([]);
  }
  for (const id of 'abcdefgh') {
    epochs.delete(id);
    epochs.set(`new-${id}`, 0);
    expect(await world.reasonsIn(30, beatAll)).toEqual([]);
  }
  expect(await world.reasonsIn(60, beatAll)).toEqual([]);
});

describe('a classic member that joins its stable group again', () => {
  it('is reported if it keeps doing so', async () => {
    const world = new World();
    const { memberId } = await world.joinClassic('');
    const reasons = await world.reasonsIn(130, async () => world.sync(await world.joinClassic(memberId)));
    expect(reasons).toContain('it joined again while it was a member');
  });

  it('is no problem once after each new member, as with a cooperative assignor', async () => {
    const world = new World();
    let members: JoinResult[] = [];
    const rebalance = async (added: readonly Promise<JoinResult>[]): Promise<void> => {
      members = await Promise.all([...members.map(({ memberId }) => world.joinClassic(memberId)), ...added]);
      await Promise.all(members.map((one) => world.sync(one)));
    };
    const reasons = await world.reasonsIn(200, () =>
      rebalance([world.joinClassic('')]).then(() => rebalance([])),
    );
    expect([reasons, members.length]).toEqual([[], 20]);
  });
});

it('a static member whose process is restarted again and again is no problem, because the group does not rebalance', async () => {
  const world = new World();
  const reasons = await world.reasonsIn(200, async () => {
    const connection = new AbortController();
    const member = { instanceId: 'pod-0', memberId: '', rebalanceTimeoutMs: 300_000 };
    await world.groups.join({ ...CLASSIC, ...member }, connection.signal);
    connection.abort();
  });
  expect(reasons).toEqual([]);
});
