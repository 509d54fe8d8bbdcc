import { nextTurn } from '../../base/turn.ts';
import type { CoreContext } from '../core-context.ts';
import { BrokerError, shuttingDown } from '../errors.ts';
import { ChangeSteps, type ChangedParts, type Step } from './change-steps.ts';
import { Touched } from './touched.ts';
import { CHANNEL_NAMES, type Change } from './types.ts';
import { UNCONTESTED } from '../ports/leadership.ts';
import { STORE_FEATURE_KIND } from '../ports/store-features.ts';
import type { ChannelName } from '../channel-name.ts';

/** Most batches in one round, to keep each tick short. */
const ROUND_MAX = 256;
/** No further batch joins a round that has this many changes, because a round is checked and applied without a pause. */
const ROUND_CHANGES_MAX = 1000;

/** A batch that waits for its round. */
interface Waiting {
  readonly changes: readonly Change[];
  readonly resolve: (versions: readonly number[]) => void;
  readonly reject: (error: unknown) => void;
}

/** Whether a change may add state, and so memory. */
function additionOf(changes: readonly Change[]): false | 'entries' | 'channels' {
  if (
    changes.some(({ do: kind }) => kind === 'create-queue' || kind === 'create-log' || kind === 'set-alias')
  )
    return 'channels';
  // A store must be able to record its features during a memory alarm, or it could not open.
  return (
    changes.some(
      (change) => change.do === 'put' && change.kind !== STORE_FEATURE_KIND && change.passesAlarm !== true,
    ) && 'entries'
  );
}

/** The channels and aliases that a change concerns. A new part of a log changes that log too. */
function namesIn(change: Change): readonly ChannelName[] {
  if (change.do === 'put' || change.do === 'remove') return [];
  if (change.do === 'set-alias' || change.do === 'remove-alias') return [change.alias];
  const whole = change.do === 'create-log' ? change.settings?.partOf : undefined;
  return whole === undefined ? [change.channel] : [change.channel, whole];
}

/**
 * Applies batches of changes in rounds. A round takes the waiting batches in call order, up to the first that
 * touches the same thing as an earlier one. So each batch is checked against the result of all before it,
 * while independent batches share a commit. A batch is one entry and takes effect when that is durable.
 *
 * Queues and logs are created when their batch is written, so that messages can follow at once. Nothing is
 * pending between rounds, which is when a checkpoint can be taken.
 */
export class Changes {
  readonly #core: CoreContext;
  readonly #parts: ChangedParts;
  readonly #steps: ChangeSteps;
  readonly #waiting: Waiting[] = [];
  #beginsSoon = false;
  /** No round begins while this is set. */
  #pause: PromiseWithResolvers<undefined> | undefined;
  /** Batches written and not yet durable. */
  pending = 0;

  constructor(core: CoreContext, parts: ChangedParts) {
    this.#core = core;
    this.#parts = parts;
    this.#steps = new ChangeSteps(core, parts);
  }

  change(changes: readonly Change[]): Promise<readonly number[]> {
    if (!this.#passesDrain(changes)) this.#parts.queues.admission.checkChange(additionOf(changes));
    // Count the batch towards the write backlog while it waits, since it is in no entry yet.
    const release = this.#core.pipeline.setAside(JSON.stringify(changes).length);
    const done = new Promise<readonly number[]>((resolve, reject) => {
      this.#waiting.push({ changes, resolve, reject });
    });
    done.then(release, release);
    this.#beginSoon();
    return done;
  }

  /**
   * Resolves when the current round is durable, and holds the next one back for that turn of the event loop. Under steady changes,
   * rounds otherwise follow each other without a gap for a checkpoint. Undefined if nothing is pending.
   */
  pause(): Promise<void> | undefined {
    return this.pending === 0 ? undefined : (this.#pause ??= Promise.withResolvers()).promise;
  }

  /**
   * Whether these changes are allowed during a drain. A cluster's leader still removes registry entries then: the drain
   * waits for publishes, and a publish may wait for a deletion hold to be removed.
   */
  #passesDrain(changes: readonly Change[]): boolean {
    const isLeaving = this.#parts.queues.admission.stopping && this.#core.leadership !== UNCONTESTED;
    return isLeaving && changes.length > 0 && changes.every((change) => change.do === 'remove');
  }

  #onBatchEnded(): void {
    if (--this.pending > 0) return;
    if (this.#pause === undefined) {
      this.#beginSoon();
      return;
    }
    this.#holdForOneTurn();
  }

  #holdForOneTurn(): void {
    (this.#pause ??= Promise.withResolvers()).resolve(undefined);
    void nextTurn().then(() => {
      this.#pause = undefined;
      this.#beginSoon();
    });
  }

  /**
   * Begins the next round in a microtask, so that the callers of one tick share a round, and no round begins inside a
   * commit.
   */
  #beginSoon(): void {
    if (this.#beginsSoon || this.pending > 0 || this.#waiting.length === 0) return;
    this.#beginsSoon = true;
    queueMicrotask(() => {
      this.#beginsSoon = false;
      // This may have been scheduled during a round, some of whose batches are still pending.
      if (this.pending === 0 && this.#pause === undefined) this.#round();
    });
  }

  #round(): void {
    const touched = new Touched(this.#parts.queues.channels);
    let count = 0;
    let changes = 0;
    for (const batch of this.#waiting) {
      if (count === ROUND_MAX || changes >= ROUND_CHANGES_MAX || !touched.add(batch.changes)) break;
      count++;
      changes += batch.changes.length;
      this.#run(batch);
    }
    this.#waiting.splice(0, count);
    // After a large round that wrote nothing, yield to the event loop. That round has already ended, so the next round would
    // run in the same turn.
    if (changes >= ROUND_CHANGES_MAX && this.pending === 0) this.#holdForOneTurn();
    // Needed when every batch was rejected, since no commit will start the next round.
    this.#beginSoon();
  }

  #run(batch: Waiting): void {
    let steps: readonly Step[];
    try {
      if (this.#parts.queues.admission.stopping && !this.#passesDrain(batch.changes)) {
        throw shuttingDown();
      }
      steps = this.#steps.of(batch.changes);
    } catch (caught) {
      batch.reject(caught);
      return;
    }
    this.pending++;
    const lose = (error: unknown): void => {
      for (const step of steps) step.lose?.();
      batch.reject(error);
      this.#onBatchEnded();
    };
    try {
      this.#write(steps, {
        commit: () => {
          for (const step of steps) step.apply?.();
          for (const { notify } of steps) if (notify !== undefined) this.#notify(notify.kind, notify.key);
          for (const name of batch.changes.flatMap(namesIn)) this.notifyChannel(name);
          batch.resolve(steps.map((step) => step.version));
          this.#onBatchEnded();
        },
        lose,
      });
    } catch (caught) {
      // The journal has closed.
      lose(BrokerError.from(caught));
    }
  }

  #write(
    steps: readonly Step[],
    outcome: { readonly commit: () => void; readonly lose: (error: BrokerError) => void },
  ): void {
    const { pipeline } = this.#core;
    pipeline.flushDeferred();
    const { main } = pipeline;
    main.begin(1024);
    for (const step of steps) step.write?.(main);
    const operation = { position: -1, ...outcome };
    if (main.offset > 0) {
      pipeline.append(main, true, operation);
      return;
    }
    // Nothing to write, as for non-durable queues. The batch completes after the entries before it.
    main.abandon();
    pipeline.afterPending(operation);
  }

  /** Tells the watchers of `CHANNEL_NAMES`. */
  notifyChannel(name: ChannelName): void {
    const real = this.#parts.queues.channels.resolve(name);
    this.#notify(CHANNEL_NAMES, name);
    if (real !== name) this.#notify(CHANNEL_NAMES, real);
  }

  #notify(kind: string, key: string): void {
    this.#parts.registry.notify(kind, key, (caught) => {
      this.#core.log.error('Internal error in a registry watcher', { kind, key, error: String(caught) });
    });
  }
}
