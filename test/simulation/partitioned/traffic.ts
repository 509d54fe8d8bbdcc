import type { ChannelName } from '../../../src/core/channel-name.js';
import type { OutgoingMessage } from '../../../src/core/message.js';
import type { Delivery, SendOptions, Settlement } from '../../../src/core/queue/types.js';
import { FIFO, PLAIN } from '../queues.js';
import { isStored, type Calls } from './calls.js';
import { AT_HOME, baseOf, DEAD, GROUP_MARK, SUBSCRIBED, TOPIC, WORK } from './channels.js';
import { keyOf, type Copy, type Ledger } from './ledger.js';
import type { Member } from './member.js';
import type { PartitionedWorld } from './world.js';

const SENT_TO = [PLAIN, FIFO, WORK, AT_HOME];
const TAKEN_FROM = [...SENT_TO, WORK, DEAD];
const LARGE_BYTES = 5000;
const SEND_TRIES = 3;

/** What clients do with messages, each call at any node. */
export class Traffic {
  readonly #world: PartitionedWorld;
  readonly #calls: Calls;
  readonly #ledger: Ledger;
  #batches = 0;
  /** The queue that somebody heard last to be made. */
  newest = DEAD;

  constructor(world: PartitionedWorld) {
    this.#world = world;
    this.#calls = world.calls;
    this.#ledger = world.ledger;
  }

  /** Calls at one node that do not wait for each other: some in one turn, some spread over a change of owner. */
  async pipeline(one: (member: Member) => Promise<void>): Promise<void> {
    const { random } = this.#world;
    const member = await this.#calls.anyMember();
    for (let left = 1 + random.below(4); left > 0 && member.answers; left--) {
      this.#calls.supervise(one(member));
      if (random.chance(0.7)) await this.#calls.pause(random.below(8));
    }
  }

  sends(): Promise<void> {
    const queue = this.#anyOf(SENT_TO);
    return this.pipeline((member) => this.send(member, this.#channelsOf(queue)));
  }

  /** One batch for queues of several partitions: one entry, or one in each. */
  spreadSends(together: boolean): Promise<void> {
    const first = this.#anyOf(SENT_TO);
    return this.pipeline((member) => {
      const others = SENT_TO.filter((queue) => queue !== first && this.#world.random.chance(0.7));
      const channels = [first, ...others].flatMap((queue) => this.#channelsOf(queue));
      return this.send(member, channels, { together });
    });
  }

  /** A message for each of these channels. */
  async send(member: Member, channels: readonly ChannelName[], options: SendOptions = {}): Promise<void> {
    const { random } = this.#world;
    const name = `m${this.#batches++}`;
    const copies = channels.map((channel, i) => ({ id: `${name}.${i}`, channel }));
    const isKnown =
      options.createMissing !== true &&
      SENT_TO.includes(baseOf(channels[0] as ChannelName)) &&
      random.chance(0.3);
    const messages = copies.map((copy) => ({
      ...this.#messageOf(copy),
      ...(isKnown && { dedupId: copy.id }),
    }));
    const queues = [...new Set(channels.map(baseOf))];
    const isWhole = options.together === true && queues.length > 1;
    const way = isWhole ? `${member.name} by ${String(queues[0])}` : member.name;
    const parts = (isWhole ? [undefined] : queues).map((queue) => {
      const batch = `${name} ${queue ?? ''}`;
      const own = copies.filter(({ channel }) => queue === undefined || baseOf(channel) === queue);
      return { batch, own, confirmed: this.#ledger.asked(batch, own, way, !isWhole) };
    });
    const what = `send ${name} to ${channels.join()} ${JSON.stringify(options)}`;
    for (let tries = 0; tries < (isKnown ? SEND_TRIES : 1); tries++) {
      const at = tries === 0 ? member : await this.#calls.anyMember();
      const outcomes = await this.#calls.make(at, what, (broker) => broker.send(messages, options));
      if (outcomes === undefined) continue;
      for (const { batch, own, confirmed } of parts) {
        if (!own.every((copy) => isStored(outcomes[copies.indexOf(copy)], what))) continue;
        if (tries === 0) confirmed();
        else this.#ledger.history.stored(batch);
      }
      outcomes.forEach(
        (one, i) => one.ok && one.sequence > 0 && this.#ledger.placed(copies[i] as Copy, one.sequence),
      );
      return;
    }
  }

  appends(): Promise<void> {
    return this.pipeline(async (member) => {
      const event = { id: `e${this.#batches++}`, channel: TOPIC };
      const copies = [event, ...SUBSCRIBED.map((channel) => ({ id: event.id, channel }))];
      const confirmed = this.#ledger.asked(event.id, copies, `${member.name} by ${TOPIC}`, false);
      const events = [this.#messageOf(event)];
      const [result] =
        (await this.#calls.make(member, `append ${event.id}`, (broker) => broker.append(events))) ?? [];
      if (result === undefined) return;
      confirmed();
      this.#ledger.placed(event, result.sequence);
    });
  }

  async receive(): Promise<void> {
    const { random } = this.#world;
    const request = { ...this.#terms(), max: 1 + random.below(8), waitMs: random.chance(0.4) ? 200 : 0 };
    const member = await this.#calls.anyMember();
    const found = await this.#calls.make(member, `receive of ${request.channel}`, (broker) =>
      broker.receive(request),
    );
    await this.#settle(found ?? []);
  }

  async consume(): Promise<void> {
    const { random } = this.#world;
    const member = await this.#calls.anyMember();
    await this.#calls.make(member, 'consume', async (broker) => {
      await member.node.placement.current();
      const consumer = broker.consume({
        ...this.#terms(),
        credit: 1 + random.below(6),
        onDeliveries: (deliveries) => this.#calls.supervise(this.#settle(deliveries)),
        onCancel: (reason) => member.cancelled(reason),
      });
      await new Promise<void>((resolve) => member.process.clock.after(50 + random.below(400), resolve));
      consumer.cancel();
    });
  }

  async #settle(deliveries: readonly Delivery[]): Promise<void> {
    const { random } = this.#world;
    // Bodies are not ours to keep.
    const keys = deliveries.map(keyOf);
    const tokens = deliveries.map(({ channel, sequence, attempt }) => ({ channel, sequence, attempt }));
    if (tokens[0] === undefined || random.chance(0.1)) return;
    const settlement = this.#settlementFor(tokens[0].channel);
    const { kind } = settlement;
    await this.#calls.pause(random.below(random.chance(0.3) ? 300 : 5));
    const member = await this.#calls.anyMember();
    if (kind === 'ack') this.#ledger.ackAsked(keys);
    if (kind === 'move') this.#ledger.mayLeave(keys);
    const durable = random.chance(0.7);
    const result = await this.#calls.make(member, `${kind} of ${keys.join()}`, (broker) =>
      broker.settle({ tokens, settlement, durable }),
    );
    if (result === undefined || !durable) return;
    const done = keys.filter((_, i) => !result.refused.includes(i));
    if (kind === 'ack') this.#ledger.acked(done);
    if (kind === 'move' || kind === 'reject') this.#ledger.left(done);
  }

  #settlementFor(channel: ChannelName): Settlement {
    const { random } = this.#world;
    if (channel !== DEAD && random.chance(0.3))
      return channel === WORK
        ? { kind: 'reject' }
        : { kind: 'move', channel: random.chance(0.5) ? DEAD : this.newest };
    if (random.chance(0.75)) return { kind: 'ack' };
    return random.chance(0.6) ? { kind: 'nack', to: 'origin' } : { kind: 'extend', leaseMs: 300 };
  }

  #terms(): { channel: ChannelName; handOut: { kind: 'lease'; leaseMs: number } } {
    const leaseMs = 100 + this.#world.random.below(700);
    return { channel: this.#anyOf(TAKEN_FROM), handOut: { kind: 'lease', leaseMs } };
  }

  #channelsOf(queue: ChannelName): readonly ChannelName[] {
    const { random } = this.#world;
    return Array.from({ length: random.chance(0.3) ? 2 : 1 }, () =>
      queue === FIFO ? (`${FIFO}${GROUP_MARK}${random.below(3)}` as ChannelName) : queue,
    );
  }

  #messageOf({ id, channel }: Copy): OutgoingMessage {
    const { random } = this.#world;
    const size = random.chance(0.01) ? LARGE_BYTES : random.below(100);
    return { channel, body: Buffer.from(`${id} ${'.'.repeat(size)}`) };
  }

  #anyOf(queues: readonly ChannelName[]): ChannelName {
    return queues[this.#world.random.below(queues.length)] as ChannelName;
  }
}
