import type { RoutingTarget } from '../../../core/ports/placement.ts';
import type { RunAsUser, PauseState } from './run-as-user.ts';

/** Background work for one definition, such as the sender of a push subscription. Its methods are idempotent and never reject. */
export interface Worker<Definition> {
  /** Takes no more work, and resolves when the running work has ended. Default: `stop`. */
  drain?(): Promise<void>;
  /** Like `drain`, but aborts the running work. */
  stop(): Promise<void>;
  /** Called when its definition may have changed, and when it pauses or resumes. */
  update?(definition: Definition): void;
  /** For work that ends by itself. The supervisor then forgets the worker. */
  readonly finished?: Promise<unknown>;
}

/** What a connector declares so that a `Supervisor` runs one worker for each of its definitions. */
export interface WorkerKind<Definition, Running extends Worker<Definition> = Worker<Definition>> {
  /** Names a definition in the log, in front of its key: `Pub/Sub subscription`. The contract suite has a case for each name. */
  readonly kind: string;
  /** The keys of all definitions. It may have further keys. */
  keys(): Iterable<string>;
  /** Undefined if it has been deleted, which stops its worker. */
  find(key: string): Definition | undefined;
  /** Calls `changed` when a definition may have changed. Returns the functions that stop watching. */
  watch(changed: (key: string) => void): readonly (() => void)[];
  /** The worker runs on the leader of this target, which is usually the channel that it reads. Undefined: nowhere, so a running one drains. */
  placeOf(definition: Definition): RoutingTarget | undefined;
  /** Whether a worker can go on with the new definition. If not, it is stopped and replaced. Default: true. */
  isSame?(before: Definition, now: Definition): boolean;
  /** The worker is paused while this user lacks a right. It must then deliver nothing. */
  ownerOf?(definition: Definition): RunAsUser | undefined;
  /** A worker starts only when its predecessor on this node has ended. Default: they may overlap. */
  readonly isExclusive?: boolean;
  /** Runs before each start, for example to load the worker's code. If it rejects, it is tried again after a pause. */
  prepare?(definition: Definition): Promise<unknown>;
  /** Undefined if it cannot start yet. It is asked again at the next review. */
  start(definition: Definition, pause: PauseState): Running | undefined;
}
