import type { ChannelName } from '../../../src/core/channel-name.ts';
import type { OutgoingMessage } from '../../../src/core/message.ts';
import type { Delivery, LeaseToken, ReceiveRequest, Settlement } from '../../../src/core/queue-types.ts';
import type { SendOptions } from '../../../src/core/send-types.ts';
import { FIFO, PLAIN } from '../queues.ts';
import { isStored, type Calls } from './calls.ts';
import { ON_CONTROLLER, baseOf, DEAD, GROUP_SEPARATOR, SUBSCRIBED, TOPIC, WORK } from './channels.ts';
import { keyOf, type Copy, type Ledger } from './ledger.ts';
import type { Member } from './member.ts';
import type { PartitionedWorld } from './world.ts';
import { BrokerError } from '../../../src/core/errors.ts';

const SEND = { form: 'send' } as const;
const SENT_TO = [PLAIN, FIFO, WORK, ON_CONTROLLER];
const TAKEN_FROM = [...SENT_TO, WORK, DEAD];
const LARGE_BYTES = 5000;
const SEND_TRIES = 3;
const BURST_SENDS = 4;

const ENDLESS = { kind: 'lease', leaseMs: 0 } as const;

const tokenOf = ({ channel, sequence, attempt }: Delivery): LeaseToken => ({ channel, sequence, attempt });

/** Clients that send, receive and settle messages, with each call at a random node. */
export class Traffic {
  readonly #world: PartitionedWorld;
  readonly #calls: Calls;
  readonly #ledger: Ledger;
  #batches = 0;

  constructor(world: PartitionedWorld) {
    this.#world = world;
    this.#calls = world.calls;
    this.#ledger = world.ledger;
  }

  /** Makes pipelined calls at one node. Some are made in one tick, and some are spread over a change of leader. */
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

  /** Sends a quick series of batches to a queue of this partition. */
  async burst(partition: number): Promise<void> {
    const member = await this.#calls.anyMember();
    const queue = SENT_TO.find((one) => member.node.access.catalog.queueAt(one)?.partition === partition);
    for (let i = 0; i < BURST_SENDS && queue !== undefined; i++) {
      // This makes the call take another path to the leader.
      const options =
        i === 0 ? ({ form: 'move', acks: [], allOrNothing: false, onlyAsLeader: false } as const) : SEND;
      this.#calls.supervise(this.send(member, this.#channelsOf(queue), options));
      await this.#calls.pause(this.#world.random.below(1 + 2 * i));
    }
  }

  /** Sends one batch to queues of several partitions, either as one entry (`together`) or as one entry in each. */
  spreadSends(together: boolean): Promise<void> {
    const first = this.#anyOf(SENT_TO);
    return this.pipeline((member) => {
      const others = SENT_TO.filter((queue) => queue !== first && this.#world.random.chance(0.7));
      const channels = [first, ...others].flatMap((queue) => this.#channelsOf(queue));
      return this.send(member, channels, { form: 'send', together });
    });
  }

  /** Sends one message to each of these channels. */
  async send(member: Member, channels: readonly ChannelName[], options: SendOptions = SEND): Promise<void> {
    const { random } = this.#world;
    const name = `m${this.#batches++}`;
    const copies = channels.map((channel, i) => ({ id: `${name}.${i}`, channel }));
    const hasDedupIds =
      options.createMissing !== true &&
      options.acks === undefined &&
      SENT_TO.includes(baseOf(channels[0] as ChannelName)) &&
      random.chance(0.3);
    const messages = copies.map((copy) => ({
      ...this.#messageOf(copy),
      ...(hasDedupIds && { dedupId: copy.id }),
    }));
    const queues = [...new Set(channels.map(baseOf))];
    const source = options.acks?.[0]?.channel ?? queues[0];
    const isWhole = options.together === true && queues.some((queue) => queue !== source);
    const way = isWhole ? `${member.name} by ${source}` : member.name;
    const parts = (isWhole ? [undefined] : queues).map((queue) => {
      const batch = `${name} ${queue ?? ''}`;
      const own = copies.filter(({ channel }) => queue === undefined || baseOf(channel) === queue);
      return { batch, own, confirmed: this.#ledger.asked(batch, own, way, !isWhole) };
    });
    const what = `send ${name} to ${channels.join()} ${JSON.stringify(options)}`;
    for (let tries = 0; tries < (hasDedupIds ? SEND_TRIES : 1); tries++) {
      const at = tries === 0 ? member : await this.#calls.anyMember();
      const outcomes = await this.#calls.make(at, what, (broker) =>
        broker.send(messages, options).catch((error: unknown) => {
          const { kind, errorCode } = BrokerError.from(error);
          if (!hasDedupIds && errorCode !== 'outcome-unknown') this.#ledger.refused(copies);
          if (kind === 'lease-lost' && options.acks !== undefined) return undefined;
          throw error;
        }),
      );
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
    await this.#settle(await this.#receive(request));
  }

  /**
   * Takes leases that never expire, and acknowledges them together with a send. Deliveries that never reach the client
   * must be requeued automatically.
   */
  async hold(): Promise<void> {
    const { random } = this.#world;
    const member = await this.#calls.anyMember();
    const request = {
      channel: this.#anyOf([PLAIN, ON_CONTROLLER]),
      max: 3,
      waitMs: 200,
      dispatchMode: ENDLESS,
    };
    const found = await this.#calls.make(member, `hold of ${request.channel}`, (broker) =>
      broker.receive(request),
    );
    if (found === undefined || found.length === 0) return;
    const [keys, acks] = [found.map(keyOf), found.map(tokenOf)];
    await this.#calls.pause(random.below(200));
    this.#ledger.ackAsked(keys);
    if (member.answers)
      await this.send(member, [WORK], {
        acks,
        together: true,
        form: 'move',
        allOrNothing: false,
        onlyAsLeader: false,
      });
    while (member.isServing && !member.process.clock.ended) {
      const back = { tokens: acks, settlement: { kind: 'nack', cause: 'failed', to: 'origin' } } as const;
      if (await this.#calls.make(member, `requeue of ${keys.join()}`, (broker) => broker.settle(back)))
        return;
      await this.#calls.pause(100);
    }
  }

  /**
   * Receives messages from `from` or a random queue, and settles them as soon as the change that the settlement relies
   * on is confirmed.
   */
  async settleAfter(
    change: () => Promise<boolean>,
    settlement: Settlement,
    from?: ChannelName,
  ): Promise<void> {
    const dispatchMode = { kind: 'lease', leaseMs: 1000 } as const;
    const found = await this.#receive({
      channel: from ?? this.#anyOf(SENT_TO),
      max: 2,
      waitMs: 100,
      dispatchMode,
    });
    const keys = found.map(keyOf);
    if (keys.length > 0 && (await change())) await this.#settleSo(keys, found, settlement);
  }

  async consume(): Promise<void> {
    const { random } = this.#world;
    const member = await this.#calls.anyMember();
    await this.#calls.make(member, 'consume', async (broker) => {
      await member.node.placement.current();
      const received = this.#world.inTime.receiving(member);
      const consumer = broker.consume({
        ...this.#terms(),
        credit: 1 + random.below(6),
        onDeliveries: (deliveries) => {
          received(deliveries);
          this.#calls.supervise(this.#settle(deliveries));
        },
        onCancel: (reason) => member.cancelled(reason),
      });
      await new Promise<void>((resolve) => member.process.clock.after(50 + random.below(400), resolve));
      consumer.cancel();
    });
  }

  async #receive(request: ReceiveRequest): Promise<readonly Delivery[]> {
    const member = await this.#calls.anyMember();
    const received = this.#world.inTime.receiving(member);
    const deliveries = await this.#calls.make(member, `receive of ${request.channel}`, (broker) =>
      broker.receive(request),
    );
    received(deliveries ?? []);
    return deliveries ?? [];
  }

  async #settle(deliveries: readonly Delivery[]): Promise<void> {
    const { random } = this.#world;
    // Read the keys now, because the bodies must not be kept.
    const keys = deliveries.map(keyOf);
    if (deliveries[0] === undefined || random.chance(0.1)) return;
    await this.#calls.pause(random.below(random.chance(0.3) ? 300 : 5));
    await this.#settleSo(keys, deliveries, this.#settlementFor(deliveries[0].channel));
  }

  async #settleSo(
    keys: readonly string[],
    deliveries: readonly Delivery[],
    settlement: Settlement,
  ): Promise<void> {
    const member = await this.#calls.anyMember();
    const { kind } = settlement;
    if (kind === 'ack') this.#ledger.ackAsked(keys);
    if (kind === 'move' || kind === 'reject') this.#ledger.mayLeave(keys);
    const durable = this.#world.random.chance(0.7);
    const what = `${kind} of ${keys.join()}`;
    const check = this.#world.inTime.settling(member, deliveries, what);
    const result = await this.#calls.make(member, what, (broker) =>
      broker.settle({ tokens: deliveries.map(tokenOf), settlement, durable }).catch((error: unknown) => {
        if (BrokerError.from(error).kind === 'lease-lost' && this.#world.inTime.hasLostLeases(member))
          return undefined;
        throw error;
      }),
    );
    // A wrong clock is corrected, so the check cannot read it.
    if (result !== undefined && this.#world.wrongClock === undefined) check(result.refused);
    if (result === undefined || !durable) return;
    const done = keys.filter((_, i) => !result.refused.includes(i));
    if (kind === 'ack') this.#ledger.acked(done);
    if (kind === 'move' || kind === 'reject') this.#ledger.left(done);
  }

  #settlementFor(channel: ChannelName): Settlement {
    const { random } = this.#world;
    if (channel !== DEAD && random.chance(0.3))
      return channel === WORK ? { kind: 'reject' } : { kind: 'move', channel: DEAD };
    if (random.chance(0.75)) return { kind: 'ack' };
    return random.chance(0.6)
      ? { kind: 'nack', cause: 'failed', to: 'origin' }
      : { kind: 'extend', leaseMs: 300 };
  }

  #terms(): { channel: ChannelName; dispatchMode: { kind: 'lease'; leaseMs: number } } {
    const leaseMs = 100 + this.#world.random.below(700);
    return { channel: this.#anyOf(TAKEN_FROM), dispatchMode: { kind: 'lease', leaseMs } };
  }

  #channelsOf(queue: ChannelName): readonly ChannelName[] {
    const { random } = this.#world;
    return Array.from({ length: random.chance(0.3) ? 2 : 1 }, () =>
      queue === FIFO ? (`${FIFO}${GROUP_SEPARATOR}${random.below(3)}` as ChannelName) : queue,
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
