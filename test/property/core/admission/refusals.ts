/* Every reason to refuse a message. The keys are the product's checks, and each sample says what every mode of its check must do. */
import { vi } from 'vitest';
import type { CoreLimits } from '../../../../src/core/core-context.ts';
import { BrokerError } from '../../../../src/core/errors.ts';
import { FORMS, type Check, type Form } from '../../../../src/core/queue/enqueue/forms.ts';
import type { QueueSettings } from '../../../../src/core/queue-types.ts';
import { Pipeline } from '../../../../src/core/records/pipeline.ts';
import { CUT, message, WORKING } from '../../../support/core/peer-brokers.ts';
import {
  BODY,
  OVERFLOW,
  QUOTA_BYTES,
  SOURCE,
  SOURCE_PARTITION,
  TARGET,
  type Layout,
  type Scene,
} from './scene.ts';
import type { NamedWay } from './ways.ts';

/**
 * - `refused`: the call fails as a whole, and the source keeps the message.
 * - `declined`: the queue does not take its copy. That is a refusal too, unless the way `dropsBecause`.
 * - `passed on`: it is declined, and the target's dead-letter queue gets a copy.
 * - `diverted`: the call succeeds, and the target's dead-letter queue gets the message.
 * - `displaces`: it is stored, and the oldest message is dropped.
 * - `dropped`: it has left its source, and one drop is counted.
 */
export type Outcome = 'stored' | 'refused' | 'declined' | 'passed on' | 'diverted' | 'displaces' | 'dropped';

type Expected = Outcome | ((way: NamedWay) => Outcome);

export interface Refusal<Mode extends string = string> {
  /** Default: every way in every layout. */
  readonly concerns?: (way: NamedWay, layout: Layout) => boolean;
  readonly target?: Partial<QueueSettings>;
  readonly limits?: Partial<CoreLimits>;
  /** Set by a restart, when the source has the message. */
  readonly laterLimits?: Partial<CoreLimits>;
  readonly metered?: readonly string[];
  /** Runs before the way has begun. */
  readonly prepare?: (scene: Scene) => Promise<unknown>;
  /** `partition` is the one that admits the message. */
  readonly impose?: (scene: Scene, partition: number) => unknown;
  /** Runs while the call is under way. */
  readonly meanwhile?: (scene: Scene) => Promise<unknown>;
  readonly expected: Record<Mode, Expected>;
}

const MEMORY = { memoryBytesMax: 16 * 2 ** 20 };
const BACKLOG = { backlogBytesMax: 8 * 2 ** 20 };
const REFUSES = { applies: 'refused', skip: 'stored' } as const;

/** The admitting partition has the target. */
const isLocal = (way: NamedWay, layout: Layout): boolean =>
  layout !== 'another partition' || way.formName === 'intake';
const isRemote = (way: NamedWay, layout: Layout): boolean => !isLocal(way, layout);
/** The room for an outbox message is that of `remoteRoom`. */
const isSamePartition = (_: NamedWay, layout: Layout): boolean => layout !== 'another partition';

function useMemory(share: number): NonNullable<Refusal['impose']> {
  return ({ partitions }, partition) => {
    const account = partitions.accounts[partition]!;
    account.stored.add({
      memoryBytes: MEMORY.memoryBytesMax * share - account.storedBytes,
      holdings: () => [],
    });
  };
}

function lowSpace(moveRoomBytes: number): NonNullable<Refusal['impose']> {
  return ({ partitions }, partition) =>
    Object.assign(partitions.leader(partition).journal.faults, { lowSpace: true, moveRoomBytes });
}

function useBacklog(share: number): NonNullable<Refusal['impose']> {
  return ({ partitions }, partition) => {
    const spy = vi.spyOn(Pipeline.prototype, 'commonBacklogBytes', 'get');
    partitions.at(partition).resourceAlarms();
    (spy.mock.contexts[0] as Pipeline).setAside(BACKLOG.backlogBytesMax * share);
    spy.mockRestore();
  };
}

function useQuota(share: number): NonNullable<Refusal['impose']> {
  return ({ quota }) => (quota.usedBytes += QUOTA_BYTES * share);
}

function fill(channel: string, count: number, delayMs = 0): (scene: Scene) => Promise<unknown> {
  return async (scene) => {
    const policy = { dueAt: scene.partitions.clock.now() + delayMs };
    await scene.holderOf(channel)?.send(
      Array.from({ length: count }, () => message(channel, 'other', { policy })),
      { form: 'send' },
    );
  };
}

/** As in a cluster, the queue leaves the catalog before its partition deletes it. */
async function deleteTarget({ partitions, targetPartition }: Scene): Promise<void> {
  const place = partitions.queues.get(TARGET)!;
  partitions.queues.delete(TARGET);
  await partitions
    .at(targetPartition)
    .change([{ do: 'delete-queue', channel: TARGET }])
    .catch(() => partitions.queues.set(TARGET, place));
}

/** The deletion's entry is written, but not committed before the call has begun. */
function deletion(fails: boolean): Pick<Refusal, 'prepare' | 'impose' | 'meanwhile'> {
  return {
    async impose(scene) {
      const { journal, broker } = scene.partitions.leader(scene.targetPartition);
      await broker.flush();
      journal.faults.holdCommits = true;
      void deleteTarget(scene);
      await scene.partitions.pass();
    },
    meanwhile: (scene) =>
      endHold(scene, fails ? new BrokerError('unavailable', 'The disk is full') : undefined),
  };
}

const PASSES_ALARM = { ...REFUSES, 'while-room': 'stored', 'own-check': 'stored' } as const;
const AT_QUOTA = { ...REFUSES, 'per-message': 'refused', multiplied: 'stored' } as const;

const NAME_NO_SOURCE = new Set(['shovel', 'window-dead-letter']);

const ONE_PLACE = { maxLength: 1 };
const PASSES_ON = {
  ...ONE_PLACE,
  overflow: 'reject-dead-letter',
  deadLetter: { target: { channel: OVERFLOW }, reasons: ['overflow'] },
} as const;
const COUNTS_DELAYED = { lowest: 0, normal: 4, highest: 31, countsDelayed: true } as const;

/** The ways in which a queue that rejects can be full. */
const FULL: Record<string, Pick<Refusal, 'target' | 'prepare'>> = {
  'a queue at its length limit': { target: { ...ONE_PLACE, overflow: 'reject' }, prepare: fill(TARGET, 1) },
  'a queue at its byte limit': {
    target: { maxLengthBytes: BODY.length + 1, overflow: 'reject' },
    prepare: fill(TARGET, 1),
  },
  'a queue that is full of delayed messages': {
    target: { ...ONE_PLACE, overflow: 'reject', ordering: COUNTS_DELAYED },
    prepare: fill(TARGET, 1, 3_600_000),
  },
};

/** Another message is being written that would fill the queue, but a consumer waits for both. */
const CONSUMED_AT_ONCE: Pick<Refusal, 'target' | 'impose' | 'meanwhile'> = {
  target: PASSES_ON,
  async impose({ partitions, targetPartition }) {
    const { broker, journal } = partitions.leader(targetPartition);
    const handlers = { onDeliveries: () => undefined, onCancel: () => undefined };
    broker.consume({ channel: TARGET, dispatchMode: { kind: 'lease', leaseMs: 0 }, credit: 2, ...handlers });
    await broker.flush();
    journal.faults.holdCommits = true;
    void broker.send([message(TARGET, 'other')], { form: 'send' });
  },
  meanwhile: (scene) => endHold(scene, undefined),
};

async function endHold(
  { partitions, targetPartition }: Scene,
  failure: BrokerError | undefined,
): Promise<void> {
  const { journal } = partitions.leader(targetPartition);
  await partitions.pass(200);
  Object.assign(journal.faults, { holdCommits: false, failNextGroup: failure });
  journal.commit();
}

function eachFull<Mode extends string>(rest: Refusal<Mode>): Record<string, Refusal<Mode>> {
  return Object.fromEntries(Object.entries(FULL).map(([name, full]) => [name, { ...full, ...rest }]));
}

const isDeadLetter = ({ formName }: NamedWay): boolean => formName === 'routed-dead-letter';
/** A fan-out's sender never waits for a subscriber in another partition. */
const remotely = (direct: Outcome, copy: Outcome) => (way: NamedWay) => (way.isThroughTopic ? copy : direct);

export const REFUSALS: { readonly [C in Check]: Record<string, Refusal<Form[C]>> } = {
  stopping: {
    'a broker that drains': {
      impose: ({ partitions }, partition) => partitions.at(partition).drain(),
      // A broker that drains leaves its outboxes to the next leader.
      async meanwhile({ partitions, broker }) {
        await partitions.pass(2100);
        if (broker.outboxMessages > 0) await partitions.restart(SOURCE_PARTITION);
      },
      expected: REFUSES,
    },
  },
  size: {
    'a message that is too large': { laterLimits: { messageBytesMax: BODY.length - 1 }, expected: REFUSES },
    'a batch that is too large': { laterLimits: { batchBytesMax: BODY.length - 1 }, expected: REFUSES },
    'a batch that is too long': { laterLimits: { batchMax: 0 }, expected: REFUSES },
  },
  alarm: {
    'a disk alarm with room for moves': { impose: lowSpace(2 * BODY.length), expected: PASSES_ALARM },
    'a disk alarm without room': {
      impose: lowSpace(0),
      expected: { ...PASSES_ALARM, 'while-room': 'refused' },
    },
    'a journal that is behind': {
      limits: BACKLOG,
      impose: useBacklog(1.5),
      expected: { ...PASSES_ALARM, 'while-room': 'refused' },
    },
    'a memory alarm': {
      limits: MEMORY,
      impose: useMemory(1.1),
      expected: { ...PASSES_ALARM, 'own-check': 'refused' },
    },
    'a memory alarm without room': {
      limits: MEMORY,
      impose: useMemory(1.3),
      expected: { ...REFUSES, 'while-room': 'refused', 'own-check': 'refused' },
    },
  },
  flood: { 'a journal that is slow': { limits: BACKLOG, impose: useBacklog(0.75), expected: REFUSES } },
  largeHolder: {
    'a durable queue that holds much memory': {
      concerns: isLocal,
      limits: MEMORY,
      prepare: fill(TARGET, 500),
      impose: useMemory(0.99),
      expected: { ...REFUSES, 'transient-only': 'stored', 'unless-source-is-larger': 'refused' },
    },
    'such a queue whose source holds more': {
      concerns: (way, layout) => isLocal(way, layout) && way.formName === 'queue-transfer',
      limits: MEMORY,
      prepare: (scene) => Promise.all([fill(TARGET, 500)(scene), fill(SOURCE, 600, 3_600_000)(scene)]),
      impose: useMemory(0.99),
      expected: { ...REFUSES, 'transient-only': 'stored', 'unless-source-is-larger': 'stored' },
    },
    'a transient queue that holds much memory': {
      concerns: (way, layout) => isLocal(way, layout) && way.formName !== 'seek',
      target: { durable: false },
      limits: MEMORY,
      prepare: fill(TARGET, 500),
      impose: useMemory(0.99),
      expected: { ...REFUSES, 'transient-only': 'refused', 'unless-source-is-larger': 'refused' },
    },
  },
  quota: {
    "the target's quota": {
      metered: [TARGET],
      impose: useQuota(1),
      expected: {
        ...AT_QUOTA,
        'up-to-twice': (way) => (NAME_NO_SOURCE.has(way.formName) ? 'stored' : 'refused'),
      },
    },
    'a quota of the source and the target': {
      metered: [SOURCE, TARGET],
      impose: useQuota(1),
      expected: { ...AT_QUOTA, 'up-to-twice': 'stored' },
    },
    'twice that quota': {
      metered: [SOURCE, TARGET],
      impose: useQuota(2),
      expected: { ...AT_QUOTA, 'up-to-twice': 'refused' },
    },
    'twice that quota, for a dead letter with two copies': {
      concerns: ({ formName }) => formName === 'routed-dead-letter' || formName === 'held-dead-letter',
      metered: [SOURCE, TARGET],
      impose(scene, partition) {
        scene.register((broker) =>
          broker.registerRouter('test', () => [{ channel: TARGET }, { channel: OVERFLOW }]),
        );
        useQuota(2)(scene, partition);
      },
      expected: { ...AT_QUOTA, 'up-to-twice': 'refused', multiplied: 'refused' },
    },
  },
  room: {
    ...eachFull<Form['room']>({
      concerns: isSamePartition,
      expected: {
        applies: 'declined',
        'except-routes': 'declined',
        'dead-letter-only': 'stored',
        skip: 'stored',
        lossless: 'refused',
        'without-held': 'declined',
      },
    }),
    'a full queue that dead-letters what it refuses': {
      concerns: isSamePartition,
      target: PASSES_ON,
      prepare: fill(TARGET, 1),
      expected: {
        applies: 'passed on',
        'except-routes': 'passed on',
        'dead-letter-only': 'diverted',
        skip: 'stored',
        lossless: 'refused',
        'without-held': (way) => (isDeadLetter(way) ? 'passed on' : 'refused'),
      },
    },
    'a full queue that drops its oldest': {
      concerns: isSamePartition,
      target: ONE_PLACE,
      prepare: fill(TARGET, 1),
      expected: {
        applies: 'displaces',
        'except-routes': 'displaces',
        'dead-letter-only': 'displaces',
        // The restored event is itself the oldest message.
        skip: ({ formName }) => (formName === 'seek' ? 'dropped' : 'displaces'),
        lossless: 'refused',
        'without-held': 'displaces',
      },
    },
    'a burst for a waiting consumer': {
      ...CONSUMED_AT_ONCE,
      // A window has stored its dead letter before the burst begins.
      concerns: (way, layout) => isSamePartition(way, layout) && way.formName !== 'window-dead-letter',
      expected: {
        applies: 'stored',
        'except-routes': 'stored',
        'dead-letter-only': 'stored',
        skip: 'stored',
        lossless: 'refused',
        'without-held': 'stored',
      },
    },
  },
  remoteRoom: {
    'a burst for a waiting consumer': {
      ...CONSUMED_AT_ONCE,
      concerns: isRemote,
      expected: { applies: 'stored', skip: 'stored', 'on-arrival': 'stored' },
    },
    ...eachFull<Form['remoteRoom']>({
      concerns: isRemote,
      expected: {
        applies: remotely('refused', 'stored'),
        skip: 'stored',
        'on-arrival': (way) => (isDeadLetter(way) ? 'declined' : 'stored'),
      },
    }),
    'a full queue that dead-letters what it refuses': {
      concerns: isRemote,
      target: PASSES_ON,
      prepare: fill(TARGET, 1),
      expected: { applies: remotely('passed on', 'diverted'), skip: 'stored', 'on-arrival': 'diverted' },
    },
    'a full queue that drops its oldest': {
      concerns: isRemote,
      target: ONE_PLACE,
      prepare: fill(TARGET, 1),
      expected: { applies: 'displaces', skip: 'displaces', 'on-arrival': 'displaces' },
    },
  },
  subscriberRoom: {
    'a full subscriber': {
      ...FULL['a queue at its length limit'],
      concerns: (way, layout) => way.isThroughTopic === true && isSamePartition(way, layout),
      expected: {
        applies: ({ formName }) => (FORMS[formName].room === 'lossless' ? 'refused' : 'declined'),
        skip: 'stored',
      },
    },
  },
  outbox: { 'a full outbox': { concerns: isRemote, limits: { outboxMessagesMax: 0 }, expected: REFUSES } },
  missingTarget: {
    'a missing queue': { prepare: deleteTarget, expected: { applies: 'declined', create: 'stored' } },
  },
  deletion: {
    'a queue that is being deleted': {
      concerns: isLocal,
      ...deletion(false),
      expected: {
        applies: (way) => (way.formName === 'dead-letter' ? 'stored' : 'declined'),
        skip: 'declined',
        reroute: 'declined',
      },
    },
    'a queue that is deleted while the message is in the outbox': {
      concerns: isRemote,
      impose: ({ partitions }) => (partitions.link = CUT),
      async meanwhile(scene) {
        // By then the caller has been told that the message is stored.
        await scene.partitions.pass(2100);
        await deleteTarget(scene);
        scene.partitions.link = WORKING;
      },
      expected: { applies: 'dropped', skip: 'dropped', reroute: 'dropped' },
    },
    'a queue whose deletion fails': {
      // An entry that does not wait for the deletion fails with it.
      concerns: (way, layout) => layout === 'one node' && way.inSource !== undefined && !way.isThroughTopic,
      ...deletion(true),
      expected: { applies: 'stored', skip: 'stored', reroute: 'stored' },
    },
  },
  logRules: {
    'a log whose protocol refuses the event': {
      concerns: ({ isThroughTopic }) => isThroughTopic === true,
      impose: (scene) => (scene.topicError = new BrokerError('invalid-argument', 'The topic needs a key')),
      expected: REFUSES,
    },
  },
};
