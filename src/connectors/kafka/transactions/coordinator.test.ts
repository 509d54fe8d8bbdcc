import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { groupOperations } from '../groups/operations.ts';
import { CoreRig } from '../../../../test/support/kafka/core-rig.ts';
import { GroupCoordinator } from '../groups/coordinator.ts';
import { committedOffset } from '../groups/offsets.ts';
import { channelOf } from '../topics/names.ts';
import { findTopic } from '../topics/topics.ts';
import { ErrorCode } from '../wire/errors.ts';
import { TransactionCoordinator } from './coordinator.ts';
import { transactionOperations, type TransactionOperations } from './operations.ts';
import {
  findTransaction,
  TRANSACTION_KIND,
  TRANSACTION_LIMITS,
  type Producer,
  type TransactionalProducer,
  type TransactionEnd,
} from './transaction.ts';

const TIMEOUT_MS = 60_000;
const DAY_MS = 24 * 3_600_000;

class Rig extends CoreRig {
  readonly ends: TransactionEnd[] = [];
  readonly commits: number[] = [];
  groups!: GroupCoordinator;
  coordinator!: TransactionCoordinator;
  ask!: TransactionOperations;

  async lead(): Promise<void> {
    this.groups = new GroupCoordinator(this.config, this.context);
    this.coordinator = new TransactionCoordinator(this.config, this.context, this.groups);
    this.coordinator.onEnd = (event) => void this.ends.push(event);
    this.groups.onCommit = ({ offset }) => void this.commits.push(offset);
    this.ask = transactionOperations(this.coordinator);
    this.groups.lead();
    this.coordinator.lead();
    await this.advance(0);
  }

  async crash(): Promise<void> {
    const image = this.journal.crash();
    await this.coordinator.stop();
    await this.groups.stop();
    await this.open(image);
    await this.lead();
  }

  async init(current: Producer | null = null, transactionalId = 'id'): Promise<TransactionalProducer> {
    return { transactionalId, ...(await this.ask.init({ transactionalId, timeoutMs: TIMEOUT_MS, current })) };
  }

  async write({ producerId, producerEpoch }: Producer, topic: string, value: string, firstSequence = 0) {
    const batch = { kind: 'transactional' as const, producerId, producerEpoch, firstSequence };
    expect(await this.append(topic, [{ value: Buffer.from(value) }], batch)).toMatchObject({
      outcome: 'stored',
    });
  }

  addOffset(producer: TransactionalProducer, more = {}): Promise<void> {
    const topicId = findTopic(this.broker.registry, 'a')!.id;
    const offsets = [{ topic: 'a', topicId, partition: 0, offset: 7, leaderEpoch: -1, metadata: '' }];
    const member = { groupId: 'g', memberId: '', instanceId: null, generation: -1, clientId: '' };
    return this.ask.addOffsets({ ...producer, ...member, offsets, ...more });
  }

  /** Writes to both topics and adds an offset. */
  async begin(producer: TransactionalProducer): Promise<void> {
    await this.ask.addPartitions({
      ...producer,
      topics: ['a', 'b'].map((topic) => ({ topic, partitions: [0] })),
    });
    for (const topic of ['a', 'b']) await this.write(producer, topic, 'x');
    await this.ask.addGroup({ ...producer, groupId: 'g' });
    await this.addOffset(producer);
  }

  get transaction() {
    return findTransaction(this.broker.registry, 'id');
  }

  async visible() {
    const logs = await Promise.all(
      ['a', 'b'].map((topic) => this.broker.batches.describe({ channel: channelOf(topic) })),
    );
    return {
      records: [...(await this.committed('a')), ...(await this.committed('b'))],
      offset: committedOffset(this.broker.registry, 'g', { topic: 'a', partition: 0 })?.offset,
      isOpen:
        logs.some(({ offsets }) => offsets.stable < offsets.end) ||
        this.groups.pendingOffsets('g').length > 0,
    };
  }
}

const COMMITTED = { records: ['0:x', '0:x'], offset: 7, isOpen: false };
const ABORTED = { records: [], offset: undefined, isOpen: false };
const code = (name: keyof typeof ErrorCode) => ({ code: ErrorCode[name] });

async function start(): Promise<Rig> {
  const rig = await new Rig().open();
  for (const name of ['a', 'b'])
    await rig.topics.create(rig.broker, { name, configs: { 'retention.ms': '-1' } });
  await rig.lead();
  onTestFinished(() => rig.coordinator.stop());
  return rig;
}

async function begun() {
  const rig = await start();
  const producer = await rig.init();
  await rig.begin(producer);
  return { rig, producer };
}

describe('ending a transaction', () => {
  it('shows records and offsets only after the commit, and reports both', async () => {
    const { rig, producer } = await begun();
    expect(await rig.visible()).toEqual({ ...ABORTED, isOpen: true });
    const { groups } = rig.journal.stats();
    await rig.ask.end({ ...producer, commits: true });
    // The decision, all markers, and the completion.
    expect(rig.journal.stats().groups - groups).toBe(3);
    expect([await rig.visible(), rig.commits]).toEqual([COMMITTED, [7]]);
    const partitions = ['a', 'b'].map((topic) => ({ topic, partition: 0, firstOffset: 0, markerOffset: 1 }));
    expect(rig.ends).toEqual([{ ...producer, outcome: 'commit', reason: 'requested', partitions }]);
  });

  it.each([true, false])(
    'confirms a repeated end and refuses the opposite one (commits: %s)',
    async (commits) => {
      const { rig, producer } = await begun();
      await Promise.all([rig.ask.end({ ...producer, commits }), rig.ask.end({ ...producer, commits })]);
      await expect(rig.ask.end({ ...producer, commits: !commits })).rejects.toMatchObject(
        code('INVALID_TXN_STATE'),
      );
      expect([await rig.visible(), rig.ends.length]).toEqual([commits ? COMMITTED : ABORTED, 1]);
    },
  );

  // The writes of a commit are the decision, two markers and the completion.
  const failures = [0, 1, 2, 3].flatMap((writes) =>
    [false, true].flatMap((losesAnswers) =>
      ['crash', 'retry'].map((then) => ({ writes, losesAnswers, then })),
    ),
  );
  it.each(failures)('is all or nothing after %o', async ({ writes, losesAnswers, then }) => {
    const { rig, producer } = await begun();
    Object.assign(rig, { writesLeft: writes, losesAnswers });
    const isConfirmed = await rig.ask.end({ ...producer, commits: true }).then(
      () => true,
      () => false,
    );
    expect([isConfirmed, rig.refusedWrites > 0]).toEqual([writes > 0, true]);
    if (then === 'crash') await rig.crash();
    rig.writesLeft = Infinity;
    await rig.advance(TIMEOUT_MS);
    expect(await rig.visible()).toEqual(isConfirmed || losesAnswers ? COMMITTED : ABORTED);
  });

  // Fencing also writes the new producer's epoch.
  it.each([0, 1, 2, 3, 4])('fences the old producer after a crash at write %i', async (writes) => {
    const { rig, producer } = await begun();
    rig.writesLeft = writes;
    await expect(rig.init()).rejects.toThrow();
    await rig.crash();
    expect(await rig.init()).toMatchObject({ producerEpoch: 2 });
    await expect(rig.ask.end({ ...producer, commits: true })).rejects.toMatchObject(code('PRODUCER_FENCED'));
    expect(await rig.visible()).toEqual(ABORTED);
  });

  it('lets an ongoing transaction commit after a crash', async () => {
    const { rig, producer } = await begun();
    await rig.crash();
    expect(await rig.visible()).toEqual({ ...ABORTED, isOpen: true });
    expect(rig.groups.pendingOffsets('g')).toHaveLength(1);
    await rig.ask.end({ ...producer, commits: true });
    expect(await rig.visible()).toEqual(COMMITTED);
  });

  it('begins no transaction until the markers of the last one are written', async () => {
    const { rig, producer } = await begun();
    rig.writesLeft = 1;
    await rig.ask.end({ ...producer, commits: true });
    await expect(rig.ask.addGroup({ ...producer, groupId: 'g' })).rejects.toMatchObject(
      code('CONCURRENT_TRANSACTIONS'),
    );
    rig.writesLeft = Infinity;
    await rig.ask.addGroup({ ...producer, groupId: 'g' });
    expect(await rig.visible()).toEqual(COMMITTED);
  });

  it('commits the rest when a topic has been deleted', async () => {
    const { rig, producer } = await begun();
    await rig.topics.delete(rig.broker, findTopic(rig.broker.registry, 'a')!);
    await rig.ask.end({ ...producer, commits: true });
    expect([await rig.committed('b'), rig.commits, rig.transaction?.state]).toEqual([
      ['0:x'],
      [],
      'CompleteCommit',
    ]);
  });

  it('aborts and fences at the time-out, and lets the producer recover', async () => {
    const { rig, producer } = await begun();
    await rig.advance(TIMEOUT_MS - 1);
    expect(rig.transaction?.state).toBe('Ongoing');
    await rig.advance(1);
    expect([await rig.visible(), rig.ends[0]?.reason]).toEqual([ABORTED, 'timeout']);
    await expect(rig.ask.end({ ...producer, commits: true })).rejects.toMatchObject(code('PRODUCER_FENCED'));
    expect(await rig.init(producer)).toEqual({ ...producer, producerEpoch: 1 });
  });
});

describe('offsets in a transaction', () => {
  it('are pending before they are durable', async () => {
    const rig = await start();
    const producer = await rig.init();
    await expect(rig.addOffset(producer)).rejects.toMatchObject(code('INVALID_TXN_STATE'));
    await rig.ask.addGroup({ ...producer, groupId: 'g' });
    await expect(rig.addOffset(producer, { generation: 3, memberId: 'gone' })).rejects.toMatchObject(
      code('ILLEGAL_GENERATION'),
    );
    rig.journal.faults.holdCommits = true;
    const adding = rig.addOffset(producer);
    await rig.advance(0);
    expect([rig.transaction?.groups[0]?.offsets, rig.groups.pendingOffsets('g').length]).toEqual([[], 1]);
    rig.journal.faults.holdCommits = false;
    rig.journal.commit();
    await adding;
  });

  it('have a limit', async () => {
    const { rig, producer } = await begun();
    const offsets = [
      { topic: 'a', topicId: '', partition: 0, metadata: 'x'.repeat(TRANSACTION_LIMITS.contentCharsMax) },
    ];
    await expect(rig.addOffset(producer, { offsets })).rejects.toMatchObject(
      code('INVALID_COMMIT_OFFSET_SIZE'),
    );
  });
});

describe('epochs', () => {
  it('raises the epoch once for a request and its repetition, and not for a fenced producer', async () => {
    const rig = await start();
    const first = await rig.init();
    const second = await rig.init(first);
    expect([second, await rig.init(first)]).toEqual([{ ...first, producerEpoch: 1 }, second]);
    await rig.begin(await rig.init());
    for (const old of [first, second])
      await expect(rig.init(old)).rejects.toMatchObject(code('PRODUCER_FENCED'));
    expect(rig.transaction?.state).toBe('Ongoing');
  });

  it.each(['idle', 'ongoing', 'timed out'])(
    'gives a new producer id after the last epoch: %s',
    async (state) => {
      const rig = await start();
      const last = { ...(await rig.init()), producerEpoch: TRANSACTION_LIMITS.epochMax };
      await rig.coordinator.save('id', { ...rig.transaction!, producerEpoch: last.producerEpoch });
      if (state !== 'idle') await rig.begin(last);
      if (state === 'timed out') await rig.advance(TIMEOUT_MS);
      const next = await rig.init(last);
      expect([next.producerEpoch, next.producerId === last.producerId, await rig.init(last)]).toEqual([
        0,
        false,
        next,
      ]);
      expect(await rig.visible()).toEqual(ABORTED);
    },
  );

  it('forgets an id after seven idle days, and then has no timer', async () => {
    const rig = await start();
    const producer = await rig.init();
    await rig.advance(7 * DAY_MS - 1);
    expect(rig.transaction).toBeDefined();
    const after = vi.spyOn(rig.coordinator.clock, 'after');
    await rig.advance(DAY_MS);
    await expect(rig.begin(producer)).rejects.toMatchObject(code('INVALID_PRODUCER_ID_MAPPING'));
    after.mockClear();
    await rig.advance(DAY_MS);
    expect(after.mock.calls.filter(([delayMs]) => delayMs === 5 * 60_000)).toEqual([]);
  });

  it('limits the number of ids', async () => {
    const rig = await start();
    await rig.init();
    vi.spyOn(rig.broker.registry, 'count').mockReturnValue(TRANSACTION_LIMITS.idsMax);
    await expect(rig.init(null, 'other')).rejects.toMatchObject(code('POLICY_VIOLATION'));
    expect(await rig.init()).toMatchObject({ producerEpoch: 1 });
  });
});

describe('records without a transaction', () => {
  async function withLateBatch() {
    const { rig, producer } = await begun();
    await rig.ask.end({ ...producer, commits: false });
    await rig.write(producer, 'a', 'late', 1);
    return {
      rig,
      producer,
      late: { topic: 'a', partition: 0, producerId: producer.producerId, lateOffset: 2 },
    };
  }

  it('are found by the periodic search', async () => {
    const { rig } = await withLateBatch();
    await rig.advance(5 * 60_000);
    expect([await rig.visible(), rig.ends[1]?.reason]).toEqual([ABORTED, 'orphaned']);
  });

  it('are found at the start, also when their id is gone', async () => {
    const { rig } = await begun();
    await rig.broker.change([{ do: 'remove', kind: TRANSACTION_KIND, key: 'id' }]);
    await rig.crash();
    expect(await rig.visible()).toEqual(ABORTED);
  });

  it("never commit with the producer's next transaction", async () => {
    const { rig, producer, late } = await withLateBatch();
    await rig.ask.addPartitions({ ...producer, topics: [{ topic: 'a', partitions: [0] }] });
    expect(await rig.ask.abortIfLate(late)).toBe(true);
    await expect(rig.ask.end({ ...producer, commits: true })).rejects.toMatchObject(code('PRODUCER_FENCED'));
    expect(await rig.visible()).toEqual(ABORTED);
  });

  it('are told from a batch that came just in time', async () => {
    const { rig, producer } = await begun();
    await rig.ask.end({ ...producer, commits: true });
    await rig.ask.addPartitions({ ...producer, topics: [{ topic: 'a', partitions: [0] }] });
    await rig.write(producer, 'a', 'next', 1);
    expect(
      await rig.ask.abortIfLate({ topic: 'a', partition: 0, producerId: producer.producerId, lateOffset: 0 }),
    ).toBe(false);
    expect(rig.transaction?.state).toBe('Ongoing');
  });
});

describe.each([false, true])('the offset that was sent last wins (with crashes: %s)', (crashes) => {
  it.each([
    ['plain end', 3],
    ['plain resend end', 7],
    ['plain end plain', 3],
    ['end plain', 3],
    ['rival end', 5],
    ['plain rival end', 5],
    ['rival resend end', 7],
  ])('after a transaction has sent 7: %s', async (script, expected) => {
    const { rig, producer } = await begun();
    const place = { topic: 'a', topicId: findTopic(rig.broker.registry, 'a')!.id, partition: 0 };
    const steps: Record<string, () => Promise<void>> = {
      plain: () =>
        groupOperations(rig.groups).setOffsets({ groupId: 'g', offsets: [{ ...place, offset: 3 }] }),
      resend: () => rig.addOffset(producer),
      end: () => rig.ask.end({ ...producer, commits: true }),
      async rival() {
        const rival = await rig.init(null, 'rival');
        await rig.ask.addGroup({ ...rival, groupId: 'g' });
        await rig.addOffset(rival, { offsets: [{ ...place, offset: 5, leaderEpoch: -1, metadata: '' }] });
        await rig.ask.end({ ...rival, commits: true });
      },
    };
    for (const step of script.split(' ')) {
      if (crashes) await rig.crash();
      await steps[step]!();
    }
    expect(await rig.visible()).toEqual({ ...COMMITTED, offset: expected });
  });
});
