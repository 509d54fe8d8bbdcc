/* What each step does to the broker. The model has already taken the step, and has predicted what the client sees. */
import { deleteIfEmpty } from './clients/amqp.ts';
import { replayArchive, replayTopic } from './clients/aws.ts';
import { readRetained } from './clients/mqtt.ts';
import { CLIENTS } from './clients/index.ts';
import { commitOffsets, consumeInGroup } from './clients/kafka.ts';
import { createSnapshot, seekSubscription } from './clients/pubsub.ts';
import { compare, formatMessage, Violation, type Received } from './compare.ts';
import { converse } from './conversations/index.ts';
import { playFlow } from './flows/index.ts';
import { countQueues } from './invariants.ts';
import { excuse } from './known-faults.ts';
import { kindName } from './model/model.ts';
import { drainingClient } from './model/routes/drain.ts';
import type { Prediction } from './model/steps.ts';
import { retire } from './races/retirement.ts';
import { startTraffic } from './races/traffic.ts';
import { EXPIRE_MINUTES, MINUTE_MS, type Send, type Step, type StepName } from './script.ts';
import {
  awaitShovels,
  createResource,
  declaration,
  deleteResource,
  editResource,
  purgeResource,
} from './world/resources.ts';
import { holdAndLeave, registerSchemas } from './world/route-steps.ts';
import type { World } from './world/world.ts';
import { checkDeliveries } from './test-kit.ts';

function raise(violation: Violation | undefined): void {
  if (violation) throw violation;
}

async function send(world: World, step: Send, { confirmed = [] }: Prediction): Promise<void> {
  // One refusal would fail a whole batch, and AMQP 1.0 has a link for each key.
  const isBatch =
    step.messages.length > 2 &&
    confirmed.every(Boolean) &&
    step.via !== 'amqp10' &&
    !step.messages.some(({ body }) => body?.includes('dots>'));
  for (const [i, answer] of (await CLIENTS[step.via].send!(world, { ...step, isBatch })).entries()) {
    const message = formatMessage(step.messages[i]!);
    if (answer !== true && confirmed[i])
      throw new Violation('refused', `${step.to} refused ${message}: ${answer}`);
    if (answer === true && !confirmed[i])
      throw new Violation('accepted', `${step.to} confirmed ${message}, which it must refuse`);
  }
}

async function receive(world: World, step: Step<'receive'>, prediction: Prediction): Promise<void> {
  const { model, broker, rules } = world;
  const expected = excuse(rules.faults, prediction.received!);
  const from = model.deleted.get(step.from) ?? model.get(step.from);
  const counts = expected.some((one) => one.mayRepeat)
    ? (await countQueues(world)).get(
        model.channel(model.has(from.name) ? model.real(from.name).name : from.name),
      )
    : undefined;
  const count = counts ? counts.ready + counts.inFlight : expected.length;
  const received: Received[] = [];
  await CLIENTS[step.via].receive!(world, {
    from,
    outcomes: step.outcomes,
    count,
    isPartial: step.count !== undefined,
    received,
  }).catch((error: unknown) => {
    if (error instanceof Violation) raise(compare(from.name, expected, received));
    throw error;
  });
  raise(compare(from.name, expected, received));
  if (model.has(from.name)) await checkDeliveries(world, from, expected, received);
  if (step.outcomes.includes('expire')) await broker.advance(EXPIRE_MINUTES * MINUTE_MS);
}

function seek(world: World, step: Step<'seek'>): Promise<void> {
  const { name, group, to } = step;
  if (kindName(name) === 'eventbridge-archive') return replayArchive(world, world.model.get(name));
  if (kindName(name) === 'sns-subscription') return replayTopic(world, world.model.get(name));
  if (group === undefined) return seekSubscription(world, step);
  return world.broker.api('POST', `/resources/kafka-group/${name}-${group}/reset-offsets`, {
    to: to === 'start' ? 'earliest' : 'latest',
  });
}

async function startAgain(world: World, config?: object): Promise<void> {
  await world.broker.start(config);
  world.readLogs.clear();
  world.connectProxies();
  await awaitShovels(world);
}

const ACTIONS: {
  readonly [Name in StepName]: (world: World, step: Step<Name>, prediction: Prediction) => Promise<void>;
} = {
  create: createResource,
  edit: editResource,
  delete: (world, { name, ifEmpty }) =>
    ifEmpty ? deleteIfEmpty(world, name) : deleteResource(world, world.model.deleted.get(name)!),
  retire,
  flow: playFlow,
  purge: (world, { name }) => purgeResource(world, world.model.get(name)),
  send,
  receive,
  consume: async (world, step, { received }) =>
    raise(
      compare(
        `${step.from} in group ${step.group}`,
        excuse(world.rules.faults, received!),
        await consumeInGroup(world, step),
      ),
    ),
  seek,
  converse,
  async redrive({ broker, model }, { from }) {
    const path = `/queues/${encodeURIComponent(model.channel(from))}/redrive`;
    let cursor: string | undefined;
    do ({ cursor } = await broker.api<{ cursor?: string }>('POST', path, { filter: {}, cursor }));
    while (cursor);
  },
  subscribe: async (world, { to }, { received = [] }) =>
    raise(compare(to, received, await readRetained(world, to, received.length))),
  snapshot: createSnapshot,
  select: async (world, { from, via }) =>
    raise(compare(from, [], await CLIENTS[via].select!(world, world.model.get(from)))),
  async offsets(world, step, prediction) {
    const offset = await commitOffsets(world, step);
    if (offset === prediction.offset) return;
    throw new Violation(
      offset < prediction.offset! ? 'repeated' : 'lost',
      `The group resumes at offset ${offset} instead of ${prediction.offset!}`,
    );
  },
  advance: ({ broker }, { minutes }) => broker.advance(minutes * MINUTE_MS),
  async network(world, { event }) {
    world.connectProxies();
    if (event !== 'target-up') world.proxies[event === 'source-cut' ? 'source' : 'target'].cut();
    await awaitShovels(world);
  },
  foresee: () => Promise.resolve(),
  async launch(world, step, prediction) {
    await createResource(world, step.resource);
    await send(world, step.send, prediction);
  },
  register: registerSchemas,
  async drain(world, { from, isInterrupted }, prediction) {
    if (isInterrupted) await holdAndLeave(world, from);
    const via = drainingClient(world.model, from);
    await receive(world, { do: 'receive', from, via, outcomes: ['ack'] }, prediction);
  },
  async restart(world, { declare, traffic, first, isSlow }) {
    world.cutClients();
    const checkTraffic = await startTraffic(world, traffic);
    world.connectProxies(false);
    if (first !== undefined) await world.broker.stopOne(first, isSlow);
    await world.broker.stop('SIGTERM');
    world.cutClients();
    await startAgain(world, declare && declaration(world, declare));
    await checkTraffic();
  },
  async kill(world, { after, traffic }, prediction) {
    const checkTraffic = await startTraffic(world, traffic);
    await world.broker.syncSettlements();
    if (after) await send(world, after, prediction);
    world.connectProxies(false);
    await world.broker.killLeader();
    world.cutClients();
    await startAgain(world);
    await checkTraffic();
  },
};

export async function perform<Name extends StepName>(
  world: World,
  step: Step<Name>,
  prediction: Prediction,
): Promise<void> {
  await ACTIONS[step.do](world, step, prediction);
  for (const name of world.model.vanished)
    await world.until(
      `the deletion of ${name}`,
      async () => !(await countQueues(world)).has(world.model.channel(name)),
    );
}
