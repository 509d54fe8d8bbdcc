/* The ways in which a lease ends without an acknowledgement. Each says what docs/reference/delivery.md promises for it. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { LeaseEndCause } from '../../../src/core/lease-ends.ts';
import { amqp } from '../../support/uniform-clients/amqp.ts';
import type { BrokerNode, Deployment } from '../../support/deployments/deployment.ts';
import { until } from '../../support/harness/patience.ts';
import type { Limit, Receiver } from './limits.ts';
import { each, LEASE_MS, post, type Trial } from './trial.ts';

export type Effect = 'counts' | 'counts unless it is the last' | 'does not count';
export type Place = 'one node' | 'RabbitMQ 4.3' | 'a cluster' | 'one partition';

/** For a call to reach a node, or a node to see that a socket has closed. If that takes longer, the way tests less but still passes. */
const REACH_MS = 700;
/** Longer than a share session waits before it doubts that a response has reached its member. */
const LATE_MS = 1_500;
const WAIT_MS = 20_000;
const QUEUE_AT_QUOTA = 'at-quota';
const QUOTA_BYTES = 1_000;
export const STORAGE_QUOTAS = [
  { name: 'small', channels: [`amqp.default.${QUEUE_AT_QUOTA}`], bytes: QUOTA_BYTES },
];

export interface Scene {
  readonly deployment: Deployment;
  /** In a cluster, it leads nothing. */
  readonly edge: BrokerNode;
  /** The leader of every queue and log. */
  readonly leader: BrokerNode;
  readonly trials: readonly Trial[];
}

export interface Way {
  readonly cause: LeaseEndCause;
  readonly name: string;
  readonly place: Place;
  readonly effect: Effect | ((limit: Limit) => Effect);
  readonly appliesTo?: (limit: Limit) => boolean;
  /** It fails the deliveries before the one that it ends by itself. */
  readonly failsEarlier?: true;
  end(scene: Scene): Promise<void>;
}

const hasDeadline = ({ leaseEndsWith }: Limit): boolean => leaseEndsWith !== 'connection';
const isLog = ({ queueOf }: Limit): boolean => queueOf === undefined;

const holding =
  (end: (receiver: Receiver) => unknown) =>
  ({ edge, trials }: Scene): Promise<void> =>
    each(trials, async (trial) => end(await trial.hold(edge)));

function timeOut({ edge, trials }: Scene): Promise<void> {
  return each(trials, async ({ name }) => {
    const client = await amqp.connect(edge);
    let isCancelled = false;
    const options = { arguments: { 'x-consumer-timeout': 100 } };
    await client.channel.consume(name, (message) => (isCancelled ||= message === null), options);
    await until('the consumer timeout', () => isCancelled);
    await client.close();
  });
}

/** The broker closes the channel of a consumer that publishes, without confirms, to a queue whose storage quota is used up. */
async function publishAtQuota({ edge, trials }: Scene): Promise<void> {
  const filler = await amqp.connect(edge);
  await filler.channel.assertQueue(QUEUE_AT_QUOTA);
  await filler.send(QUEUE_AT_QUOTA, [{ body: 'x'.repeat(2 * QUOTA_BYTES) }]);
  await filler.close();
  await each(trials, async ({ name }) => {
    const client = await amqp.connect(edge);
    let isClosed = false;
    client.channel.on('close', () => (isClosed = true));
    await client.channel.consume(name, () => client.channel.sendToQueue(QUEUE_AT_QUOTA, Buffer.from('copy')));
    await until('the close of the channel', () => isClosed);
    client.cut();
  });
}

const restart =
  (signal: NodeJS.Signals) =>
  async ({ deployment, edge, trials }: Scene): Promise<void> => {
    await each(trials, (trial) => trial.hold(edge));
    // A confirmed send shows that the deliveries are in the journal.
    await post(edge, '/api/v1/queues/sync/messages', { messages: [{ body: 'x' }] });
    await edge.end(signal);
    for (const trial of trials) trial.cut();
    await deployment.start();
  };

const endHoldersNode =
  (which: 'edge' | 'leader', signal: NodeJS.Signals) =>
  async (scene: Scene): Promise<void> => {
    await each(scene.trials, (trial) => trial.hold(scene[which]));
    await scene[which].end(signal);
    await cutWhenGone(scene, which);
  };

/** Waits until the cluster has noticed the node's end. */
async function cutWhenGone({ deployment, trials }: Scene, which: 'edge' | 'leader'): Promise<void> {
  for (const trial of trials) trial.cut();
  const living = deployment.nodes.find(({ pid }) => pid !== undefined)!;
  await deployment.until(`the ${which} to leave`, async () => {
    const status = await living.get<{ members: unknown[] }>('/api/v1/cluster');
    return status?.members.length === deployment.nodes.length - 1 && (await living.get('/ready'));
  });
}

/** Receivers wait on the edge, which crashes. Only then does each message become ready, when its holder on the leader fails it. */
const crashWhileWaiting =
  (leaseMs: number | undefined) =>
  async (scene: Scene): Promise<void> => {
    const { edge, leader, trials } = scene;
    const holders = new Map<Trial, Receiver>();
    await each(trials, async (trial) => {
      await trial.failDeliveries(leader, trial.before - 1);
      holders.set(trial, await trial.hold(leader));
      const waiting = await trial.open(edge, { isPushed: true, ...(leaseMs && { leaseMs }) });
      waiting.take(WAIT_MS).catch(() => undefined);
    });
    await sleep(REACH_MS);
    await edge.end();
    await each(trials, async (trial) => {
      await holders.get(trial)!.fail();
      await holders.get(trial)!.close();
    });
    await cutWhenGone(scene, 'edge');
  };

/** Resolves when the node has read what this process wrote to it before. */
async function caughtUp(node: BrokerNode): Promise<void> {
  await until(`an answer of ${node.name}`, () => node.get('/health'));
}

/** Receivers on the edge ask while the leader is frozen. `meanwhile` runs before it goes on, and `afterwards` gets their answers. */
const askFrozenLeader =
  (
    meanwhile: (asking: Pick<Scene, 'edge' | 'trials'>, taken: Promise<unknown>) => Promise<unknown>,
    afterwards: (taken: Promise<unknown>) => unknown,
  ) =>
  async ({ edge, leader, trials }: Scene): Promise<void> => {
    await each(trials, (trial) => trial.open(edge, { givesUpMs: REACH_MS }));
    leader.signal('SIGSTOP');
    const asking = trials.filter(({ error }) => error === undefined);
    const taken = Promise.allSettled(asking.map(({ receiver }) => receiver.take(0)));
    await meanwhile({ edge, trials: asking }, taken).finally(() => leader.signal('SIGCONT'));
    await afterwards(taken);
    for (const trial of trials) trial.cut();
  };

export const WAYS: readonly Way[] = [
  ...(['one node', 'a cluster'] as const).flatMap((place): Way[] => [
    {
      cause: 'failed',
      name: 'a failure',
      place,
      effect: 'counts',
      end: holding((one) => one.fail()),
    },
    {
      cause: 'expired',
      name: 'a deadline',
      place,
      effect: 'counts',
      appliesTo: hasDeadline,
      end: holding(() => undefined),
    },
    {
      cause: 'disconnected',
      name: 'a lost connection',
      place,
      effect: 'counts',
      appliesTo: ({ leaseEndsWith }) => leaseEndsWith !== 'deadline',
      end: holding((one) => one.cut()),
    },
  ]),
  ...(['one node', 'RabbitMQ 4.3'] as const).flatMap((place): Way[] => {
    const effect = ({ connector }: Limit): Effect =>
      place === 'RabbitMQ 4.3' && connector === 'amqp' ? 'does not count' : 'counts';
    return [
      {
        cause: 'returned',
        name: 'a return',
        place,
        effect,
        appliesTo: ({ returns }) => returns === true,
        end: holding((one) => one.release()),
      },
      {
        cause: 'timed-out',
        name: 'a consumer timeout',
        place,
        effect,
        appliesTo: ({ name }) => name === 'amqp',
        end: timeOut,
      },
    ];
  }),
  {
    cause: 'returned',
    name: 'the close of a session',
    place: 'one node',
    effect: 'does not count',
    appliesTo: ({ name }) => name === 'Service Bus session',
    end: holding((one) => one.close()),
  },
  {
    cause: 'refused',
    name: 'a close for a refused copy',
    place: 'one node',
    effect: 'counts unless it is the last',
    appliesTo: ({ name }) => name === 'amqp',
    end: publishAtQuota,
  },
  {
    cause: 'recalled',
    name: "an operator's release",
    place: 'one node',
    effect: 'does not count',
    appliesTo: (limit) => !isLog(limit),
    end: ({ edge, trials }) =>
      each(trials, async ({ limit, name }) => {
        const path = `/api/v1/queues/${encodeURIComponent(limit.queueOf!(name))}`;
        const taken = await post(edge, `${path}/receive`, { leaseMs: LEASE_MS.alone, waitMs: WAIT_MS });
        const receipts = (taken as { messages: { receipt: string }[] }).messages.map((one) => one.receipt);
        await post(edge, `${path}/settle`, { action: 'release', receipts });
      }),
  },
  ...(['SIGKILL', 'SIGTERM'] as const).map((signal): Way => ({
    cause: 'restarted',
    name: `a restart after ${signal}`,
    place: 'one node',
    effect: (limit) =>
      isLog(limit) || (signal === 'SIGTERM' && limit.name === 'Service Bus session')
        ? 'does not count'
        : 'counts unless it is the last',
    end: restart(signal),
  })),
  {
    cause: 'unsent',
    name: 'a receiver that gives up on a slow leader',
    place: 'a cluster',
    effect: 'does not count',
    end: askFrozenLeader(
      async ({ edge, trials }, taken) => {
        await sleep(REACH_MS);
        for (const trial of trials) trial.cut();
        // A delivery would count if the leader's answer reached the edge before the receiver's end.
        await taken;
        await caughtUp(edge);
        await sleep(REACH_MS);
      },
      () => sleep(REACH_MS),
    ),
  },
  {
    cause: 'unconfirmed',
    name: 'a lost connection after a late response',
    place: 'a cluster',
    effect: 'counts unless it is the last',
    appliesTo: isLog,
    end: askFrozenLeader(
      // The response is late by the edge's clock, which starts when it reads the fetch.
      ({ edge }) => caughtUp(edge).then(() => sleep(LATE_MS)),
      (taken) => taken,
    ),
  },
  ...(['a cluster', 'one partition'] as const).flatMap((place): Way[] => {
    const common = { cause: 'interrupted', place, effect: 'does not count' } as const;
    return [
      {
        ...common,
        name: 'a delivery to a node that has crashed',
        // A session has one receiver at a time.
        appliesTo: ({ name }) => name !== 'Service Bus session',
        failsEarlier: true,
        end: crashWhileWaiting(undefined),
      },
      {
        ...common,
        name: 'a deadline that passes before the crash is noticed',
        appliesTo: ({ connector }) => connector === 'aws',
        failsEarlier: true,
        end: crashWhileWaiting(1_000),
      },
      { ...common, name: "a stop of the holder's node", end: endHoldersNode('edge', 'SIGTERM') },
      { ...common, name: "a crash of the holder's node", end: endHoldersNode('edge', 'SIGKILL') },
      {
        ...common,
        name: "a crash of the leader, which is the holder's node",
        end: endHoldersNode('leader', 'SIGKILL'),
      },
    ];
  }),
];
