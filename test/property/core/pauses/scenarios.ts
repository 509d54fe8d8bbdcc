import { vi } from 'vitest';
import { ConnectionPool } from '../../../../src/base/memory/connection-pool.ts';
import { Slice } from '../../../../src/base/slices.ts';
import { RewindWork } from '../../../../src/core/log/rewind-work.ts';
import type {
  ConsumeRequest,
  Delivery,
  MessageSelector,
  QueueSettings,
} from '../../../../src/core/queue-types.ts';
import { GroupHold } from '../../../../src/core/queue/dispatch/group-holds.ts';
import { QueueLimits } from '../../../../src/core/queue/limits/queue-limits.ts';
import type { Pause } from '../../../../src/core/queue/state/pauses.ts';
import { Pipeline } from '../../../../src/core/records/pipeline.ts';
import type { MemoryJournalOptions } from '../../../../src/journal/memory/index.ts';
import { BODY_BYTES, EXPIRED, GROUP, GROUP_KEY, NAMED_GROUPS, QUEUE, type World } from './world.ts';

export type ReceiverKind = 'consumer' | 'waiting receives' | 'group lock' | 'nobody';

/** One way to hold up dispatch. The run that it is compared with has only `shared`, `prepare`, `wanted` and `isOneBurst`. */
export interface Scenario {
  readonly name: string;
  /** Absent: all. */
  readonly receivers?: readonly ReceiverKind[];
  readonly shared?: Partial<QueueSettings>;
  /** Runs before the queue has a limit or a receiver. */
  readonly prepare?: (world: World, isPausing: boolean) => Promise<void>;
  /** How many messages the receivers want. */
  readonly wanted?: number;
  /** All messages are being written when the pause begins. */
  readonly isOneBurst?: true;
  /** The client may have stopped reading, so a full queue refuses publishers meanwhile. */
  readonly pushesBack?: true;
  readonly settings?: Partial<QueueSettings>;
  readonly journal?: MemoryJournalOptions;
  readonly selector?: MessageSelector;
  /** Starts the consumer in place of a plain one. */
  consume?(world: World, wanted: number): void;
  /** Runs while the first messages are being written. */
  begin?(world: World): void;
  end?(world: World): unknown;
}

const WITHOUT_LOCK = ['consumer', 'waiting receives', 'nobody'] as const;
const ON_DISK = { peekBytesMax: 0 };

function holdReads(world: World): void {
  const read = world.journal.read.bind(world.journal);
  world.journal.read = (...range) => world.resumed.then(() => read(...range));
}

function spendSlices(world: World): void {
  vi.spyOn(Slice.prototype, 'isSpent').mockImplementation(() => world.isPaused);
  vi.spyOn(Slice.prototype, 'next').mockImplementation(() => world.resumed);
}

/** As a connector does that passes its client's credit on in steps. It grants the rest when the pause ends. */
function inSteps(first: Partial<ConsumeRequest>): NonNullable<Scenario['consume']> {
  return (world, wanted) => {
    const credit = first.credit ?? wanted;
    let pending = wanted - credit;
    const consumer = world.consume({ ...first, credit, pendingCredit: () => pending });
    void world.resumed.then(() => {
      pending = 0;
      consumer.grant(wanted - credit, wanted * BODY_BYTES * 10);
    });
  };
}

const sorting = (['ordered', 'fair'] as const).flatMap((subChannels): Scenario[] => {
  const common = { receivers: WITHOUT_LOCK, settings: { groupKey: GROUP_KEY, subChannels } };
  return [
    { ...common, name: `${subChannels} groups whose keys are in memory` },
    { ...common, name: `${subChannels} groups whose keys are on disk`, journal: ON_DISK, begin: holdReads },
    {
      ...common,
      name: `${subChannels} groups whose sorter has no time`,
      receivers: ['consumer'],
      wanted: 600,
      begin: spendSlices,
    },
  ];
});

/** A new reason to pause does not compile until it has a scenario. */
export const SCENARIOS: Readonly<Record<Pause, readonly [Scenario, ...Scenario[]]>> = {
  sorting: [
    {
      name: 'groups in which the first body is too large for the cache',
      receivers: WITHOUT_LOCK,
      settings: { groupKey: GROUP_KEY },
      journal: { peekBytesMax: 200 },
      begin: holdReads,
    },
    ...sorting,
  ],
  selecting: [
    {
      name: 'a selector whose messages are on disk',
      receivers: ['consumer', 'waiting receives'],
      selector: () => true,
      journal: ON_DISK,
      begin: holdReads,
    },
    {
      name: 'a selector that has no time',
      receivers: ['consumer'],
      selector: () => true,
      wanted: 100,
      begin: spendSlices,
    },
  ],
  loading: [{ name: 'bodies on disk', journal: ON_DISK, begin: holdReads }],
  slice: [
    { name: 'a burst too long for one turn', receivers: ['consumer'], wanted: 5100, begin: spendSlices },
  ],
  expiring: [
    {
      name: 'too many expired messages at the front',
      receivers: ['consumer', 'waiting receives'],
      shared: { expiry: 'front' },
      isOneBurst: true,
      async prepare(world, isPausing) {
        await world.send(['ahead']);
        await world.send([EXPIRED], { policy: { expirationMs: 1 } });
        await world.advance(10);
        if (isPausing) vi.spyOn(QueueLimits.prototype, 'mayExpireAtFront').mockReturnValue(false);
        await world.broker.receive({ channel: QUEUE, max: 1, waitMs: 0, dispatchMode: { kind: 'auto' } });
      },
      end: () => vi.restoreAllMocks(),
    },
  ],
  credit: [
    { name: 'credit that is on its way', receivers: ['consumer'], consume: inSteps({ credit: 0 }) },
    { name: 'a window of messages', receivers: ['consumer'], consume: inSteps({ credit: 2 }) },
  ],
  output: [
    {
      name: 'a window of bytes',
      receivers: ['consumer'],
      pushesBack: true,
      consume: inSteps({ creditBytes: BODY_BYTES }),
    },
    {
      name: "a connection's memory",
      pushesBack: true,
      begin: (world) =>
        vi.spyOn(ConnectionPool.prototype, 'allowance').mockImplementation(() => (world.isPaused ? 0 : 1e9)),
      end: (world) => world.memory.connections.auditSoon(),
    },
  ],
  acknowledging: [
    {
      name: "a group's acknowledgement that is not durable yet",
      receivers: ['consumer', 'nobody'],
      shared: NAMED_GROUPS,
      isOneBurst: true,
      async prepare(world, isPausing) {
        world.target = GROUP;
        // It keeps the group in existence.
        await world.send(['delayed'], { policy: { delayMs: 3_600_000 } });
        const tokens = await world.hold(['acknowledged']);
        const commit = vi.spyOn(GroupHold.prototype, 'commit');
        if (isPausing)
          commit.mockImplementationOnce(function (this: GroupHold) {
            void world.resumed.then(() => this.commit());
          });
        await world.broker.settle({ tokens, settlement: { kind: 'ack' }, durable: true });
      },
      end: commitSomething,
    },
  ],
  returning: [
    {
      name: 'a consumer that has left, and whose messages are on their way back',
      receivers: WITHOUT_LOCK,
      async prepare(world, isPausing) {
        const tokens: Delivery[] = [];
        const consumer = world.broker.consume({
          channel: QUEUE,
          dispatchMode: { kind: 'lease', leaseMs: 0 },
          credit: 1,
          onDeliveries: (deliveries) => tokens.push(...deliveries),
          onCancel: () => undefined,
          whenReturned: () => (isPausing ? world.resumed : undefined),
        });
        await world.send(['held']);
        await world.advance(0);
        consumer.cancel();
        await world.broker.settle({ tokens, settlement: { kind: 'ack' } });
      },
    },
  ],
  journal: [
    {
      name: 'a journal that is far behind',
      isOneBurst: true,
      begin: (world) =>
        vi
          .spyOn(Pipeline.prototype, 'commonBacklogBytes', 'get')
          .mockImplementation(() => (world.isPaused ? Infinity : 0)),
      end: commitSomething,
    },
  ],
  leadership: [
    {
      name: 'leadership in doubt',
      isOneBurst: true,
      begin: (world) => (world.leadership.held = false),
      end: (world) => (world.leadership.held = true),
    },
  ],
  rewind: [
    {
      name: 'a rewind',
      begin(world) {
        // The work itself would put held messages back. Only the pause around it matters here.
        vi.spyOn(RewindWork.prototype, 'run').mockImplementation(() => world.resumed as Promise<never>);
        const keepsAll = { wants: () => true, keeps: () => true, route: () => QUEUE, restoreMax: Infinity };
        void world.broker.rewind({ queue: QUEUE, log: undefined, ...keepsAll });
      },
    },
  ],
};

/** Dispatch goes on after a commit. */
function commitSomething({ broker }: World): Promise<unknown> {
  return broker.change([{ do: 'update-queue', channel: QUEUE, settings: { owner: 'anyone' } }]);
}
