import { retryOnConflict } from '../../../../core/registry/conflicts.js';
import type { Broker } from '../../../../core/broker-api.js';
import type { Clock } from '../../../../base/clock.js';
import type { Log } from '../../../../base/log.js';
import type { RegistryView } from '../../../../core/registry/types.js';
import type { Clients } from '../../../kit/access/clients.js';
import type { Mandate } from '../../../kit/delivery/mandate.js';
import { moveMandate } from './move-mandate.js';
import { MoveRun } from './move-run.js';
import type { QueueRegistry } from '../queues/queue-registry.js';
import { progressStore, watchWork, worksHere, type WorkParts } from '../../../kit/delivery/work-placement.js';
import { queueChannel } from '../../shared/names.js';

export const MOVE_TASKS_KIND = 'aws.move-tasks';
/** The running task with its count, in the partition of its source queue. */
const PROGRESS_KIND = 'aws.move-progress';
/** Tasks kept for each queue, which is the most that ListMessageMoveTasks can return. */
export const MOVE_TASKS_MAX = 10;

export type MoveTaskStatus = 'RUNNING' | 'COMPLETED' | 'CANCELLED' | 'FAILED';

/** A message move task as stored in the registry. */
export interface MoveTask {
  readonly id: string;
  /** The destination queue's name. If absent, each message returns to its source queue. */
  readonly destination?: string | undefined;
  /** Who started it. */
  readonly owner?: string | undefined;
  /** Messages per second. If absent, the rate is unlimited. */
  readonly rate?: number | undefined;
  /** Unix ms. */
  readonly startedAt: number;
  readonly status: MoveTaskStatus;
  /** Messages in the queue when the task began. */
  readonly toMove: number;
  readonly moved: number;
  readonly failureReason?: string | undefined;
}

/** The registry entry of a source queue: its tasks, newest first. At most one is running. */
interface MoveTasksRecord {
  readonly tasks: readonly MoveTask[];
}

export interface MoveTasksOptions extends WorkParts {
  readonly broker: Broker;
  readonly clients: Clients;
  readonly clock: Clock;
  readonly log: Log;
  readonly queues: QueueRegistry;
}

/** That of the task that is running on a queue. */
export function runningMoveMandate(registry: RegistryView, source: string): Mandate | undefined {
  const task = registry
    .get<MoveTasksRecord>(MOVE_TASKS_KIND, source)
    ?.value.tasks.find(({ status }) => status === 'RUNNING');
  return task && moveMandate(registry, source, task);
}

/** Message move tasks. They are stored in the registry, so running tasks resume after a restart. */
export class MoveTasks {
  readonly #options: MoveTasksOptions;
  /** By source queue. */
  readonly #runs = new Map<string, MoveRun>();
  #unwatch: readonly (() => void)[] = [];

  constructor(options: MoveTasksOptions) {
    this.#options = options;
  }

  /** Resumes tasks that a stop, a crash or another node's hand-over interrupted. */
  start(): void {
    const { broker, placement } = this.#options;
    const placeAll = (): void => broker.registry.list(MOVE_TASKS_KIND).forEach(({ key }) => this.#place(key));
    if (placement !== undefined)
      this.#unwatch = [
        watchWork(this.#options, () => this.#runs.size > 0, placeAll),
        broker.registry.watch(MOVE_TASKS_KIND, (source) => this.#place(source)),
      ];
    placeAll();
  }

  /** Interrupts all tasks after their current batch. They stay RUNNING in the registry. */
  async stop(): Promise<void> {
    for (const unwatch of this.#unwatch) unwatch();
    await Promise.all([...this.#runs.values()].map((run) => run.interrupt()));
  }

  /** The tasks of a source queue, newest first, with up-to-date counts. */
  list(source: string): readonly MoveTask[] {
    const run = this.#runs.get(source);
    return this.#stored(source).tasks.map((task) =>
      run !== undefined && run.id === task.id && task.status === 'RUNNING'
        ? { ...task, moved: run.moved }
        : task,
    );
  }

  /** Starts a task. Returns false if one is already running. */
  async begin(source: string, task: MoveTask): Promise<boolean> {
    const begun = await this.#change(source, (tasks) =>
      tasks.some(({ status }) => status === 'RUNNING')
        ? undefined
        : [task, ...tasks].slice(0, MOVE_TASKS_MAX),
    );
    if (begun) this.#place(source);
    return begun;
  }

  /** Cancels a task after its current batch. Returns the count moved, or undefined if it is not running. */
  async cancel(source: string, id: string): Promise<number | undefined> {
    const run = this.#runs.get(source);
    if (run?.id !== id) return undefined;
    return (await run.cancel()) ? run.moved : undefined;
  }

  #place(source: string): void {
    const task = this.#stored(source).tasks.find(({ status }) => status === 'RUNNING');
    const run = this.#runs.get(source);
    if (!worksHere(this.#options, { queue: queueChannel(source) })) void run?.interrupt();
    else if (task !== undefined && (run?.id !== task.id || run.isInterrupted)) this.#run(source, task);
  }

  #run(source: string, task: MoveTask): void {
    const store = progressStore(this.#options, { queue: queueChannel(source) });
    const place = { kind: PROGRESS_KIND, key: source };
    // An import puts the records of all partitions into the registry.
    const saved = [store, this.#options.broker]
      .map((one) => one?.registry.get<MoveTask>(PROGRESS_KIND, source)?.value)
      .find((one) => one?.id === task.id && one.moved > task.moved);
    const run = new MoveRun(this.#options, source, saved ?? task, async (now) => {
      if (store !== undefined && now.status === 'RUNNING') {
        await store.change([{ do: 'put', ...place, value: now }]);
        return;
      }
      await this.#change(source, (tasks) =>
        tasks.some(({ id }) => id === now.id)
          ? tasks.map((one) => (one.id === now.id ? now : one))
          : undefined,
      );
      await store?.change([{ do: 'remove', ...place }]);
    });
    this.#runs.set(source, run);
    void run.finished.then(() => {
      if (this.#runs.get(source) === run) this.#runs.delete(source);
    });
  }

  #stored(source: string): MoveTasksRecord & { readonly version: number } {
    const entry = this.#options.broker.registry.get<MoveTasksRecord>(MOVE_TASKS_KIND, source);
    return { tasks: entry?.value.tasks ?? [], version: entry?.version ?? 0 };
  }

  /** Updates a queue's tasks by compare-and-set. Returns false if `change` returned undefined. */
  #change(
    source: string,
    change: (tasks: readonly MoveTask[]) => readonly MoveTask[] | undefined,
  ): Promise<boolean> {
    const { broker } = this.#options;
    return retryOnConflict(broker, async () => {
      const { tasks, version } = this.#stored(source);
      const changed = change(tasks);
      if (changed === undefined) return false;
      await broker.change([
        { do: 'put', kind: MOVE_TASKS_KIND, key: source, value: { tasks: changed }, expected: version },
      ]);
      return true;
    });
  }
}
