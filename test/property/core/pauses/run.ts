import { vi } from 'vitest';
import type { Delivery } from '../../../../src/core/queue-types.ts';
import { LIMIT, PAUSE_MS, type Rule } from './rules.ts';
import type { ReceiverKind, Scenario } from './scenarios.ts';
import { GROUP, LEASE, NAMED_GROUPS, QUEUE, SOURCE, World } from './world.ts';

const WANTED = 8;
/** More than the receivers want and the limit allows together, so that every rule has something to drop. */
const SURPLUS = LIMIT + 3;
const LONG_MS = 3_600_000;
export const RECEIVERS: readonly ReceiverKind[] = ['consumer', 'waiting receives', 'group lock', 'nobody'];

interface Cell {
  readonly scenario: Scenario;
  readonly rule: Rule;
  readonly receiver: ReceiverKind;
}

/** The scenario without its pause. */
export function plain({ name, shared, prepare, wanted, isOneBurst }: Scenario): Scenario {
  return { name, shared, prepare, wanted, isOneBurst } as Scenario;
}

async function startReceivers(world: World, { scenario, receiver }: Cell, wanted: number): Promise<void> {
  const { broker, delivered } = world;
  const { selector } = scenario;
  if (receiver === 'consumer' && scenario.consume !== undefined) scenario.consume(world, wanted);
  else if (receiver === 'consumer') world.consume({ credit: wanted, selector });
  else if (receiver !== 'nobody') {
    const acquiring = { channel: QUEUE, group: GROUP, lockMs: LONG_MS, waitMs: 0 };
    const lock = receiver === 'group lock' ? await broker.groupLocks.acquire(acquiring) : undefined;
    for (let i = 0; i < wanted; i++)
      void broker
        .receive({ channel: QUEUE, max: 1, waitMs: LONG_MS, dispatchMode: LEASE, selector, lock })
        .then((deliveries) => delivered.push(...deliveries));
  }
  await world.quiet();
}

/** Runs a cell up to the middle of its pause. */
export async function runIntoPause(cell: Cell, isPausing: boolean): Promise<World> {
  vi.restoreAllMocks();
  const { scenario, rule, receiver } = cell;
  const { wanted = WANTED } = scenario;
  const isLocked = receiver === 'group lock';
  const world = await new World(scenario.journal).open({
    ...(isLocked && NAMED_GROUPS),
    ...scenario.shared,
    ...scenario.settings,
  });
  const { broker } = world;
  // A requeued message goes first, so there are only as many as the receivers want.
  const count = rule.arrival === 'requeue' ? wanted - 1 : wanted + SURPLUS;
  const ids = Array.from({ length: count }, (_, i) => `m${String(i).padStart(4, '0')}`);
  const requeued = rule.arrival === 'requeue' ? await world.hold(['held']) : [];
  const letters: Delivery[] = rule.arrival === 'dead letters' ? await world.hold(ids, SOURCE) : [];
  await scenario.prepare?.(world, isPausing);
  if (isLocked) world.target = GROUP;
  await broker.change([{ do: 'update-queue', channel: QUEUE, settings: rule.settings }]);
  await startReceivers(world, cell, wanted);

  const arrive = (from: number, to: number): Promise<unknown> =>
    rule.arrival === 'dead letters'
      ? broker.settle({ tokens: letters.slice(from, to), settlement: { kind: 'reject' } })
      : world.send(ids.slice(from, to), rule.policy && { policy: rule.policy }, rule.hasPriorities && 3);
  const firstBurst = scenario.isOneBurst === true ? count : wanted - LIMIT - 2;
  const arriving = arrive(0, firstBurst);
  world.isPaused = true;
  scenario.begin?.(world);
  await arriving;
  await world.quiet();
  if (firstBurst < count) await arrive(firstBurst, count);
  await world.quiet();
  // A broker whose leadership is in doubt refuses this call, and applies it later.
  await broker
    .settle({ tokens: requeued, settlement: { kind: 'nack', cause: 'failed', to: 'origin' } })
    .catch(() => undefined);
  await world.advance(PAUSE_MS);
  return world;
}

export async function run(cell: Cell, isPausing: boolean): ReturnType<World['outcome']> {
  const world = await runIntoPause(cell, isPausing);
  world.resume();
  await cell.scenario.end?.(world);
  await world.quiet();
  await world.advance(PAUSE_MS);
  await world.advance(PAUSE_MS);
  return world.outcome();
}
