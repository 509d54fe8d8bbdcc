/* Shapes whose steps are flows: limits under running consumers, wide fan-outs, stalls, hand-overs, departures and changes of settings. */
import type { Course, FlowPlan, Limit, Turns } from '../../flow-script.ts';
import { allChanges, queuesFor, statesFor } from '../../flows/changes/change.ts';
import { allReconfigurations } from '../../flows/changes/reconfiguration.ts';
import { LEAVERS } from '../../flows/departure.ts';
import { READERS } from '../../flows/planned-move.ts';
import { QUEUE_KINDS, RABBITMQ_CLIENTS } from '../../flows/queues.ts';
import { FLOW_SETTINGS, MESSAGES_PER_SECOND, NARROW_BYTES } from '../../flows/setups.ts';
import { WAY_FAMILIES, WAYS } from '../../flows/ways/index.ts';
import { WIDE } from '../../flows/wide.ts';
import type { Setup } from '../../script.ts';
import type { Builder } from '../builder.ts';

type Family = keyof typeof WAY_FAMILIES;

const FAMILIES = Object.keys(WAY_FAMILIES) as Family[];
const LIMITS_BY_DEFAULT: readonly Limit[] = ['quota', 'alarm'];
const SQUEEZES_PER_SCRIPT = 6;
const CHANGES_PER_SCRIPT = 25;
/** Longer than the pause before any move is tried again. */
const RETRY_HOLD_MS = 1_200;

function add(b: Builder, draw: () => FlowPlan): void {
  b.attempt(() => ({ do: 'flow', name: b.newName('flow'), ...draw() }));
}

/** Up to `count` different values. */
function sample<T>(b: Builder, values: readonly T[], count: number): T[] {
  const left = [...values];
  return b.several([Math.min(count, left.length)], () => left.splice(b.pick([...left.keys()]), 1)[0]!);
}

function course(b: Builder, way: string, into: string, froms = WAYS[way]!.from): Course {
  const { staging } = WAYS[way]!;
  const isStaged = staging === 'required' || (staging === 'optional' && b.oneIn(2));
  return { way, into, from: froms && b.pick(froms), isStaged: isStaged || undefined };
}

const waysAt = (limit: Limit, ways = WAYS): string[] =>
  Object.keys(ways).filter((way) => (ways[way]!.limits ?? LIMITS_BY_DEFAULT).includes(limit));

const endsAt = (limit: Limit, way: string): string[] =>
  WAYS[way]!.into.filter((kind) => limit !== 'full' || QUEUE_KINDS[kind]!.canBeBounded);

export const LIMIT_VARIETIES = [
  ...FAMILIES.flatMap((family) => [`quota ${family}`, `alarm ${family}`]),
  'full',
];

export function limitSettings(variety: string): Setup['settings'] {
  if (variety.startsWith('alarm')) return FLOW_SETTINGS.alarm;
  return variety === 'quota mqtt' ? FLOW_SETTINGS.bridged : FLOW_SETTINGS.roomy;
}

export function limits(b: Builder, variety: string): void {
  const [limit, family] = variety.split(' ') as [Limit, Family | undefined];
  for (const way of sample(b, waysAt(limit, family && WAY_FAMILIES[family]), SQUEEZES_PER_SCRIPT))
    add(b, () => {
      const bytes = b.pick([1000, 3000, 3000, 9000]);
      return {
        is: 'squeeze',
        limit,
        ...course(b, way, b.pick(endsAt(limit, way))),
        count: Math.ceil((b.pick([3, 4]) * NARROW_BYTES) / bytes) + 10,
        bytes,
        keys: b.pick([1, 2, 3]),
        batch: b.pick([1, 3, 10]),
        isHigh: (limit === 'alarm' && b.oneIn(2)) || undefined,
        holdMs: b.pick([0, 50, 300]),
        take: b.pick([1, 3, 10]),
        pauseMs: b.pick([0, 2, 10]),
      };
    });
}

export const WIDE_VARIETIES = FAMILIES.filter((family) => WIDE.some(([way]) => way in WAY_FAMILIES[family]));

export const wideSettings = (family: string): Setup['settings'] =>
  family === 'mqtt' ? FLOW_SETTINGS.bridged : FLOW_SETTINGS.roomy;

export function wideFanOut(b: Builder, family: string): void {
  const rows = WIDE.filter(([way]) => way in WAY_FAMILIES[family as Family]);
  for (const [way, into, sizes, froms] of sample(b, rows, 2))
    add(b, () => {
      const size = b.pick(sizes);
      const narrowAt = b.pick([0, size.width >> 1, size.width - 1, size.width - 1]);
      return {
        is: 'fanOut',
        ...course(b, way, into, froms),
        ...size,
        narrowAt,
        holdMs: b.pick([0, RETRY_HOLD_MS]),
      };
    });
}

export function stalledConsumer(b: Builder): void {
  const amqpQueues = sample(b, ['classic', 'quorum', 'amqp-groups'], 2);
  for (const queue of [...amqpQueues, b.pick(['servicebus', 'subscription'])])
    add(b, () => {
      const { clients } = QUEUE_KINDS[queue]!;
      return {
        is: 'stall',
        queue,
        stalled: b.pick(amqpQueues.includes(queue) ? [...clients, 'stomp-ws'] : clients),
        healthy: b.pick(clients),
        ttlOf: b.pick(['message', 'queue']),
        isPushed: b.oneIn(2) || undefined,
      };
    });
}

const TURN_QUEUES: Readonly<Record<string, readonly string[]>> = {
  single: ['classic-single', 'quorum-single', 'classic-single', 'amqp-groups'],
  keys: ['sqs-fifo', 'pubsub-ordered', 'servicebus-sessions', 'subscription-sessions', 'mqtt'],
};

export const TURN_VARIETIES = Object.keys(TURN_QUEUES);

function drawTurns(b: Builder, queue: string): Turns {
  const via = b.pick(QUEUE_KINDS[queue]!.clients);
  const endsWithConnection = via === 'mqtt' || RABBITMQ_CLIENTS.some((one) => one === via);
  // Only a consumer of all groups sees the order within its turn.
  const canCancel = via === 'amqp' && queue.endsWith('-single');
  const ending = b.pick([
    'close',
    'close',
    endsWithConnection ? 'cut' : 'close',
    canCancel ? 'cancel' : 'close',
  ]);
  // A cut would lose the acknowledgements that the broker has not read.
  const isHasty = endsWithConnection && ending !== 'cut' && !b.oneIn(4);
  const turn = b.pick(isHasty ? [7, 15, 25] : [3, 7]);
  return {
    is: 'turns',
    queue,
    via,
    // A second connection would take an MQTT session over.
    members: b.several(via === 'mqtt' ? [1] : [2, 3], () => b.pick([[0, 1], [1, 0], [0, 1], [0], [1]])),
    prefetch: b.pick([1, 10, 10]),
    turn,
    ending,
    isHasty: isHasty || undefined,
    isInterrupted: turn === 7 || undefined,
    count: turn * (isHasty ? 20 : 8),
    bytes: 50,
    keys: b.pick([1, 2, 3]),
    batch: isHasty ? 50 : 10,
  };
}

export function takingTurns(b: Builder, variety: string): void {
  for (const queue of TURN_QUEUES[variety]!) add(b, () => drawTurns(b, queue));
}

/** A single node has no partitions to move, so its consumers take turns instead. */
export function plannedMove(b: Builder): void {
  if (!b.model.setup.isCluster) {
    add(b, () => drawTurns(b, b.pick(Object.values(TURN_QUEUES).flat())));
    return;
  }
  const readers = Object.keys(READERS);
  for (const consumers of [['pubsub-stream'], readers.filter((one) => one !== 'pubsub-stream')])
    add(b, () => ({
      is: 'plannedMove',
      consumers,
      leaves: b.pick(['clients', 'controller']),
      keys: b.pick([1, 3]),
    }));
}

export function departures(b: Builder, variety: string): void {
  const isThrottled = variety === 'throttled';
  for (const via of sample(b, Object.keys(LEAVERS), isThrottled ? 4 : Infinity))
    add(b, () => ({
      is: 'departure',
      via,
      count: isThrottled ? 2 * MESSAGES_PER_SECOND : b.pick([1, 10, 60]),
      gapMs: b.pick(isThrottled ? [0, 5, 5] : [0, 2, 2]),
      ending: b.pick(['goodbye', 'end', 'reset', 'reset']),
    }));
}

export function changes(b: Builder): void {
  for (const change of sample(b, allChanges(), CHANGES_PER_SCRIPT))
    add(b, () => {
      const queue = b.pick(queuesFor(change.setting));
      return { is: 'change', ...change, queue, state: b.pick(statesFor(change.setting, queue)) };
    });
}

/** The settings of one group can be combined, because its probes share a broker. */
export function reconfiguration(b: Builder): void {
  add(b, () => {
    const chosen = b.pick(allReconfigurations()).filter(() => !b.oneIn(3));
    return {
      is: 'reconfiguration',
      environment: Object.assign({}, ...chosen),
      signal: b.pick(['SIGTERM', 'SIGKILL']),
    };
  });
}
