/* Clients that are busy while the broker stops. */
import { setTimeout as sleep } from 'node:timers/promises';
import { amqp } from '../../support/uniform-clients/amqp.ts';
import { amqp10 } from '../../support/uniform-clients/amqp10.ts';
import type { Protocol } from '../../support/uniform-clients/client.ts';
import { kafka } from '../../support/uniform-clients/kafka.ts';
import type {
  MqttConnection,
  MqttDelivery,
  MqttOptions,
} from '../../support/uniform-clients/mqtt-connection.ts';
import { mqtt, persistent } from '../../support/uniform-clients/mqtt.ts';
import { native } from '../../support/uniform-clients/native.ts';
import { pubSub } from '../../support/uniform-clients/pubsub.ts';
import { serviceBus } from '../../support/uniform-clients/service-bus.ts';
import { sqs } from '../../support/uniform-clients/sqs.ts';
import { stomp } from '../../support/uniform-clients/stomp.ts';
import { History } from '../../support/history/history.ts';
import type { Relay, Sender, Traffic, Worker } from '../race-script.ts';
import type { World } from '../world/world.ts';
import { collect, consumeAll, sendRecorded } from './accounts.ts';
import { RELAY_KINDS, type RelayConnection } from './relay-clients.ts';

const SENDER_PROTOCOLS: Readonly<Record<Sender['via'], Protocol>> = {
  sqs,
  pubsub: pubSub,
  amqp,
  amqp10,
  stomp,
  servicebus: serviceBus,
  kafka,
  mqtt,
  native,
};
const SENDER_BATCH = 5;

interface Flow {
  /** Resolves when it is in full swing. */
  start?(): Promise<void>;
  /** After the restart, it finds every confirmed message and removes its resources. */
  check(): Promise<void>;
}

async function checkQueues(
  world: World,
  { protocol, queues }: { readonly protocol: Protocol; readonly queues: readonly string[] },
  history: History,
  record: 'deliver' | 'consume',
): Promise<void> {
  await world.use(protocol, async (client) =>
    collect(world, history, await consumeAll(client, queues), record),
  );
  await world.use(protocol, (client) => Promise.all(queues.map((queue) => client.remove(queue))));
}

/** Resolves when it has passed a message on. It ends with either connection, as a careful application does. */
async function startRelay(world: World, relay: Relay, from: string, to: string): Promise<void> {
  const { via, prefetch, workMs = 0 } = relay;
  const open = (client: Relay['via'], queue?: string): Promise<RelayConnection> =>
    world.connect({
      connect: (endpoint) =>
        RELAY_KINDS[client].open(endpoint, queue === undefined ? undefined : { queue, prefetch }),
    });
  const reader = await open(via, from);
  const writer = relay.to === undefined ? reader : await open(relay.to);
  const publish = await writer.publisher(to);
  let end: Error | undefined;
  let taken = 0;
  let passed = 0;
  for (const { lifetime } of [reader, writer]) lifetime.onEnd((reason) => (end ??= reason));
  const passOn = async (body: Buffer, ack: () => void): Promise<void> => {
    if (workMs > 0) await sleep(taken++ % workMs);
    const writing = end === undefined && publish(body);
    if (!(typeof writing === 'boolean' ? writing : await writing) || end !== undefined) return;
    ack();
    passed++;
  };
  // A library throws once it has begun to close.
  await reader.consume(
    (body, ack) => void passOn(body, ack).catch((error: unknown) => (end ??= error as Error)),
  );
  await world.until(`the first copy in ${to}`, () => {
    if (end !== undefined) throw end;
    return passed > 0;
  });
}

async function prepareRelay(world: World, relay: Relay): Promise<Flow> {
  const { name, via, prefetch } = relay;
  const { protocol } = RELAY_KINDS[via];
  const history = new History(name);
  const queues = [`${name}-a`, `${name}-b`] as const;
  await world.use(protocol, async (client) => {
    for (const queue of queues) {
      await client.create(queue, { leaseMs: 5_000 });
      await sendRecorded(history, 2 * prefetch, (messages) => client.send(queue, messages));
    }
  });
  return {
    async start() {
      await Promise.all([
        startRelay(world, relay, queues[0], queues[1]),
        startRelay(world, relay, queues[1], queues[0]),
      ]);
    },
    // A relay that was stopped between its two requests leaves a message in both queues.
    check: () => checkQueues(world, { protocol, queues }, history, 'deliver'),
  };
}

async function prepareSender(world: World, { name, via }: Sender): Promise<Flow> {
  const protocol = SENDER_PROTOCOLS[via];
  const history = new History(name);
  const client = await world.connect(protocol);
  const send = (): Promise<void> =>
    sendRecorded(history, SENDER_BATCH, (messages) => client.send(name, messages));
  const keepSending = async (): Promise<never> => {
    for (;;) await send();
  };
  let failure: Promise<unknown> | undefined;
  await client.create(name);
  return {
    async start() {
      await send();
      failure = keepSending().catch(() => undefined);
    },
    async check() {
      await failure;
      await checkQueues(world, { protocol, queues: [name] }, history, 'consume');
    },
  };
}

async function prepareWorker(world: World, worker: Worker): Promise<Flow> {
  const { name, qos, holds, acks = 0, other, disconnects } = worker;
  const filter = `$share/${name}/${name}`;
  const history = new History(name);
  const own = persistent(name, holds);
  const others: MqttOptions = other === 'persistent' ? persistent(`${name}-other`, holds) : {};
  const client = await world.connect(mqtt);
  const member = await client.open(own);
  const held: MqttDelivery[] = [];
  await member.subscribe(filter, qos);
  await sendRecorded(history, holds, (messages) =>
    client.send(
      name,
      messages.map((message) => ({ ...message, qos })),
    ),
  );
  await world.until(`the messages of ${name}`, () => held.push(...member.inbox.untaken()) === holds);
  if (other) await (await client.open(others)).subscribe(filter);
  await member.unsubscribe(filter);
  for (const { body } of held.slice(0, acks)) history.acking(history.numberOf(body));
  await member.ack(held.slice(0, acks));
  if (disconnects) await member.close();
  const consumerOf = (connection: MqttConnection) => ({
    take: connection.inbox.take,
    ack: (deliveries: readonly MqttDelivery[]) => connection.ack(deliveries),
  });
  return {
    check: () =>
      world.use(mqtt, async (after) => {
        const members = [await after.open(own), await after.open(others)];
        if (other === 'clean') await members[1]!.subscribe(filter);
        await collect(world, history, members.map(consumerOf), 'deliver');
        for (const clientId of [name, `${name}-other`]) await after.remove(clientId);
      }),
  };
}

function prepare(world: World, traffic: Traffic): Promise<Flow> {
  if (traffic.is === 'relay') return prepareRelay(world, traffic);
  return traffic.is === 'sender' ? prepareSender(world, traffic) : prepareWorker(world, traffic);
}

/** Resolves when all clients are busy, with the check to make once they are cut and the broker runs again. */
export async function startTraffic(
  world: World,
  traffic: readonly Traffic[] = [],
): Promise<() => Promise<void>> {
  const flows = await Promise.all(traffic.map((one) => prepare(world, one)));
  await Promise.all(flows.map(async (flow) => flow.start?.()));
  return async () => {
    await Promise.all(flows.map((flow) => flow.check()));
    world.cutClients();
  };
}
