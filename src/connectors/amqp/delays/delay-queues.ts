import { DELAYS_SUFFIX } from '../config.js';
import type { ChannelName } from '../../../core/channel-name.js';
import { ON_CONTROLLER } from '../../../core/ports/placement.js';
import type { ConnectionContext } from '../connection/context.js';
import { PREFIX } from '../mapping/queue-channel.js';
import { NameLocks } from '../topology/name-locks.js';
import type { Delays } from '../topology/topology.js';
import { isDelayed, type Queue } from '../model/types.js';
import type { Vhost } from '../topology/vhost.js';
import { EMPTY_TABLE } from '../wire/field-table.js';
import { ownBrokerOf } from '../../../core/access/own-authority.js';
import { isEmpty } from '../../../core/queue-state.js';

const QUEUE: Omit<Queue, 'channel'> = {
  name: DELAYS_SUFFIX.slice(1),
  type: 'classic',
  durable: true,
  exclusiveTo: undefined,
  autoDelete: false,
  arguments: EMPTY_TABLE,
  effective: EMPTY_TABLE,
  policies: { user: undefined, operator: undefined, definition: {} },
  consumers: 0,
  usedAt: 0,
  alive: true,
};

interface Running {
  readonly queues: readonly [Queue];
  readonly loop: { stop(): Promise<void> };
}

/**
 * Keeps one queue for each virtual host with a delayed exchange, in which messages that have no queue yet wait until they are due.
 * No policy applies to it. It outlives the exchanges while it has messages, because a client may declare them again.
 */
export class DelayQueues implements Delays {
  readonly #context: ConnectionContext;
  /** By the name of the virtual host. */
  readonly #running = new Map<string, Running>();
  readonly #locks = new NameLocks();
  #isStarted = false;
  /** The numbers of publications start again in each process. */
  #runId: string | undefined;

  constructor(context: ConnectionContext) {
    this.#context = context;
  }

  async start(): Promise<void> {
    this.#isStarted = true;
    await Promise.all(this.#context.topology.vhosts.all.map((vhost) => this.review(vhost)));
  }

  async stop(): Promise<void> {
    this.#isStarted = false;
    await Promise.all([...this.#running.keys()].map((name) => this.#end(name)));
  }

  queuesOf(vhost: Vhost): readonly [Queue] | undefined {
    const { broker, supervise, topology } = this.#context;
    // In a finalized cluster every node fills the queues, and the controller's leader routes their messages.
    const queues =
      this.#running.get(vhost.name)?.queues ??
      (topology.sharing.isShared ? ([{ ...QUEUE, channel: this.#channelOf(vhost) }] as const) : undefined);
    if (queues !== undefined && broker.queueStats(queues[0].channel) !== undefined) return queues;
    supervise(this.review(vhost));
    return undefined;
  }

  metadataFor(publication: number): string {
    return `${(this.#runId ??= this.#context.ids.uuid())} ${publication}`;
  }

  readonly #publicationIn = (metadata: string): number | undefined => {
    const [runId, publication] = metadata.split(' ', 2);
    return runId === this.#runId ? Number(publication) : undefined;
  };

  review(vhost: Vhost, isDeleted = false): Promise<void> {
    return this.#locks
      .run({ exclusive: [vhost.name] }, () => this.#review(vhost, isDeleted))
      .catch((error: unknown) =>
        this.#context.log.warn('Failed to create or delete the queue of the delayed AMQP exchanges', {
          vhost: vhost.name,
          error,
        }),
      );
  }

  #channelOf({ name }: Vhost): ChannelName {
    return `${PREFIX}${this.#context.topology.mapping.vhostSegment(name)}${DELAYS_SUFFIX}` as ChannelName;
  }

  async #review(vhost: Vhost, isDeleted: boolean): Promise<void> {
    const broker = ownBrokerOf(this.#context);
    if (!this.#isStarted) {
      await this.#context.topology.sharing.reviewDelays(vhost, isDeleted);
      return;
    }
    const channel = this.#channelOf(vhost);
    const exists = broker.queueStats(channel) !== undefined;
    const isNeeded = !isDeleted && this.#isNeeded(vhost, channel);
    if (exists && !isNeeded) await broker.change([{ do: 'delete-queue', channel, ifEmpty: !isDeleted }]);
    if (!exists || !isNeeded) await this.#end(vhost.name);
    if (!isNeeded) return;
    if (!exists)
      await broker.change([
        { do: 'create-queue', channel, settings: {}, ifMissing: true, at: ON_CONTROLLER },
      ]);
    await this.#begin(vhost, channel);
  }

  #isNeeded(vhost: Vhost, channel: ChannelName): boolean {
    return (
      !isEmpty(this.#context.broker.queueStats(channel)) || [...vhost.exchanges.values()].some(isDelayed)
    );
  }

  async #begin(vhost: Vhost, channel: ChannelName): Promise<void> {
    const { routeWhenDue } = await import('./due-messages.js');
    if (!this.#isStarted || this.#running.has(vhost.name)) return;
    const onOrphan = (): void => this.#context.supervise(this.review(vhost));
    const loop = routeWhenDue(this.#context, {
      vhost,
      channel,
      onOrphan,
      publicationIn: this.#publicationIn,
    });
    this.#running.set(vhost.name, { queues: [{ ...QUEUE, channel }], loop });
  }

  async #end(name: string): Promise<void> {
    const running = this.#running.get(name);
    this.#running.delete(name);
    await running?.loop.stop();
  }
}
