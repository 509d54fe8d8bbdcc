/* Every way to store a message. The keys are the product's forms, so a new form needs a sample here. */
import { requireStored, WORKER_MOVE } from '../../../../src/connectors/kit/delivery/move.ts';
import type { ChannelName } from '../../../../src/core/channel-name.ts';
import { BrokerError } from '../../../../src/core/errors.ts';
import type { Amendment, FormName } from '../../../../src/core/queue/enqueue/forms.ts';
import type { DeadLetterSettings, Delivery, SendOutcome } from '../../../../src/core/queue-types.ts';
import type { AdmittedFanOut, SendOptions } from '../../../../src/core/send-types.ts';
import { batchOf } from '../../../support/core/batches.ts';
import { CUT, named, WORKING } from '../../../support/core/peer-brokers.ts';
import { createWindow, lease, settle, sharingFormat, WINDOW } from '../../../support/core/windows.ts';
import {
  BODY,
  SOURCE,
  SOURCE_PARTITION,
  TARGET,
  TOPIC,
  type Content,
  type Layout,
  type Scene,
} from './scene.ts';

/** The parts of a message that decide about its arrival. */
export type Part = 'delay' | 'ttl' | 'priority' | 'limit';

export interface Way {
  readonly amendments?: readonly Amendment[];
  /** Default: all. */
  readonly layouts?: readonly Layout[];
  /** The target gets its copy as a subscriber of the topic. */
  readonly isThroughTopic?: true;
  /** Why a copy that its queue does not take is dropped. Absent: its source keeps it, or its sender is told. */
  readonly dropsBecause?: string;
  /** No caller hears of a refusal. */
  readonly isUnattended?: true;
  /** The others are left behind. */
  readonly carries: readonly Part[];
  /** Puts the message into its source. */
  readonly stock?: (scene: Scene, content: Content) => Promise<unknown>;
  /** Whether the source still has the message. Absent: there is no source to remove it from. */
  readonly inSource?: (scene: Scene) => Promise<number>;
  /** Leases the message, if that is needed. Returns the call that stores it, which rejects if it is refused. */
  readonly begin: (scene: Scene, content: Content) => Promise<() => Promise<unknown>>;
}

const ALL: readonly Part[] = ['delay', 'ttl', 'priority', 'limit'];
const TRANSFER = { form: 'queue-transfer', allOrNothing: true, mayDrop: [] } as const;
const FEED = named('feed');
const TOPIC_GOES_ON = 'A topic goes on without a subscriber.';
const AS_SUBSCRIBER = { isThroughTopic: true, dropsBecause: TOPIC_GOES_ON, carries: ['priority'] } as const;

function checked(outcomes: readonly SendOutcome[]): readonly SendOutcome[] {
  requireStored(outcomes);
  return outcomes;
}

/** The source has every priority, in another scheme than most targets. */
function fromQueue(deadLetter?: DeadLetterSettings): Required<Pick<Way, 'stock' | 'inSource'>> {
  return {
    async stock(scene, { policy, ...content }) {
      const ordering = { lowest: 0, normal: 4, highest: 31 };
      await scene.partitions.queue(SOURCE, SOURCE_PARTITION, { deadLetter, ordering });
      const { delayMs: _delayMs, dueAt: _dueAt, ...undelayed } = policy ?? {};
      checked(
        await scene.broker.send([{ ...content, policy: undelayed, channel: SOURCE }], { form: 'send' }),
      );
    },
    inSource: (scene) => scene.count(SOURCE),
  };
}

function leased(
  store: (scene: Scene, deliveries: readonly Delivery[], content: Content) => Promise<unknown>,
): Way['begin'] {
  return async (scene, content) => {
    const deliveries = await scene.partitions.take(SOURCE);
    return () => store(scene, deliveries, content);
  };
}

function direct(store: (scene: Scene, content: Content) => Promise<unknown>): Way['begin'] {
  return (scene, content) => Promise.resolve(() => store(scene, content));
}

function send(options: SendOptions, ...amendments: Amendment[]): Way {
  const begin = direct(({ broker }, content) =>
    broker.send([{ ...content, channel: TARGET }], options).then(checked),
  );
  return { amendments, carries: ALL, begin };
}

/** A send that removes the leased message. */
function moved(form: object, amendments: readonly Amendment[], to = TARGET): Way {
  const begin = leased(({ broker }, acks, content) => {
    const copies = [{ ...content, channel: to }];
    const options = { ...form, acks, append: to === TOPIC ? copies : [] } as SendOptions;
    return broker.send(to === TOPIC ? [] : copies, options).then(checked);
  });
  return { ...fromQueue(), amendments, carries: ALL, begin, ...(to === TOPIC && AS_SUBSCRIBER) };
}

function delayEnded(options: object, amendments: readonly Amendment[]): Way {
  const begin = leased(async ({ broker }, acks, content) => {
    const form = { form: 'delay-ended', allOrNothing: false, onlyAsLeader: true, acks, ...options } as const;
    const outcomes = await broker.send([{ ...content, channel: TARGET }], form);
    // Only a queue that has dead-lettered its copy answers that it is full.
    return checked(outcomes.filter((one) => one.ok || one.error.kind !== 'limit'));
  });
  return { ...fromQueue(), amendments, carries: ALL, begin };
}

function deadLetter(settings: DeadLetterSettings, carries: readonly Part[]): Way {
  const begin = leased(({ broker }, tokens) => broker.settle({ tokens, settlement: { kind: 'reject' } }));
  return { ...fromQueue(settings), isUnattended: true, carries, begin };
}

function routed(channel: ChannelName, atLeastOnce: boolean): Way {
  const way = deadLetter({ target: { route: 'test:' }, reasons: ['rejected'], atLeastOnce }, ['priority']);
  return {
    ...way,
    ...(!atLeastOnce && { dropsBecause: 'Its queue has not asked for at-least-once.' }),
    ...(channel === TOPIC && AS_SUBSCRIBER),
    async stock(scene, content) {
      await way.stock!(scene, content);
      const copy = { channel, toLog: channel === TOPIC, priority: content.priority };
      // As an exchange does, it chooses among its targets.
      const router = Object.assign(() => [copy], { again: () => [] });
      scene.register((broker) => broker.registerRouter('test', router));
      scene.partitions.at(scene.targetPartition).registerRouter('test', router);
    },
  };
}

const logTransfer: Way = {
  carries: ALL,
  async stock({ partitions, broker }) {
    await partitions.log(FEED, SOURCE_PARTITION);
    broker.subscribe({ channel: FEED, start: { from: 'first' }, durable: 'route' }).close();
    await broker.append([{ channel: FEED, body: BODY }]);
  },
  inSource({ broker }) {
    const reader = broker.subscribe({ channel: FEED, start: { from: 'first' }, durable: 'route' });
    reader.close();
    return Promise.resolve(2 - reader.nextSequence!);
  },
  begin: direct(({ broker }, content) => {
    const positions = [{ channel: FEED, durable: 'route', first: 1, last: 1 }];
    return broker
      .send([{ ...content, channel: TARGET }], { ...TRANSFER, form: 'log-transfer', positions })
      .then(checked);
  }),
};

const take: Way = {
  ...fromQueue(),
  carries: ['priority', 'limit'],
  async begin({ broker }) {
    const orders = (await broker.peek(SOURCE, 1)).map(({ sequence, enqueuedAt }) => ({
      sequence,
      enqueuedAt,
      to: TARGET,
    }));
    return async () => {
      const [outcome] = await broker.take({ channel: SOURCE, orders, reason: 'a test', client: 'operator' });
      if (outcome?.status === 'failed') throw new BrokerError('unavailable', outcome.error);
    };
  },
};

const windowDeadLetter: Way = {
  ...AS_SUBSCRIBER,
  layouts: ['one node'],
  isUnattended: true,
  async stock(scene, content) {
    const format = sharingFormat();
    const windows = {
      ...format.windows!,
      deadLetterTarget: () => ({ log: TOPIC }),
      deadLetters: () => ({ messages: [{ ...content, channel: TOPIC }], end: 1 }),
    };
    await createWindow(scene.broker);
    scene.register((broker) => broker.registerTranslator('commas', Object.assign(format, { windows })));
    await scene.broker.batches.append(batchOf('a', { channel: WINDOW.channel }));
  },
  inSource: ({ broker }) => Promise.resolve(1 - broker.logStats(TOPIC)!.lastSequence),
  async begin({ broker }) {
    await lease(broker.batches, 'worker');
    // The dead letter is stored in a later turn, when the refusal is in force.
    const settled = settle(broker.batches, 'worker', 0, 'reject');
    return () => settled;
  },
};

const seek: Way = {
  layouts: ['one node', 'one partition'],
  carries: ['priority'],
  async stock({ partitions, broker }, content) {
    await partitions.log(FEED, SOURCE_PARTITION);
    await broker.append([{ ...content, channel: FEED }]);
  },
  begin: direct(({ broker }) =>
    broker.rewind({ queue: TARGET, log: FEED, wants: () => true, keeps: () => true, restoreMax: 1 }),
  ),
};

/** A confirmed send that has waited in its outbox. */
const intake: Way = {
  layouts: ['another partition'],
  dropsBecause: 'Its queue was deleted after the send was confirmed.',
  isUnattended: true,
  carries: ALL,
  inSource: ({ broker }) => Promise.resolve(broker.outboxMessages),
  async stock({ partitions, broker }, content) {
    partitions.link = CUT;
    await Promise.all([
      broker.send([{ ...content, channel: TARGET }], { form: 'send' }),
      partitions.pass(2100),
    ]);
  },
  begin: direct(({ partitions }) => Promise.resolve((partitions.link = WORKING))),
};

const WHOLE = 'all-or-nothing';
const TO_TARGET = { target: { channel: TARGET }, reasons: ['rejected'] } as const;

export const WAYS: Record<FormName, Record<string, Way>> = {
  send: {
    'a plain send': send({ form: 'send' }),
    'a send that creates its queue': send({ form: 'send', createMissing: true }, 'create-missing'),
    'a send of all or nothing': send({ form: 'send', allOrNothing: true }, WHOLE),
    'a part of a fan-out': send({ form: 'send', partOf: { hasRoom: false } as AdmittedFanOut }, 'part'),
    'a fan-out': {
      ...AS_SUBSCRIBER,
      begin: direct(({ broker }, content) => broker.append([{ ...content, channel: TOPIC }])),
    },
    'a fan-out of the events of a send': {
      ...AS_SUBSCRIBER,
      begin: direct(({ broker }, content) =>
        broker.send([], { form: 'send', append: [{ ...content, channel: TOPIC }] }),
      ),
    },
  },
  'independent-sends': { 'a send with a quota for each message': send({ form: 'independent-sends' }) },
  'checked-send': { 'a send whose sender has asked the quotas': send({ form: 'checked-send' }) },
  'leaving-send': { 'a send of a leaving node': send({ form: 'leaving-send' }) },
  shovel: { "a shovel's send": send({ form: 'shovel' }) },
  'shared-send': {
    'a shared send': send({ form: 'shared-send', acks: [] }),
    'a shared send with acks': moved({ form: 'shared-send', allOrNothing: true, onlyAsLeader: true }, [
      WHOLE,
      'with-acks',
    ]),
  },
  'shared-move': { 'a shared move': send({ form: 'shared-move', acks: [] }) },
  move: {
    'a send with acks': moved(WORKER_MOVE, [WHOLE]),
    'the last part of a move': moved({ ...WORKER_MOVE, partOf: { hasRoom: true } }, [
      WHOLE,
      'part-with-room',
    ]),
    'a fan-out with acks': moved(WORKER_MOVE, [WHOLE], TOPIC),
  },
  due: { 'a move that cannot wait': moved({ ...WORKER_MOVE, form: 'due' }, [WHOLE]) },
  'delay-ended': {
    'a move at the end of a delay': delayEnded({}, []),
    'a part of such a move': delayEnded({ partOf: { hasRoom: false } }, ['confirmed-part']),
  },
  transaction: { 'a transaction': moved({ form: 'transaction', allOrNothing: true }, [WHOLE]) },
  'queue-transfer': {
    'a transfer from a queue': moved(TRANSFER, []),
    'a fan-out of a transfer': moved(TRANSFER, [], TOPIC),
  },
  'log-transfer': { 'a transfer from a log': logTransfer },
  commit: {
    'a commit': {
      ...fromQueue(),
      carries: ALL,
      begin: leased(({ broker }, tokens, content) =>
        broker
          .commit({
            settlements: tokens.map((token) => ({ token, outcome: 'ack' })),
            sends: [{ ...content, channel: TARGET }],
          })
          .then(({ sent }) => sent),
      ),
    },
  },
  'commit-of-sends': {
    'a commit that only sends': {
      carries: ALL,
      begin: direct(({ broker }, content) =>
        broker.commit({ sends: [{ ...content, channel: TARGET }] }).then(({ sent }) => sent),
      ),
    },
  },
  settlement: {
    'a settlement that moves': {
      ...fromQueue(),
      carries: ['ttl', 'priority', 'limit'],
      begin: leased(({ broker }, tokens) =>
        broker.settle({ tokens, settlement: { kind: 'move', channel: TARGET }, durable: true }),
      ),
    },
  },
  take: { 'a take': take },
  'dead-letter': { 'a dead letter to a channel': deadLetter(TO_TARGET, ['ttl', 'priority']) },
  redrive: { 'a dead letter in order': deadLetter({ ...TO_TARGET, inOrder: true }, ['ttl', 'priority']) },
  'routed-dead-letter': {
    'a dead letter by a route': routed(TARGET, false),
    'a fan-out of a dead letter': routed(TOPIC, false),
  },
  'held-dead-letter': { 'an at-least-once dead letter': routed(TARGET, true) },
  'window-dead-letter': { "a fan-out of a window's dead letter": windowDeadLetter },
  seek: { 'a seek': seek },
  intake: { 'a message from an outbox': intake },
};

export interface NamedWay extends Way {
  readonly name: string;
  readonly formName: FormName;
}

export const ALL_WAYS: readonly NamedWay[] = Object.entries(WAYS).flatMap(([formName, ways]) =>
  Object.entries(ways).map(([name, way]) => ({ ...way, name, formName: formName as FormName })),
);
