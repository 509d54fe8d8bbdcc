import { ManualClock } from '../../../src/base/clock.ts';
import { silentLog } from '../../../src/base/log.ts';
import { MemoryAccount } from '../../../src/base/memory/account.ts';
import { nextTurn } from '../../../src/base/turn.ts';
import { openBroker, type OpenBroker } from '../../../src/core/broker.ts';
import type { ChannelName } from '../../../src/core/channel-name.ts';
import type { CoreLimits } from '../../../src/core/core-context.ts';
import { BrokerError } from '../../../src/core/errors.ts';
import type { OutgoingMessage } from '../../../src/core/message.ts';
import { CONTROLLER, type PeerPartitions } from '../../../src/core/ports/peer-partitions.ts';
import { DEFAULT_QUEUE_SETTINGS, type Delivery, type QueueSettings } from '../../../src/core/queue-types.ts';
import { MemoryJournal, type MemoryImage } from '../../../src/journal/memory/index.ts';
import { MessageEvents } from '../../../src/core/ports/observer.ts';
import type { StorageQuotas } from '../../../src/core/storage-quotas/storage-quotas.ts';

export const named = (name: string): ChannelName => name as ChannelName;

export function message(channel: string, body: string, more: Partial<OutgoingMessage> = {}): OutgoingMessage {
  return { channel: named(channel), body: Buffer.from(body), ...more };
}

interface Leader {
  readonly broker: OpenBroker;
  readonly journal: MemoryJournal;
  readonly leadership: { held: boolean };
  /** Fails the calls that wait for this partition, as a broken connection does. */
  readonly calls: Set<() => void>;
}

/** Carries a batch between partitions. `arrive` delivers it to its target. */
type Link = (arrive: () => Promise<void>, batch: { to: number; bytes: Uint8Array }) => Promise<void>;

export const WORKING: Link = (arrive) => arrive();
export const CUT: Link = () => Promise.reject(new BrokerError('unavailable', 'cut off'));
export const ANSWER_LOST: Link = (arrive, batch) => arrive().then(() => CUT(arrive, batch));

interface Options {
  readonly limits?: Partial<CoreLimits>;
  readonly peekBytesMax?: number;
  readonly storageQuotas?: (partition: number) => StorageQuotas;
  /** Each broker is a single node, which knows neither the others nor the catalog. */
  readonly areSeparate?: boolean;
}

/** Three peer partitions on in-memory journals, with a catalog that tests can edit freely. */
export class Partitions {
  readonly clock = new ManualClock();
  readonly events = new MessageEvents();
  readonly queues = new Map<string, { partition: number; settings: QueueSettings }>();
  readonly logs = new Map<string, { partition: number }>();
  readonly aliases = new Map<string, string>();
  link = WORKING;
  /** Each partition is on a node of its own. */
  readonly accounts: MemoryAccount[] = [];
  /** Sees each broker that is opened. */
  opened: (broker: OpenBroker, partition: number) => void = () => undefined;
  readonly #leaders: Leader[] = [];
  readonly #options: Options;

  private constructor(options: Options) {
    this.#options = options;
  }

  static async open(options: Options = {}): Promise<Partitions> {
    const partitions = new Partitions(options);
    for (const partition of [0, 1, 2]) await partitions.#open(partition, undefined);
    return partitions;
  }

  leader(partition: number): Leader {
    return this.#leaders[partition] as Leader;
  }

  at(partition: number): OpenBroker {
    return this.leader(partition).broker;
  }

  /** The broker that has the queue or log. */
  of(name: string): OpenBroker {
    return this.at((this.#queueAt(name) ?? this.logs.get(name))?.partition ?? -1);
  }

  async queue(name: string, partition: number, settings: Partial<QueueSettings> = {}): Promise<void> {
    this.queues.set(name, { partition, settings: { ...DEFAULT_QUEUE_SETTINGS, ...settings } });
    await this.at(partition).change([{ do: 'create-queue', channel: named(name), settings }]);
  }

  async log(name: string, partition: number): Promise<void> {
    this.logs.set(name, { partition });
    await this.at(partition).change([{ do: 'create-log', channel: named(name) }]);
  }

  take(name: string, max = 100): Promise<readonly Delivery[]> {
    const dispatchMode = { kind: 'lease', leaseMs: 0 } as const;
    return this.of(name).receive({ channel: named(name), max, waitMs: 0, dispatchMode });
  }

  async bodies(name: string): Promise<string[]> {
    const channel = named(name);
    const found = this.logs.has(name)
      ? await this.of(name).readLog({ channel, fromSequence: 1, max: 10_000 })
      : await this.of(name).peek(channel, 10_000);
    return found.map((one) => Buffer.from(one.message.body).toString());
  }

  /** Advances the clock and lets all pending work run. */
  async pass(ms = 0): Promise<void> {
    await nextTurn();
    for (let left = ms; left > 0; left -= 100) {
      this.clock.advance(Math.min(left, 100));
      await nextTurn();
    }
  }

  async crash(partition: number, seed = 0): Promise<void> {
    const { journal, leadership, calls } = this.leader(partition);
    leadership.held = false;
    const image = journal.crash(seed);
    for (const end of calls) end();
    await this.#open(partition, image);
  }

  async restart(partition: number): Promise<void> {
    const { broker, journal } = this.leader(partition);
    await broker.close();
    await this.#open(partition, journal.image());
  }

  async #open(partition: number, image: MemoryImage | undefined): Promise<void> {
    const { limits = {}, peekBytesMax = Infinity } = this.#options;
    const journal = new MemoryJournal({ peekBytesMax, ...(image && { image }) });
    const leadership = { held: true };
    const { areSeparate = false, storageQuotas } = this.#options;
    this.accounts[partition] = new MemoryAccount(this.clock);
    const broker = await openBroker({
      memory: this.accounts[partition],
      journal,
      clock: this.clock,
      events: this.events,
      log: silentLog,
      leadership,
      limits,
      storageQuotas: storageQuotas?.(partition),
      ...(!areSeparate && { peerPartitions: this.#peerPartitions(partition) }),
    });
    this.#leaders[partition] = { broker, journal, leadership, calls: new Set() };
    this.opened(broker, partition);
  }

  #queueAt(name: string): ReturnType<PeerPartitions['queueAt']> {
    const base = this.queues.get(name.split('.g.')[0] ?? name);
    return this.queues.get(name) ?? (base?.settings.subChannelMarks.includes('.g.') ? base : undefined);
  }

  #peerPartitions(partition: number): PeerPartitions {
    const arrive = (to: number, bytes: Uint8Array): Promise<void> =>
      new Promise((resolve, reject) => {
        const { broker, calls } = this.leader(to);
        calls.add(() => reject(new BrokerError('unavailable', 'the node is gone')));
        broker.acceptOutboxMessages(bytes).then(resolve, reject);
      });
    return {
      partition,
      resolve: (name) => named(name.replace(/^.*?(?=\.g\.|$)/, (base) => this.aliases.get(base) ?? base)),
      queueAt: (name) => this.#queueAt(name),
      logAt: (name) => this.logs.get(name),
      firstChannelId: () => 1,
      deliver: (to, bytes) => this.link(() => arrive(to, bytes), { to, bytes }),
      createOnController: async (names) => {
        for (const name of names) if (!this.queues.has(name)) await this.queue(name, CONTROLLER);
      },
    };
  }
}
