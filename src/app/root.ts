import { within } from '../base/within.js';
import { BusLivePeers } from '../cluster/live-peers.js';
import { LocalBus } from '../cluster/local/bus.js';
import { LocalCoordinator } from '../cluster/local/coordinator.js';
import { CHANNEL_KINDS, RECORD_KINDS, type ChannelRecord } from '../cluster/catalog/records.js';
import type { Address } from '../connectors/kit/connector.js';
import { openBroker, type OpenBroker } from '../core/broker.js';
import type { Broker } from '../core/broker-api.js';
import type { Journal } from '../core/ports/journal.js';
import type { Tenure } from '../core/ports/tenure.js';
import { readiness, type Phase } from '../ops/health.js';
import { coreLimits } from './core-limits.js';
import type { Instance, InstanceParts, RunningBroker } from './instance.js';
import { openJournal } from './journal.js';
import { Lifecycle, type Stage } from './lifecycle.js';
import { createOwnership, ownershipStage, requirePartitions } from './membership.js';
import type { Ownership } from './ownership.js';
import { Serving, type ApiSources } from './serving.js';
import type { Config } from './settings.js';

const NO_LEASE = 'this node has no lease';

/** The composition root for one journal that holds all channels: a single node, or a cluster with one partition. */
export class Root implements Instance, RunningBroker {
  readonly config: Config;
  readonly #parts: InstanceParts;
  readonly #serving: Serving;
  readonly #life: Lifecycle;
  readonly #ownership: Ownership | undefined;
  #journal: Journal | undefined;
  #broker: OpenBroker | undefined;
  #stopping: Promise<void> | undefined;
  #onLockLost: (reason: string) => void = () => undefined;
  readonly #lockLost = new Promise<string>((resolve) => (this.#onLockLost = resolve));

  constructor(parts: InstanceParts) {
    this.#parts = parts;
    this.config = parts.config;
    const serving = new Serving(parts);
    this.#serving = serving;
    const isMember = parts.config.store.engine === 'nats' && parts.journal === undefined;
    const ownership = isMember ? createOwnership(parts, serving) : undefined;
    this.#ownership = ownership;
    this.#life = new Lifecycle(
      [
        serving.securityStage(),
        // In a cluster, the broker stage waits until this node is the leader.
        ...(ownership === undefined ? [] : [ownershipStage(ownership)]),
        this.#storeStage(),
        this.#brokerStage(),
        serving.connectorsStage(async () => {
          await ownership?.takePorts();
          await serving.startConnectors();
        }),
        serving.apiStage(() => this.#apiSources()),
        ...(ownership === undefined ? [] : [this.#forwardedStage(ownership)]),
      ],
      parts.clock,
      parts.log,
    );
  }

  get broker(): Broker {
    return this.#open();
  }

  get phase(): Phase {
    return this.#stopping !== undefined && this.#life.phase !== 'stopped' ? 'draining' : this.#life.phase;
  }

  get addresses(): readonly Address[] {
    return this.#serving.addresses;
  }

  address(name: string): Address {
    return this.#serving.address(name);
  }

  async start(): Promise<RunningBroker> {
    try {
      await this.#life.start();
    } catch (error) {
      throw this.#ownership?.startFailure(error) ?? error;
    }
    return this;
  }

  get ended(): Promise<string> {
    return this.#ownership?.ended ?? this.#lockLost;
  }

  stop(graceMs = this.config.shutdown.graceMs): Promise<void> {
    this.#stopping ??= this.#stop(graceMs);
    return this.#stopping;
  }

  async #stop(graceMs: number): Promise<void> {
    const [ownership, broker] = [this.#ownership, this.#broker];
    const { clock, clusterClock = clock } = this.#parts;
    ownership?.cancel();
    if (ownership?.handsOver === true && broker !== undefined)
      await within(clusterClock, graceMs, broker.rest());
    await this.#life.stop(ownership?.graceOf(graceMs) ?? graceMs);
  }

  reload(): void {
    this.#serving.reload();
  }

  #open(): OpenBroker {
    if (this.#broker === undefined)
      throw new Error('The broker is not available because it has not finished starting');
    return this.#broker;
  }

  /** Opens and locks the store. The broker replays it and closes it at the end, after its last checkpoint. */
  #storeStage(): Stage {
    const { config, clock, log } = this.#parts;
    return {
      name: 'store',
      start: async () => {
        // On a cluster node the broker stage opens the journal, because a failed takeover has to open it again.
        if (this.#ownership !== undefined) return;
        this.#journal =
          this.#parts.journal ??
          (await openJournal({
            config: config.store,
            clock,
            log: log.child({ component: 'store' }),
            onLockLost: this.#onLockLost,
          }));
      },
      stop: async () => {
        if (this.#broker === undefined) await this.#journal?.close();
      },
    };
  }

  #brokerStage(): Stage {
    const { config, clock, ids, log } = this.#parts;
    const own = log.child({ component: 'broker' });
    const coordinator = new LocalCoordinator({ id: ids.uuid() });
    const bus = new LocalBus();
    const peers = new BusLivePeers({ coordinator, bus, log: own });
    return {
      name: 'broker',
      start: async () => {
        const open = (journal: Journal, tenure?: Tenure): Promise<OpenBroker> => {
          this.#journal = journal;
          const limits = { ...coreLimits(config), ...this.#parts.limits };
          const lastCheckpoint = (): boolean => this.#ownership?.hasFollower !== true;
          const shared = { clock, ids, log: own, peers, limits, lastCheckpoint };
          return openBroker({ journal, ...shared, ...(tenure && { tenure }) });
        };
        if (this.#ownership !== undefined) this.#broker = await this.#ownership.takeOver(open);
        else if (this.#journal !== undefined) this.#broker = await open(this.#journal);
        else throw new Error('Internal error: the broker was started before the store was opened');
        // Nodes with more partitions may have joined while this one waited.
        if (this.#ownership !== undefined) requirePartitions(config, partitionsNamedIn(this.#broker));
        this.#serving.serve(this.#broker);
        await this.#serving.setAliases();
      },
      // Long polls end at once, and new sends get their protocol's retryable error.
      drain: async () => this.#broker?.drain(),
      stop: async () => {
        await this.#broker?.close();
        peers.close();
        await bus.close();
        await coordinator.close();
      },
    };
  }

  #apiSources(): ApiSources {
    const [broker, journal, ownership] = [this.#open(), this.#journal, this.#ownership];
    if (journal === undefined)
      throw new Error('Internal error: the API was started before the store was opened');
    return {
      broker,
      figures: () => broker.figures(),
      journal,
      cluster: ownership && (() => ownership.status()),
      readiness: () => {
        if (ownership?.tenure.held === false) return readiness(this.phase, NO_LEASE, NO_LEASE);
        const { shortage, outage } = broker.figures();
        return readiness(this.phase, shortage, outage);
      },
    };
  }

  /** Starts last, because forwarded connections need every listener to be running. */
  #forwardedStage(ownership: Ownership): Stage {
    return {
      name: 'forwarded connections',
      start: async () => ownership.serve(this.#serving.admit),
      drain: async () => ownership.unserve(),
      stop: async () => ownership.unserve(),
    };
  }
}

/** One more than the highest partition that the catalog has a channel in. */
function partitionsNamedIn({ registry }: Broker): number {
  const records = CHANNEL_KINDS.flatMap((kind) => registry.list<ChannelRecord>(RECORD_KINDS[kind]));
  return records.reduce((count, { value }) => Math.max(count, value.partition + 1), 1);
}
