/* Consumers of an ordered queue take turns, through different nodes. Each leaves while it holds more than it has handled. */
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import type { AmqpClient, AmqpDelivery } from '../../support/uniform-clients/amqp.ts';
import type { Client, Consumer, Delivery } from '../../support/uniform-clients/client.ts';
import { ServiceBusClient } from '../../support/uniform-clients/service-bus.ts';
import { Violation } from '../compare.ts';
import type { Turns } from '../flow-script.ts';
import { Drain } from './drain.ts';
import { Ledger } from './ledger.ts';
import { createQueue, keyOf, PROTOCOLS, type Queue } from './queues.ts';
import type { Scene } from './scene.ts';
import { Sender } from './sender.ts';

const WAIT_MS = 20;
const PAUSES = 4;

interface Seat {
  readonly consumer: Consumer;
  /** Releases what the consumer holds, where the end of its connection does not. */
  leave(held: readonly Delivery[]): Promise<void>;
}

/** Undefined if another receiver has the session. */
async function takeSeat(
  client: Client,
  queue: Queue,
  prefetch: number,
  key: string,
): Promise<Seat | undefined> {
  if (queue.kind.hasSessions && client instanceof ServiceBusClient) {
    const consumer = await client
      .consume(queue.source, { prefetch, session: key })
      .catch((error: unknown) => {
        if ((error as { code?: string }).code !== 'SessionCannotBeLocked') throw error;
      });
    return consumer ? { consumer, leave: () => consumer.receiver.close() } : undefined;
  }
  const { hasLease } = queue.protocol.guarantees;
  const consumer = await client.consume(queue.source, { prefetch: hasLease ? 0 : prefetch });
  return {
    consumer,
    leave: async (held) => (hasLease && held.length > 0 ? consumer.release(held) : undefined),
  };
}

/** The rig's consumers follow each acknowledgement with a round trip, during which the deliveries on their way would arrive. */
function hasty(client: Client | AmqpClient, consumer: Consumer): Consumer {
  const ack = async (deliveries: readonly Delivery[]): Promise<void> => {
    if ('channel' in client) for (const { raw } of deliveries as AmqpDelivery[]) client.channel.ack(raw);
    // The close may reject the round trip.
    else consumer.ack(deliveries).catch(() => undefined);
  };
  return { ...consumer, ack };
}

/** rhea writes a settlement in a later turn, and amqplib's close of a connection can overtake the frames of its channels. */
async function close(client: Client | AmqpClient): Promise<void> {
  if ('channel' in client) await client.channel.close();
  else await nextTurn().then(nextTurn);
  await client.close();
}

class Rota {
  readonly #scene: Scene;
  readonly #flow: Turns;
  readonly #queue: Queue;
  readonly #ledger: Ledger;
  /** It counts a message when its acknowledgement has been sent. */
  handled = 0;

  constructor(scene: Scene, flow: Turns, queue: Queue, ledger: Ledger) {
    this.#scene = scene;
    this.#flow = flow;
    this.#queue = queue;
    this.#ledger = ledger;
  }

  get isDone(): boolean {
    return this.#scene.isOver || this.handled >= this.#flow.count;
  }

  async takeTurns(nodes: readonly number[]): Promise<void> {
    const { via, prefetch, keys, ending, isHasty } = this.#flow;
    for (let turn = 0; !this.isDone; turn++) {
      const endpoint = this.#scene.world.broker.endpointAt(nodes[turn % nodes.length]!);
      const client = await this.#scene.connect(PROTOCOLS[via]!, endpoint);
      const seat = await takeSeat(client, this.#queue, prefetch, keyOf(turn % keys));
      if (seat) await seat.leave(await this.#work(isHasty ? hasty(client, seat.consumer) : seat.consumer));
      else await sleep(WAIT_MS);
      if (ending === 'cut') client.cut();
      else await close(client);
    }
  }

  /** Returns the messages that it has taken and not handled. */
  async #work(consumer: Consumer): Promise<Delivery[]> {
    const { turn, prefetch, ending } = this.#flow;
    const numbers: number[] = [];
    const held: Delivery[] = [];
    while (numbers.length < turn && !this.isDone) {
      if (held.length === 0) held.push(...(await consumer.take(prefetch, WAIT_MS)));
      if (held.length > 0) numbers.push(await this.#handle(consumer, held.shift()!));
      // A session may be empty while others are not.
      else if (this.#queue.kind.hasSessions) break;
    }
    if (ending !== 'cancel') return held;
    await consumer.stop!();
    for (const delivery of [...held, ...consumer.untaken!()])
      numbers.push(await this.#handle(consumer, delivery));
    // The next consumer works meanwhile, so only the order within one turn is known.
    if (numbers.some((number, i) => number < numbers[i - 1]!))
      throw new Violation('reordered', `One consumer of ${this.#queue.name} got ${numbers.join(' ')}`);
    return [];
  }

  async #handle(consumer: Consumer, delivery: Delivery): Promise<number> {
    this.#ledger.consume(0, [delivery]);
    await consumer.ack([delivery]);
    this.handled++;
    return this.#ledger.histories[0]!.numberOf(delivery.body);
  }
}

/** No delivery may be counted during a pause. Those whose bodies were being read when it began come before the first count. */
async function interrupt(scene: Scene, { path, channel }: Queue, rota: Rota): Promise<void> {
  const { broker } = scene.world;
  const delivered = async (): Promise<number> =>
    (await broker.api<{ delivered: number }>('GET', `/queues/${encodeURIComponent(channel)}`)).delivered;
  for (let i = 0; i < PAUSES && !rota.isDone; i++) {
    await broker.api('POST', `${path}/pause`, {});
    const before = await delivered();
    await sleep(WAIT_MS);
    const during = (await delivered()) - before;
    await broker.api('POST', `${path}/resume`, {});
    if (during > 0)
      throw new Violation('restless', `${channel} made ${during} deliveries while it was paused`);
    await sleep(WAIT_MS);
  }
}

export async function turns(scene: Scene, flow: Turns): Promise<void> {
  const queue = await createQueue(scene, flow.queue, { name: scene.name });
  const ledger = new Ledger(scene.name, [{ name: queue.name, isOrdered: flow.ending !== 'cancel' }], flow);
  await new Sender(scene, queue, ledger).sendUpTo(flow.count, flow.batch);
  const rota = new Rota(scene, flow, queue, ledger);
  let active = flow.members.length;
  for (const nodes of flow.members) scene.inBackground(() => rota.takeTurns(nodes).then(() => active--));
  if (flow.isInterrupted) scene.inBackground(() => scene.toTheEnd(interrupt(scene, queue, rota)));
  let seen = 0;
  await scene.advanceUntil(
    () => active === 0,
    async () => seen < (seen = rota.handled),
    () => ledger.loss(),
  );
  await (await Drain.open(scene, ledger, [queue], { keys: flow.keys, take: flow.prefetch })).empty();
}
