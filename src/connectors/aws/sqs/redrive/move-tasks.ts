import type { PauseState, RunAsUser } from '../../../kit/delivery/run-as-user.ts';
import { Supervisor } from '../../../kit/delivery/supervisor.ts';
import { retryOnConflict } from '../../../../core/registry/conflicts.ts';
import type { RegistryView } from '../../../../core/registry/types.ts';
import { moveRunAs } from './move-owner.ts';
import { MoveRun } from './move-run.ts';
import { type QueueContext, QUEUE_KIND } from '../queues/queue-registry.ts';
import { queueChannel } from '../../shared/names.ts';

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

/** A running task, and the key of the queue that it empties. */
export interface RunningMove {
  readonly source: string;
  readonly task: MoveTask;
}

/** The owner of the task that is running on a queue, and the rights that this user needs. */
export function runningMoveRunAs(registry: RegistryView, source: string): RunAsUser | undefined {
  const task = registry
    .get<MoveTasksRecord>(MOVE_TASKS_KIND, source)
    ?.value.tasks.find(({ status }) => status === 'RUNNING');
  return task && moveRunAs(registry, source, task);
}

/** Message move tasks. They are stored in the registry, so running tasks resume after a restart. */
export class MoveTasks {
  /** By source queue. A task that is stopped stays RUNNING in the registry. */
  readonly workers: Supervisor<RunningMove, MoveRun>;
  readonly #services: QueueContext;

  constructor(services: QueueContext) {
    const { broker } = services;
    const { registry } = broker;
    this.#services = services;
    this.workers = new Supervisor<RunningMove, MoveRun>(services, {
      kind: 'move task of SQS queue',
      keys: () => registry.list(MOVE_TASKS_KIND).map(({ key }) => key),
      find: (source) => {
        const task = this.#stored(source).tasks.find(({ status }) => status === 'RUNNING');
        return task && { source, task };
      },
      watch: (changed) => [
        registry.watch(MOVE_TASKS_KIND, changed),
        // A new RedrivePolicy adds a queue that the task's owner must be allowed to write to.
        registry.watch(QUEUE_KIND, () => {
          for (const [source] of [...this.workers.entries()]) changed(source);
        }),
      ],
      placeOf: ({ source }) => ({ queue: queueChannel(source) }),
      isSame: (before, now) => before.task.id === now.task.id,
      ownerOf: ({ source, task }) => moveRunAs(registry, source, task),
      isExclusive: true,
      start: (move, pause) => this.#start(move, pause),
    });
  }

  /** The tasks of a source queue, newest first, with up-to-date counts. */
  list(source: string): readonly MoveTask[] {
    const run = this.workers.get(source);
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
    if (begun) await this.workers.settled(source);
    return begun;
  }

  /** Cancels a task after its current batch. Returns the count moved, or undefined if it is not running. */
  async cancel(source: string, id: string): Promise<number | undefined> {
    const run = this.workers.get(source);
    if (run?.id !== id) return undefined;
    return (await run.cancel()) ? run.moved : undefined;
  }

  #start({ source, task }: RunningMove, pause: PauseState): MoveRun {
    const store = this.#services.placement.progressStore({ queue: queueChannel(source) });
    const place = { kind: PROGRESS_KIND, key: source };
    // An import puts the records of all partitions into the registry.
    const saved = [store, this.#services.broker]
      .map((one) => one?.registry.get<MoveTask>(PROGRESS_KIND, source)?.value)
      .find((one) => one?.id === task.id && one.moved > task.moved);
    return new MoveRun(this.#services, { source, task: saved ?? task }, pause, async (now) => {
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
  }

  #stored(source: string): MoveTasksRecord & { readonly version: number } {
    const entry = this.#services.broker.registry.get<MoveTasksRecord>(MOVE_TASKS_KIND, source);
    return { tasks: entry?.value.tasks ?? [], version: entry?.version ?? 0 };
  }

  /** Updates a queue's tasks by compare-and-set. Returns false if `change` returned undefined. */
  #change(
    source: string,
    change: (tasks: readonly MoveTask[]) => readonly MoveTask[] | undefined,
  ): Promise<boolean> {
    const { broker } = this.#services;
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
