import { DELAYS_SUFFIX } from '../config.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { ON_CONTROLLER } from '../../../core/ports/placement.ts';
import type { ConnectionContext } from '../connection/context.ts';
import { Supervisor, type SupervisorParts } from '../../kit/delivery/supervisor.ts';
import type { DueContext, routeWhenDue } from './due-messages.ts';
import { PREFIX } from '../mapping/queue-channel.ts';
import { NameLocks } from '../topology/name-locks.ts';
import type { Delays } from '../channel/host.ts';
import { internalQueue, isDelayed, type Queue } from '../model/types.ts';
import type { Vhost } from '../topology/vhost.ts';
import { ownBrokerOf } from '../../../core/access/own-authority.ts';
import { isEmpty } from '../../../core/queue-state.ts';

const NAME = DELAYS_SUFFIX.slice(1);

interface DelayQueue {
  readonly vhost: Vhost;
  readonly queues: readonly [Queue];
}

type Parts = DueContext & SupervisorParts & Pick<ConnectionContext, 'ids' | 'supervise'>;

/** Runs `review` on the controller's leader, if that is another node. */
type ReviewAtLeader = (vhost: Vhost, isDeleted: boolean) => Promise<void>;

/**
 * Keeps one queue for each virtual host with a delayed exchange, in which messages that have no queue yet wait until they are due.
 * No policy applies to it. It outlives the exchanges while it has messages, because a client may declare them again.
 */
export class DelayQueues implements Delays {
  readonly #context: Parts;
  readonly #reviewAtLeader: ReviewAtLeader | undefined;
  /** The queues that exist and are needed, by the name of the virtual host. */
  readonly #needed = new Map<string, DelayQueue>();
  readonly #workers: Supervisor<DelayQueue>;
  readonly #locks = new NameLocks();
  /** The numbers of publications start again in each process. */
  #runId: string | undefined;

  constructor(context: Parts, reviewAtLeader?: ReviewAtLeader) {
    let code: { readonly routeWhenDue: typeof routeWhenDue } | undefined;
    this.#context = context;
    this.#reviewAtLeader = reviewAtLeader;
    context.topology.watch({ onDelaysChanged: (vhost, isDeleted) => this.review(vhost, isDeleted) });
    this.#workers = new Supervisor<DelayQueue>(context, {
      kind: 'AMQP delay queue',
      keys: () => this.#needed.keys(),
      find: (name) => this.#needed.get(name),
      watch: () => [],
      placeOf: () => ON_CONTROLLER,
      prepare: async () => (code = await import('./due-messages.ts')),
      start: ({ vhost, queues: [{ channel }] }) =>
        code?.routeWhenDue(context, {
          vhost,
          channel,
          onOrphan: () => context.supervise(this.review(vhost)),
          publicationIn: (metadata) => this.#publicationIn(metadata),
        }),
    });
  }

  async start(): Promise<void> {
    this.#workers.start();
    await Promise.all(this.#context.topology.vhosts.all.map((vhost) => this.review(vhost)));
  }

  stop(): Promise<void> {
    this.#needed.clear();
    return this.#workers.stop();
  }

  queuesOf(vhost: Vhost): readonly [Queue] | undefined {
    const { broker, supervise } = this.#context;
    // In a cluster every node fills the queues, and the controller's leader routes their messages.
    const queues = this.#needed.get(vhost.name)?.queues ?? [internalQueue(NAME, this.#channelOf(vhost))];
    if (broker.queueStats(queues[0].channel) !== undefined) return queues;
    supervise(this.review(vhost));
    return undefined;
  }

  metadataFor(publication: number): string {
    return `${(this.#runId ??= this.#context.ids.uuid())} ${publication}`;
  }

  #publicationIn(metadata: string): number | undefined {
    const [runId, publication] = metadata.split(' ', 2);
    return runId === this.#runId ? Number(publication) : undefined;
  }

  /** Creates or deletes the queue, as the exchanges need it. It does not reject. */
  async review(vhost: Vhost, isDeleted = false): Promise<void> {
    const reviewed = this.#workers.isStarted
      ? this.#locks.run({ exclusive: [vhost.name] }, () => this.#review(vhost, isDeleted))
      : this.#reviewAtLeader?.(vhost, isDeleted);
    await reviewed?.catch((error: unknown) =>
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
    if (!this.#workers.isStarted) return;
    const channel = this.#channelOf(vhost);
    const exists = broker.queueStats(channel) !== undefined;
    const isNeeded = !isDeleted && this.#isNeeded(vhost, channel);
    if (exists && !isNeeded) await broker.change([{ do: 'delete-queue', channel, ifEmpty: !isDeleted }]);
    if (!exists || !isNeeded) await this.#setNeeded(vhost, undefined);
    if (!isNeeded) return;
    if (!exists)
      await broker.change([
        { do: 'create-queue', channel, settings: {}, ifMissing: true, at: ON_CONTROLLER },
      ]);
    if (!this.#needed.has(vhost.name)) await this.#setNeeded(vhost, [internalQueue(NAME, channel)]);
  }

  #isNeeded(vhost: Vhost, channel: ChannelName): boolean {
    return (
      !isEmpty(this.#context.broker.queueStats(channel)) || [...vhost.exchanges.values()].some(isDelayed)
    );
  }

  /** Resolves when the queue's worker has started or stopped. */
  #setNeeded(vhost: Vhost, queues: readonly [Queue] | undefined): Promise<void> {
    if (queues === undefined) this.#needed.delete(vhost.name);
    else this.#needed.set(vhost.name, { vhost, queues });
    this.#workers.review(vhost.name);
    return this.#workers.settled(vhost.name);
  }
}
