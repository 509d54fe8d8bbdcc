import type { ChannelName } from '../channel-name.ts';
import type { CoreContext } from '../core-context.ts';
import { BrokerError } from '../errors.ts';
import { refuseWhenFarBehind } from '../queue/state/backlog.ts';
import type { GroupedQueue } from '../queue/state/grouped-queue.ts';
import type { QueueService } from '../queue/queue-service.ts';
import type { EventLog } from './event-log.ts';
import { findCopies } from './held-copies.ts';
import { RewindMemory } from './rewind-memory.ts';
import { RewindWork, untilAllIsSettled, type RewindHost } from './rewind-work.ts';
import type { CopiesLeft, RewindRequest, RewindResult } from '../log-types.ts';

/**
 * Rewinds queues to events of a log. The new content is written as references to the events' bytes, in log
 * order, and replaces the old content atomically, however many ticks the writing took. Dispatch is paused
 * meanwhile, but sends continue.
 */
export class Rewinds {
  readonly #core: CoreContext;
  readonly #queues: QueueService;
  readonly #host: RewindHost;
  /** Running rewinds and searches for copies. They block the cleaner, and checkpoints, which cannot represent a partial rewind. */
  active = 0;
  /** Resolves when neither a checkpoint nor the cleaner is running. */
  housekeepingIdle: () => Promise<void> = () => Promise.resolve();

  constructor(core: CoreContext, queues: QueueService, host: RewindHost) {
    this.#core = core;
    this.#queues = queues;
    this.#host = host;
  }

  copiesLeft(queue: ChannelName, log: ChannelName): CopiesLeft | Promise<CopiesLeft> {
    this.#queues.channels.outboxPort?.requireHere(queue, log);
    const groupedQueue = this.#groupedQueue(queue);
    const events = this.#log(log);
    const find = (): CopiesLeft | Promise<CopiesLeft> =>
      findCopies(this.#core, this.#host.pages, groupedQueue, events);
    return events.pages.length === 0 ? find() : this.#withoutHousekeeping(find);
  }

  async #withoutHousekeeping(find: () => CopiesLeft | Promise<CopiesLeft>): Promise<CopiesLeft> {
    this.active++;
    try {
      await this.housekeepingIdle();
      return await find();
    } finally {
      this.active--;
    }
  }

  /** Rewinds of the same queue run one at a time. */
  async rewind(request: RewindRequest): Promise<RewindResult> {
    this.#queues.channels.outboxPort?.requireHere(request.queue, request.log);
    const groupedQueue = this.#groupedQueue(request.queue);
    const log = request.log === undefined ? undefined : this.#log(request.log);
    if (!groupedQueue.settings.durable)
      throw new BrokerError(
        'precondition',
        `Cannot rewind queue '${groupedQueue.base.name}': it is not durable`,
      );
    refuseWhenFarBehind(this.#core);
    this.active++;
    const before = groupedQueue.rewinding;
    const work = (async () => {
      if (before !== undefined) await before;
      return this.#rewind({ groupedQueue, log, request });
    })();
    const ended = work.then(NOTHING, NOTHING);
    groupedQueue.rewinding = ended;
    try {
      return await work;
    } finally {
      if (groupedQueue.rewinding === ended) groupedQueue.rewinding = undefined;
      this.active--;
      this.#core.queues.touch(groupedQueue);
      this.#queues.dispatcher.serveDirty();
    }
  }

  async #rewind(what: {
    groupedQueue: GroupedQueue;
    log: EventLog | undefined;
    request: RewindRequest;
  }): Promise<RewindResult> {
    const { groupedQueue } = what;
    // The cleaner changes the positions that identify copies, and would miss copies made meanwhile.
    await this.housekeepingIdle();
    await untilAllIsSettled(this.#core, groupedQueue);
    const memory = new RewindMemory(this.#core, groupedQueue.base.name);
    const work = new RewindWork(this.#core, { queues: this.#queues, host: this.#host }, { ...what, memory });
    try {
      return await work.run();
    } catch (caught) {
      await work.abandon();
      throw caught;
    } finally {
      memory.release();
      groupedQueue.departed = undefined;
      groupedQueue.rewoundBelow = 0;
    }
  }

  #groupedQueue(name: ChannelName): GroupedQueue {
    const queue = this.#queues.channels.find(name);
    if (queue === undefined || queue.isGroup)
      throw new BrokerError('not-found', `Queue '${name}' does not exist`);
    return queue.groupedQueue;
  }

  #log(name: ChannelName): EventLog {
    const log = this.#host.find(name);
    if (log === undefined) throw new BrokerError('not-found', `Log '${name}' does not exist`);
    return log;
  }
}

const NOTHING = (): void => undefined;
