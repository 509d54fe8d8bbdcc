import type { CoreContext } from '../core-context.js';
import { BrokerError } from '../errors.js';
import type { ChangedParts, Step } from './change-steps.js';
import { ChangeSteps } from './change-steps.js';
import { Touched } from './touched.js';
import type { Change } from './types.js';

/** Batches of one round, so that a turn of the event loop stays short. */
const ROUND_MAX = 256;

/** A batch that waits for its round. */
interface Waiting {
  readonly changes: readonly Change[];
  readonly resolve: (versions: readonly number[]) => void;
  readonly reject: (error: unknown) => void;
}

/** Whether a change makes something that stays. */
function isAddition({ do: kind }: Change): boolean {
  return kind === 'put' || kind === 'create-queue' || kind === 'create-log' || kind === 'set-alias';
}

/**
 * Applies batches of changes in rounds: those that gathered while the last round was written go out together, up to the first that
 * touches what another one before it in the round does. So each is checked against what all before it left, is one entry, in the order
 * of the calls, and takes effect when that is durable; and those about different things share a commit. Queues and logs come into
 * being when their batch is written, so that messages may follow at once.
 *
 * Between two rounds nothing is under way: that is when a checkpoint finds a state it can write.
 */
export class Changes {
  readonly #core: CoreContext;
  readonly #parts: ChangedParts;
  readonly #steps: ChangeSteps;
  readonly #waiting: Waiting[] = [];
  #beginsSoon = false;
  /** Batches written and not yet durable. */
  pending = 0;

  constructor(core: CoreContext, parts: ChangedParts) {
    this.#core = core;
    this.#parts = parts;
    this.#steps = new ChangeSteps(core, parts);
  }

  change(changes: readonly Change[]): Promise<readonly number[]> {
    this.#parts.queues.admission.checkChange(changes.some(isAddition));
    // Those that wait for their round are in no entry yet.
    const release = this.#core.pipeline.setAside(JSON.stringify(changes).length);
    const done = new Promise<readonly number[]>((resolve, reject) => {
      this.#waiting.push({ changes, resolve, reject });
    });
    done.then(release, release);
    this.#beginSoon();
    return done;
  }

  /** In a microtask: the callers of one turn share a round, and nobody's change begins inside another's commit. */
  #beginSoon(): void {
    if (this.#beginsSoon || this.pending > 0 || this.#waiting.length === 0) return;
    this.#beginsSoon = true;
    queueMicrotask(() => {
      this.#beginsSoon = false;
      // Asked for while a round began: one of it was done at once, and others were not.
      if (this.pending === 0) this.#round();
    });
  }

  #round(): void {
    const touched = new Touched(this.#parts.queues.channels);
    let count = 0;
    for (const batch of this.#waiting) {
      if (count === ROUND_MAX || !touched.add(batch.changes)) break;
      count++;
      this.#run(batch);
    }
    this.#waiting.splice(0, count);
    // When all of them were refused.
    this.#beginSoon();
  }

  #run(batch: Waiting): void {
    let steps: readonly Step[];
    try {
      if (this.#parts.queues.admission.draining) {
        throw new BrokerError('draining', 'The broker is shutting down');
      }
      steps = this.#steps.of(batch.changes);
    } catch (caught) {
      batch.reject(caught);
      return;
    }
    this.pending++;
    const end = (): void => {
      this.pending--;
      this.#beginSoon();
    };
    const lose = (error: unknown): void => {
      for (const step of steps) step.lose?.();
      batch.reject(error);
      end();
    };
    try {
      this.#write(steps, {
        commit: () => {
          for (const step of steps) step.apply?.();
          for (const { notify } of steps) if (notify !== undefined) this.#notify(notify.kind, notify.key);
          batch.resolve(steps.map((step) => step.version));
          end();
        },
        lose,
      });
    } catch (caught) {
      // The journal closed underneath.
      lose(BrokerError.from(caught));
    }
  }

  #write(
    steps: readonly Step[],
    outcome: { readonly commit: () => void; readonly lose: (error: BrokerError) => void },
  ): void {
    const { pipeline } = this.#core;
    pipeline.flushSide();
    const { main } = pipeline;
    main.begin(1024);
    for (const step of steps) step.write?.(main);
    const operation = { position: -1, ...outcome };
    if (main.offset > 0) {
      pipeline.append(main, true, operation);
      return;
    }
    // Nothing to write, as when all of it lives in memory only: done as soon as what came before it is.
    main.abandon();
    pipeline.afterPending(operation);
  }

  #notify(kind: string, key: string): void {
    this.#parts.registry.notify(kind, key, (caught) => {
      this.#core.log.error('Internal error in a registry watcher', { kind, key, error: String(caught) });
    });
  }
}
