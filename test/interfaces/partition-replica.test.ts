import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { TakeOverFailed } from '../../src/app/instance.ts';
import { ManualClock, SystemClock } from '../../src/base/clock.ts';
import { silentLog } from '../../src/base/log.ts';
import { nextTurn } from '../../src/base/turn.ts';
import type { MemberAbout } from '../../src/cluster/contract.ts';
import { joinWithRetries } from '../../src/cluster/join.ts';
import { leadershipNameOf } from '../../src/cluster/partitions/leadership-name.ts';
import { ControllerElection, type ElectionParts } from '../../src/cluster/partitions/controller-election.ts';
import { PartitionReplica, type JournalRequest } from '../../src/cluster/partitions/replica.ts';
import type { OpenBroker } from '../../src/core/broker.ts';
import { BrokerError } from '../../src/core/errors.ts';
import type { Journal } from '../../src/core/ports/journal.ts';
import { journalNames, openJetStreamJournal } from '../../src/journal/jetstream/index.ts';
import { encodeFencingRecord } from '../../src/journal/jetstream/fencing-records.ts';
import { LocalCoordinator } from '../support/cluster/local-coordinator.ts';
import { randomFrom } from '../support/harness/random.ts';
import { SimulatedConnection, SimulatedStream } from '../support/simulated/stream.ts';

const GRACE_MS = 60_000;
const STANDBY = { role: 'standby', lag: 0 };

/** The node `one` with a clock that the test moves, and a journal whose replay ends as soon as the node is the leader. */
class Rig {
  readonly clock = new ManualClock();
  readonly coordinator = new LocalCoordinator({ id: 'one' });
  readonly acquire = vi.spyOn(this.coordinator, 'acquire');
  isChecked = true;
  readonly election = new ControllerElection({ isGateway: false, isChecked: () => this.isChecked });
  readonly broker = { rest: vi.fn(() => Promise.resolve()), close: vi.fn(() => Promise.resolve()) };
  readonly journals: JournalRequest[] = [];
  /** What the other members report, by id. */
  others: Record<string, MemberAbout> = {};
  lastCheckpoint = (): boolean => expect.fail('No broker was opened');
  readonly parts: ElectionParts = {
    coordinator: this.coordinator,
    openJournal: async (request) => {
      this.journals.push(request);
      await request.leaderEpoch;
      return {} as Journal;
    },
    openBroker: async ({ lastCheckpoint }) => {
      this.lastCheckpoint = lastCheckpoint;
      return this.broker as Partial<OpenBroker> as OpenBroker;
    },
    clock: this.clock,
    monotonicMs: () => this.clock.now(),
    log: silentLog,
  };

  constructor() {
    vi.spyOn(this.coordinator, 'members').mockImplementation(() =>
      Object.entries(this.others).map(([id, about]) => ({ id, about })),
    );
    onTestFinished(() => this.election.close());
  }

  async start(parts: Partial<ElectionParts> = {}): Promise<this> {
    this.election.start({ ...this.parts, ...parts });
    await nextTurn();
    return this;
  }

  async pass(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= 10) {
      this.clock.advance(10);
      await nextTurn();
    }
  }

  /** A poll of the newest journal finds this many messages unread. */
  poll(lag: number): void {
    this.journals.at(-1)?.onFollow(lag);
  }
}

describe.each([0, 1])('a follower of partition %i is caught up', (partition) => {
  /** What the follower tells the other nodes after each poll. */
  async function caughtUpAfter(lags: readonly number[]): Promise<readonly boolean[]> {
    const rig = new Rig();
    rig.acquire.mockResolvedValue(undefined);
    const parts = { ...rig.parts, serve: () => ({ end: () => undefined }), changed: () => undefined };
    const replica =
      partition === 0 ? undefined : new PartitionReplica(partition, parts, { acquireFirst: false });
    await (replica === undefined ? rig.start() : nextTurn());
    return lags.map((lag) => {
      rig.poll(lag);
      const about = rig.election.about();
      return replica?.isCaughtUp ?? (about['role'] === 'standby' && Number(about['lag']) < 1_000);
    });
  }

  it('at once when there is nothing to read', async () => {
    expect(await caughtUpAfter([0])).toEqual([true]);
  });

  it('when little is left to read, but not while it is still gaining on the leader, and then stays caught up', async () => {
    expect(await caughtUpAfter([20, 300, 80, 20, 100])).toEqual([false, false, false, true, true]);
  });

  it('after a few polls when it gets no closer', async () => {
    expect((await caughtUpAfter(Array<number>(7).fill(200))).indexOf(true)).toBe(6);
  });

  it('never while it is far behind', async () => {
    expect((await caughtUpAfter([0, ...Array<number>(9).fill(5000)])).lastIndexOf(true)).toBe(0);
  });
});

describe('a follower of the controller partition', () => {
  it('that has not checked its configuration counts as loading, and leads only if no other is ready', async () => {
    const rig = new Rig();
    rig.isChecked = false;
    rig.others = { two: STANDBY };
    await rig.start();
    rig.poll(0);
    await rig.pass(1_000);
    expect([rig.election.about()['role'], rig.acquire.mock.calls]).toEqual(['loading', []]);
    rig.others = { two: { ...STANDBY, role: 'loading' } };
    await rig.pass(1_000);
    expect(rig.election.leadership?.held).toBe(true);
  });

  it('leaves the leadership to a standby until it has caught up itself', async () => {
    const rig = new Rig();
    rig.others = { two: STANDBY };
    await rig.start();
    rig.poll(300);
    await rig.pass(1_000);
    expect(rig.acquire).not.toHaveBeenCalled();
    rig.poll(0);
    await rig.pass(200);
    expect((await rig.election.leading).leadership.held).toBe(true);
  });

  it('gives a standby that is ahead in line a head start', async () => {
    const rig = new Rig();
    rig.others = { earlier: STANDBY };
    await rig.start();
    rig.poll(0);
    await rig.pass(400);
    expect(rig.acquire).not.toHaveBeenCalled();
    await rig.pass(100);
    expect((await rig.election.leading).leadership.held).toBe(true);
  });

  it('keeps the leadership and loads the journal again when following fails during the takeover', async () => {
    const rig = new Rig();
    rig.acquire.mockResolvedValueOnce(undefined).mockResolvedValueOnce(undefined);
    const openBroker = vi.fn(rig.parts.openBroker).mockRejectedValueOnce(new Error('deleted unread'));
    await rig.start({ openBroker });
    await rig.pass(400);
    expect((await rig.election.leading).leadership.epoch).toBe(1);
    expect(rig.journals.map(({ leaderEpoch }) => typeof leaderEpoch)).toEqual(['object', 'number']);
  });

  it('stops waiting when it is cancelled', async () => {
    const rig = new Rig();
    rig.acquire.mockResolvedValue(undefined);
    const startStandby = vi.fn(() => Promise.resolve());
    await rig.start({ startStandby });
    await rig.pass(500);
    rig.election.cancel();
    await expect(rig.election.leading).rejects.toMatchObject({ kind: 'draining' });
    expect([startStandby.mock.calls.length, rig.election.about()['role']]).toEqual([1, 'draining']);
  });
});

describe('a leader that cannot open the controller partition', () => {
  it('reports why, releases the leadership, and tries again later', async () => {
    const rig = new Rig();
    const damaged = new BrokerError('precondition', 'every checkpoint is damaged');
    await rig.start({ openBroker: vi.fn(rig.parts.openBroker).mockRejectedValueOnce(damaged) });
    await expect(rig.election.failed).rejects.toBe(damaged);
    await rig.pass(400);
    expect(await rig.coordinator.leaderOf(leadershipNameOf(0))).toBeUndefined();
    await rig.pass(400);
    expect((await rig.election.leading).leadership.epoch).toBe(2);
  });

  it('has failed to take over when a newer leader was there first', async () => {
    const [names, clock, stream] = [journalNames('x', 0), new SystemClock(), new SimulatedStream()];
    stream.offer(
      names.fencingRecord,
      encodeFencingRecord({ extentBytes: 4096, leaderEpoch: 99, before: 0 }),
      {},
    );
    const connect = (to: SimulatedStream): SimulatedConnection =>
      new SimulatedConnection({ stream: to, clock, random: randomFrom(1), payloadBytesMax: 4096 });
    const streams = { names, stream: connect(stream), checkpoints: connect(new SimulatedStream()) };
    const { election } = await new Rig().start({
      openJournal: (request) =>
        openJetStreamJournal({ ...request, ...streams, clock, monotonicMs: () => 0, log: silentLog }),
    });
    const error = await election.failed.catch((cause: unknown) => TakeOverFailed.ifUnavailable(cause));
    expect(error).toBeInstanceOf(TakeOverFailed);
    expect(String(error)).toContain('A newer leader has taken over the journal');
  });
});

describe('a stopping leader of the controller partition', () => {
  it('serves until its follower has caught up and its checkpoint is written', async () => {
    const rig = await new Rig().start();
    const written = Promise.withResolvers<undefined>();
    rig.broker.rest.mockReturnValue(written.promise);
    rig.others = { two: { role: 'loading', lag: 300 } };
    const resigned = vi.fn();
    void rig.election.handOver(GRACE_MS).then(resigned);
    await rig.pass(200);
    expect(rig.broker.rest).not.toHaveBeenCalled();
    rig.others = { two: STANDBY };
    await rig.pass(200);
    expect([rig.broker.rest.mock.calls.length, resigned.mock.calls.length]).toEqual([1, 0]);
    written.resolve(undefined);
    await nextTurn();
    expect([resigned.mock.calls.length, rig.lastCheckpoint()]).toEqual([1, false]);

    // The connectors stop before the broker closes and the successor takes over.
    expect([rig.broker.close.mock.calls.length, rig.election.leadership?.held]).toEqual([0, true]);
    await rig.election.close();
    expect([rig.broker.close.mock.calls.length, await rig.coordinator.leaderOf(leadershipNameOf(0))]).toEqual(
      [1, undefined],
    );
  });

  it.each([
    ['a follower that does not catch up within the grace period', 'loading', 200],
    ['only a gateway', 'gateway', 0],
  ])('writes a final checkpoint when there is %s', async (_, role, waitMs) => {
    const rig = await new Rig().start();
    rig.others = { two: { role, lag: 5_000 } };
    const handedOver = rig.election.handOver(200);
    await rig.pass(waitMs);
    await handedOver;
    expect(rig.lastCheckpoint()).toBe(true);
  });
});

describe('a fenced leader of the controller partition', () => {
  it('reports the loss, and does not run for leader again', async () => {
    const rig = await new Rig().start();
    rig.journals[0]?.onFenced('another node has written to the journal');
    expect(await rig.election.lost).toBe('another node has written to the journal');
    await rig.pass(1_000);
    expect([rig.journals.length, rig.lastCheckpoint()]).toEqual([1, false]);
  });
});

describe('a failed start of a cluster node', () => {
  it('may be retried only if its cause is that the partition is unavailable', () => {
    const lost = new BrokerError('unavailable', 'This node is not the leader at the moment');
    const wrapped = new Error('aws cannot start', { cause: lost });
    for (const error of [lost, wrapped])
      expect(TakeOverFailed.ifUnavailable(error)).toMatchObject({ name: 'TakeOverFailed', cause: lost });
    for (const error of [new Error('the port is taken'), new BrokerError('precondition', 'damaged')])
      expect(TakeOverFailed.ifUnavailable(error)).toBe(error);
  });

  it('comes only after a minute of attempts while NATS has no leader', async () => {
    const clock = new ManualClock();
    const beganAt = clock.now();
    const ended = joinWithRetries(
      () => Promise.reject(new Error('JetStream system temporarily unavailable')),
      {
        isPatient: false,
        isCancelled: () => false,
        clock,
        log: silentLog,
      },
    ).catch(String);
    while ((await Promise.race([ended, nextTurn()])) === undefined) clock.advance(500);
    expect(await ended).toContain('temporarily unavailable');
    expect(clock.now() - beganAt).toBeGreaterThan(59_000);
  });
});
