/* What must become true after every step. The next step begins only then. */
import { CLIENTS } from './clients/index.ts';
import { compare, Violation } from './compare.ts';
import { excuse } from './known-faults.ts';
import { hasStarted, SHARE_GROUP } from './model/kinds/kafka-share.ts';
import { QUOTA } from './model/capped.ts';
import { fillAt, fillOf } from './model/quota.ts';
import { routeName } from './model/kinds/routes.ts';
import { kindName } from './model/model.ts';
import { seenBy } from './model/views.ts';
import { backlogHolder } from './model/routes/move.ts';
import type { World } from './world/world.ts';
import { checkDeliveries, checkTestKit } from './test-kit.ts';

type Invariant = (world: World) => Promise<Violation | undefined>;

/** The broker keeps state in these queues, such as wills and deduplication ids. */
const STATE_QUEUES = /^mqtt\.~state$|^sns\..*\.fifo$/;

interface QueueCounts {
  readonly channel: string;
  readonly ready: number;
  readonly inFlight: number;
  readonly delayed: number;
}

export async function countQueues({ broker }: World): Promise<Map<string, QueueCounts>> {
  const { queues } = await broker.api<{ queues: QueueCounts[] }>('GET', '/queues');
  return new Map(queues.map((queue) => [queue.channel, queue]));
}

/** Each queue holds as many messages as in the model, and the broker's own queues hold none. The step `receive` compares their content. */
const queuesHoldTheirMessages: Invariant = async (world) => {
  const { model } = world;
  const counts = await countQueues(world);
  for (const queue of model.all().filter(({ name }) => model.kind(name).role === 'queue')) {
    const channel = model.channel(queue.name);
    if (!counts.has(channel) && model.kind(queue.name).define)
      return new Violation('lost', `${queue.name} no longer exists`);
    const { ready: available = 0, inFlight: held = 0, delayed = 0 } = counts.get(channel) ?? {};
    // A queue that cannot forward its messages delays them between its attempts.
    const isForwarding =
      model.kind(queue.name).forwards?.(queue, model) === true && model.ready(queue).length > 0;
    const ready = isForwarding ? available + delayed : available;
    const inFlight = held - model.copies(queue).filter(({ isLeased }) => isLeased).length;
    if (inFlight < 0) return new Violation('repeated', `${queue.name} has ended a lease early`);
    counts.delete(channel);
    const expected = model.ready(queue);
    const text = `${queue.name} has ${ready} ready, ${inFlight} in flight and ${delayed} delayed, but must have ${expected.length} ready`;
    if (ready + inFlight < expected.length) return new Violation('lost', text);
    if (ready + inFlight > expected.length && !expected.some((copy) => copy.mayRepeat))
      return new Violation('surplus', text);
    const mayHold = model.movers(queue).length > 0 || kindName(queue.name) === 'mqtt-session';
    if (inFlight > 0 && !mayHold) return new Violation('restless', text);
  }
  const busy = [...counts.values()].filter(
    ({ channel, ready, inFlight }) => ready + inFlight > 0 && !STATE_QUEUES.test(channel),
  );
  const backlogs = model
    .all('route')
    .filter(({ from }) => model.kind(from!).role === 'topic')
    .flatMap((route) => model.ready(route));
  if (busy.reduce((sum, { ready, inFlight }) => sum + ready + inFlight, 0) <= backlogs.length)
    return undefined;
  return new Violation(
    'restless',
    `Messages remain in ${JSON.stringify(busy, ['channel', 'ready', 'inFlight'])}`,
  );
};

const routesHaveCaughtUp: Invariant = async ({ broker, model }) => {
  for (const route of model.all('route')) {
    const isHeld = !model.has(route.from) || !model.has(route.to) || route.route?.paused === true;
    // The counts of the queues have shown the backlog of any other source.
    const isNews =
      model.kind(route.from!).role === 'log' || model.emptied.has(backlogHolder(route, model).name);
    if (isHeld || !isNews || model.copies(backlogHolder(route, model)).length > 0) continue;
    const { stats } = await broker.api<{ stats: { backlog?: number } }>(
      'GET',
      `/resources/route/${routeName(route, model)}`,
    );
    if (stats.backlog !== 0)
      return new Violation('restless', `${route.name} has a backlog of ${String(stats.backlog)}`);
  }
  return undefined;
};

const outboxesAreEmpty: Invariant = async ({ broker }) => {
  const count = await broker.countOutbox();
  return count === 0 ? undefined : new Violation('restless', `${count} messages wait for another partition`);
};

/** Reading changes no log, so a client reads each one whenever the model's copy has changed. */
const logsHoldTheirMessages: Invariant = async (world) => {
  const { model, readLogs, rules } = world;
  for (const log of model.all().filter(({ name }) => model.kind(name).role === 'log')) {
    const state = JSON.stringify([model.now, model.copies(log)]);
    if (readLogs.get(log.name) === state) continue;
    const via = model.kind(log.name).receivers![0]!;
    const expected = excuse(
      rules.faults,
      model.copies(log).map((copy) => seenBy(via, copy)),
    );
    // Retention can remove the record that a reader is about to fetch, so an error is tried again too.
    const violation = await CLIENTS[via].read!(world, log).then(async (received) => {
      const found = compare(log.name, expected, received);
      // The admin API only looks at a log.
      if (!found && via !== 'admin') await checkDeliveries(world, log, expected, received);
      return found;
    }, toViolation);
    if (violation) return violation;
    readLogs.set(log.name, state);
  }
  return undefined;
};

interface ShareGroupState {
  readonly offsets: readonly { readonly lag?: number }[];
  readonly locks?: readonly { readonly first: number; readonly last: number }[];
}

/** Each share group has as many unfinished records and as many locks as in the model. */
const shareGroupsHoldTheirRecords: Invariant = async ({ broker, model }) => {
  for (const group of model.all(SHARE_GROUP).filter((one) => hasStarted(one, model))) {
    const { offsets, locks = [] } = await broker.api<ShareGroupState>(
      'GET',
      `/resources/kafka-group/${group.name}`,
    );
    const lag = offsets.reduce((sum, one) => sum + (one.lag ?? 0), 0);
    const locked = locks.reduce((sum, { first, last }) => sum + last - first + 1, 0);
    const copies = model.copies(group);
    const held = copies.filter(({ isLeased }) => isLeased).length;
    const text = `${group.name} has a lag of ${lag} with ${locked} locks, but must have ${copies.length} with ${held}`;
    // The markers of transactions and aborted records count towards the lag until a fetch has passed them.
    const isExact = !model.transactional.has(group.from!);
    if (lag < copies.length) return new Violation('lost', text);
    if (lag > copies.length && isExact) return new Violation('surplus', text);
    if (locked !== held) return new Violation(locked < held ? 'repeated' : 'restless', text);
  }
  return undefined;
};

/** The nodes of a cluster learn of each other's bytes with a delay, and the next step must meet the quota as the model has it. */
const nodesKnowTheQuota: Invariant = async ({ broker, model }) => {
  if (model.cappedStores === 0) return undefined;
  for (const port of new Set([broker.controller.port('api'), broker.port('api')])) {
    const page = await broker.metricsAt(port);
    const used = Number(
      new RegExp(`storage_quota_used_bytes\\{.*"${QUOTA.name}".*\\} (\\S+)`).exec(page)?.[1],
    );
    if (Number.isNaN(used) || fillAt(used) !== fillOf(model))
      return new Violation(
        'misreported',
        `The quota counts ${used} bytes, but must be at '${fillOf(model)}'`,
      );
  }
  return undefined;
};

const INVARIANTS: readonly Invariant[] = [
  queuesHoldTheirMessages,
  routesHaveCaughtUp,
  outboxesAreEmpty,
  logsHoldTheirMessages,
  shareGroupsHoldTheirRecords,
  nodesKnowTheQuota,
  checkTestKit,
];

export function toViolation(error: unknown): Violation {
  return error instanceof Violation ? error : new Violation('error', String(error));
}

/** The answers of a cluster are not of one moment, and could all miss a message that is moving. So they must hold twice in a row. */
export function awaitInvariants(world: World): Promise<void> {
  const checks = world.broker.setup.isCluster ? [...INVARIANTS, ...INVARIANTS] : INVARIANTS;
  return world.untilNo(async () => {
    for (const invariant of checks) {
      const violation = await invariant(world).catch(toViolation);
      if (violation) return violation;
    }
    return undefined;
  });
}
