import type { ChannelName } from '../../../src/core/channel-name.ts';
import { CONTROLLER } from '../../../src/core/ports/peer-partitions.ts';
import { TIMES } from '../base-process.ts';
import { Violation } from '../history.ts';
import type { Changes } from './changes.ts';
import { PROBE_PREFIX } from './channels.ts';
import type { Member } from './member.ts';
import type { PartitionedWorld } from './world.ts';

/** A send, a receive and an acknowledgement together take less than the node lease, so they cannot have waited for one. */
const PROBE_MS_MAX = 0.8 * TIMES.leaseMs;
const SETTLE_MS = 3 * TIMES.leaseMs;
const PAUSE_MS = 60;

/** Takes the controller's leader away and lets no node succeed it. Messages must flow on all other partitions meanwhile. */
export class Outage {
  /** While this is set, no node acquires the controller. */
  isOn = false;
  /** Whether other clients run too, so that the leader dies with changes that only some nodes have. */
  readonly isBusy: boolean;
  readonly #world: PartitionedWorld;
  readonly #changes: Changes;
  /** A queue in each partition except the controller. */
  readonly #queues = new Map<number, ChannelName>();

  constructor(world: PartitionedWorld, changes: Changes) {
    this.#world = world;
    this.#changes = changes;
    this.isBusy = world.random.chance(0.5);
  }

  async run(): Promise<void> {
    const world = this.#world;
    await world.passMs(SETTLE_MS);
    const leader = world.members.find(({ process }) => process.isLeader) as Member;
    const survivors = world.members.filter((one) => one !== leader);
    await world.finish(this.#createQueues(leader));
    await world.passMs(PAUSE_MS);
    const kept = survivors.flatMap(({ node }) => node.own.all());
    const keptNumbers = kept.map(({ number }) => number);

    await this.#remove(leader, survivors);
    await this.#probeFor(SETTLE_MS, survivors, keptNumbers);
    await this.#probeFor(TIMES.leaseMs, survivors, [...this.#queues.keys()]);
    await this.#doubtLeases();
    await this.#probeFor(TIMES.leaseMs, survivors, [...this.#queues.keys()]);
    if (world.members.some(({ process }) => process.isLeader)) throw new Error('the controller has a leader');

    this.isOn = false;
    if (world.random.chance(0.5)) return this.#changeWhileSplit(survivors);
    await this.#probeFor(SETTLE_MS, survivors, [...this.#queues.keys()]);
    const moved = kept.find(({ leadership }) => !leadership.held);
    if (moved !== undefined) throw new Violation(`partition ${moved.number} has left a node that survived`);
  }

  async #createQueues({ node }: Member): Promise<void> {
    for (let i = 0; this.#queues.size < this.#world.journals.length - 1; i++) {
      const channel = `${PROBE_PREFIX}${i}` as ChannelName;
      await node.broker.change([{ do: 'create-queue', channel }]);
      const partition = node.access.catalog.partitionOf({ queue: channel });
      if (partition !== CONTROLLER) this.#queues.set(partition, channel);
    }
  }

  async #remove({ name, process }: Member, survivors: readonly Member[]): Promise<void> {
    const world = this.#world;
    this.isOn = true;
    world.tell(`${name} goes, and the controller gets no other leader`);
    if (world.random.chance(0.3)) {
      world.calls.supervise(process.stop());
      return;
    }
    if (this.isBusy) {
      world.network.sever(process.name, (survivors[world.random.below(2)] as Member).process.name);
      for (const _ of world.journals) world.calls.supervise(this.#changes.createMissing());
      world.calls.supervise(this.#changes.count());
      await world.passMs(PAUSE_MS);
    }
    process.kill();
  }

  /** All node leases expire, and are then renewed in the same term. */
  async #doubtLeases(): Promise<void> {
    const world = this.#world;
    world.bucket.hasNoLeader = true;
    await world.passMs(1.5 * TIMES.leaseMs);
    world.bucket.hasNoLeader = false;
    await world.passMs(TIMES.leaseMs);
  }

  /** The next leader never hears from the other node, which keeps its node lease. `Changes.check` watches that node. */
  async #changeWhileSplit(survivors: readonly Member[]): Promise<void> {
    const world = this.#world;
    const [one = '', other = ''] = survivors.map(({ process }) => process.name);
    world.tell(`${one} is cut off from ${other}`);
    world.network.sever(one, other);
    await world.passMs(SETTLE_MS);
    const leader = survivors.find(({ process }) => process.isLeader);
    if (leader === undefined || !(await world.finish(this.#changes.countAt(leader))))
      throw new Violation('a node that is cut off from the controller blocks changes');
    await world.passMs(PAUSE_MS);
  }

  async #probeFor(ms: number, members: readonly Member[], partitions: readonly number[]): Promise<void> {
    const world = this.#world;
    const queues = partitions.map((partition) => this.#queues.get(partition) as ChannelName);
    for (let round = 0, endsAt = world.time.now + ms; world.time.now < endsAt; round++) {
      const member = members[round % members.length] as Member;
      const startedAt = world.time.now;
      const outcome = await world.finish(this.#probe(member, queues)).catch(String);
      const tookMs = world.time.now - startedAt;
      if (outcome !== undefined || tookMs > PROBE_MS_MAX)
        throw new Violation(`messages do not flow through ${member.name}: ${outcome ?? `${tookMs} ms`}`);
      await world.passMs(PAUSE_MS);
    }
  }

  /** With `together`, the messages pass an outbox. There they could rightly wait behind a message for an unconfirmed queue. */
  async #probe({ node: { broker } }: Member, queues: readonly ChannelName[]): Promise<undefined> {
    if (queues.length === 0) return;
    const messages = queues.map((channel) => ({ channel, body: Buffer.from(channel) }));
    await broker.send(messages, { form: 'send', together: !this.isBusy });
    const take = async (channel: ChannelName): Promise<void> => {
      const dispatchMode = { kind: 'lease', leaseMs: SETTLE_MS } as const;
      const tokens = await broker.receive({ channel, max: 2, waitMs: 0, dispatchMode });
      if (tokens.length !== 1) throw new Error(`${channel} has ${tokens.length} messages`);
      await broker.settle({ tokens, settlement: { kind: 'ack' }, durable: true });
    };
    await Promise.all(queues.map(take));
  }
}
