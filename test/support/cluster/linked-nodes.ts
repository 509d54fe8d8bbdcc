import { ManualClock } from '../../../src/base/clock.ts';
import { silentLog, type Log } from '../../../src/base/log.ts';
import type { Bus, BusStream } from '../../../src/cluster/contract.ts';
import type { Partition } from '../../../src/cluster/partitions/partition.ts';
import type { LinkLimits } from '../../../src/cluster/remote/limits.ts';
import { Links } from '../../../src/cluster/remote/links.ts';
import { servePartitions } from '../../../src/cluster/remote/partition-server.ts';
import { attachPartition } from '../../../src/cluster/remote/remote-partition.ts';
import { openBroker, type OpenBroker } from '../../../src/core/broker.ts';
import type { Translator } from '../../../src/core/message.ts';
import { createMemoryJournal } from '../../../src/journal/memory/index.ts';
import { MemoryBus } from './memory-bus.ts';
import { quietTurns } from '../harness/turns.ts';

/** Waits enough ticks for everything in transit between two in-memory nodes to arrive. */
export async function quiet(): Promise<void> {
  await quietTurns(12);
}

/** A node with links. A test can block its writes and abort its streams. */
export class LinkedNode {
  readonly links: Links;
  /** The size of each chunk that this node has written. */
  readonly chunks: number[] = [];
  readonly streams: BusStream[] = [];
  readonly errors: string[] = [];
  readonly log: Log = {
    ...silentLog,
    error: (message) => void this.errors.push(message),
    child: () => this.log,
  };
  readonly id: string;
  #held: PromiseWithResolvers<void> | undefined;

  constructor(id: string, world: LinkedWorld, limits: Partial<LinkLimits>) {
    this.id = id;
    const inner = new MemoryBus({ id }, world.net);
    const bus: Bus = {
      request: (member, service, body) => inner.request(member, service, body),
      open: async (member, service) => this.#watched(await inner.open(member, service)),
      serve: (service, handlers) =>
        inner.serve(service, {
          stream: async (from, stream) => handlers.stream?.(from, this.#watched(stream)),
        }),
      close: () => inner.close(),
    };
    this.links = new Links({ bus, clock: world.clock, log: this.log, limits });
  }

  /** Blocks this node's writes. Returns a function that unblocks them. */
  hold(): () => void {
    const held = (this.#held = Promise.withResolvers());
    return () => {
      this.#held = undefined;
      held.resolve();
    };
  }

  cut(): void {
    for (const stream of this.streams) stream.abort();
  }

  #watched(stream: BusStream): BusStream {
    this.streams.push(stream);
    return {
      write: async (chunk) => {
        if (this.#held !== undefined) await this.#held.promise;
        this.chunks.push(chunk.length);
        await stream.write(chunk);
      },
      read: () => stream.read(),
      end: () => stream.end(),
      abort: () => stream.abort(),
    };
  }
}

export class LinkedWorld {
  readonly clock = new ManualClock();
  readonly net = new Map<string, MemoryBus>();

  node(id: string, limits: Partial<LinkLimits> = {}): LinkedNode {
    return new LinkedNode(id, this, limits);
  }
}

const TRANSLATE: Translator = (origin) => ({ tags: new Map([['origin', Buffer.from(origin).toString()]]) });

/** A partition backed by a broker on a memory journal. Calling `end` ends its leadership. */
export interface TestPartition extends Partition {
  readonly broker: OpenBroker;
  readonly outboxBatches: Uint8Array[];
  end(): void;
}

export async function testPartition(clock: ManualClock): Promise<TestPartition> {
  const broker = await openBroker({ journal: createMemoryJournal({}), clock, log: silentLog });
  broker.registerTranslator('test', TRANSLATE);
  const ended = Promise.withResolvers<undefined>();
  const outboxBatches: Uint8Array[] = [];
  return {
    broker,
    outboxBatches,
    leases: broker.nodeLeases,
    ended: ended.promise,
    end: () => ended.resolve(undefined),
    send: (messages, options) => broker.send(messages, options),
    admit: (request) => broker.admit(request).then(() => undefined),
    receive: (request) => broker.receive(request),
    consume: (request) => broker.consume(request),
    settle: (request) => broker.settle(request),
    peek: (channel, max) => broker.peek(channel, max),
    browse: (request) => broker.browse(request),
    inspect: (request) => broker.inspect(request),
    take: (request) => broker.take(request),
    purge: (channel, scope) => broker.purge(channel, scope),
    append: (events, options) => broker.append(events, options),
    subscribe: (request) => broker.subscribe(request),
    readLog: (request) => broker.readLog(request),
    batches: broker.batches,
    stats: async (channels) => ({
      queues: channels.flatMap((channel) => broker.queueStats(channel) ?? []),
      logs: channels.flatMap((channel) => broker.logStats(channel) ?? []),
    }),
    acceptOutboxMessages: async (bytes) => void outboxBatches.push(bytes),
  };
}

export interface AttachedPair {
  readonly world: LinkedWorld;
  readonly leader: LinkedNode;
  readonly caller: LinkedNode;
  /** Partition 1, accessed directly on its leader. */
  readonly local: TestPartition;
  /** The same partition, accessed from the calling node. */
  readonly remote: Partition;
  readonly attach: (from: LinkedNode, partition?: number) => Promise<Partition>;
  readonly stopServing: () => void;
}

export async function attachedPair(limits: Partial<LinkLimits> = {}): Promise<AttachedPair> {
  const world = new LinkedWorld();
  const leader = world.node('owner', limits);
  const caller = world.node('caller', limits);
  const local = await testPartition(world.clock);
  const partitionOf = (partition: number): Partition | undefined => (partition === 1 ? local : undefined);
  const stopServing = servePartitions({
    links: leader.links,
    partitionOf,
    isMember: () => true,
    holders: { causeOfExpiry: async () => 'expired' },
    waitMs: 1000,
    log: leader.log,
  });
  const translators = new Map([['test', TRANSLATE]]);
  const attach = ({ links }: LinkedNode, partition = 1): Promise<Partition> =>
    attachPartition({ links, member: leader, partition, translators });
  return { world, leader, caller, local, remote: await attach(caller), attach, stopServing };
}
