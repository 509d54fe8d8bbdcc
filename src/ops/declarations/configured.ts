// On the controller's leader: applies the declarations in the configurations of this node and of the others.
import type { Clock, Timer } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import type { Applied, Reconciler } from './reconciler.ts';
import { FILE_KIND, type FileRecord } from './marks.ts';
import { describeStep } from './step-text.ts';
import {
  ENVIRONMENT,
  NOTHING_APPLIED,
  placeOf,
  RETRY_MS,
  summarize,
  type LedBroker,
  type NodeConfiguration,
  type Refusal,
  type Skipped,
} from './types.ts';
import { EMPTY, standingOf, type NodeVersions, type Version, type VersionedFile } from './versions.ts';

/** The steps of one run that the log names. */
const LOGGED_MAX = 100;

export interface ConfiguredParts {
  readonly broker: LedBroker;
  readonly reconciler: Reconciler;
  /** The versions of the other nodes. Undefined on a single node. */
  readonly askOthers: (except: string | undefined) => Promise<readonly NodeVersions[] | undefined>;
  /** Runs work when no other declarations are being applied. */
  readonly inTurn: <T>(work: () => Promise<T>) => Promise<T>;
  /** False in a cluster, where a node that leads must go on serving. */
  readonly mayRefuseStart: boolean;
  readonly leads: () => boolean;
  readonly onSkippedChange: () => void;
  readonly audit: (changes: readonly string[]) => void;
  readonly clock: Clock;
  readonly log: Log;
}

/** A node's files, by how they stand to those that were applied. */
type Standings<V extends Version = VersionedFile> = Readonly<
  Record<'current' | 'newer' | 'older', readonly V[]>
>;

interface Attempt {
  readonly isStarting: boolean;
  /** Of the files that have not changed, only the declarations at these places. Undefined: all. */
  readonly only: ReadonlySet<string> | undefined;
  /** The pause before the next attempt, if this one leaves something undone. */
  readonly delayMs: number;
}

export class ConfiguredDeclarations {
  /** What this node's last run has left undone. */
  skipped: readonly Skipped[] = [];
  /** By node, with '' for this one: why its configuration is not the one that runs. */
  readonly unapplied = new Map<string, string>();
  readonly #parts: ConfiguredParts;
  /** The places of the declarations that are tried again. Undefined: all. */
  #retried: ReadonlySet<string> | undefined;
  /** This node's configuration, as it was judged last. */
  #own: NodeConfiguration | undefined;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(parts: ConfiguredParts) {
    this.#parts = parts;
  }

  /** Applies this node's files, and undoes what clients have changed in their resources. Call it in turn. */
  async start(own: NodeConfiguration): Promise<Applied> {
    const { mayRefuseStart, leads, log } = this.#parts;
    const options = { isStarting: true, only: undefined, delayMs: RETRY_MS.first };
    try {
      return await this.#applyOwn(own, options);
    } catch (error) {
      if (mayRefuseStart || !leads()) throw error;
      log.error('Failed to apply the declarations. This node serves, and tries again', { error });
      return NOTHING_APPLIED;
    }
  }

  /** Applies the files that have changed. Call it in turn. */
  async reload(own: NodeConfiguration): Promise<void> {
    await this.#applyOwn(own, { isStarting: false, only: this.#retried, delayMs: RETRY_MS.first });
  }

  /** Applies the newer files of another node, and returns whether all of its files are now the applied ones. Call it in turn. */
  async accept(node: string, configuration: NodeConfiguration): Promise<boolean> {
    const { newer, older } = await this.standingsOf(configuration, node);
    const applied = await this.#apply(newer, newer, { isStarting: false, only: undefined });
    // This node's own files may now be the older ones, and what it has skipped of them may no longer be declared.
    if (applied.isApplied && newer.length > 0 && this.#own !== undefined) this.#retryAfter(this.#own, 0);
    return this.noteStanding(node, older, applied.stopping);
  }

  /** Remembers for `polymq problems` why a node's configuration does not run. Returns whether it does. */
  noteStanding(node: string, older: readonly Version[], refusals: readonly Refusal[]): boolean {
    const names = older.map(({ name }) => name).join(', ');
    const reasons = [
      ...(refusals.length > 0 ? [`it is refused: ${summarize(refusals)}`] : []),
      ...(older.length > 0 ? [`a newer version of ${names} has been applied`] : []),
    ];
    const reason = reasons.join(', and ');
    if (reason === '') this.unapplied.delete(node);
    else if (reason !== this.unapplied.get(node)) {
      this.unapplied.set(node, reason);
      const level = refusals.length > 0 ? 'error' : 'warn';
      this.#parts.log[level](`A node's declarations are not applied, because ${reason}`, {
        ...(node !== '' && { node }),
      });
    }
    return reason === '';
  }

  /** A file that was part of the configuration and no longer is counts as emptied. `node` is '' for this one. */
  async standingsOf<V extends Version>(
    own: NodeVersions & { readonly versions: readonly V[] },
    node: string,
  ): Promise<Standings<V | VersionedFile>> {
    const { broker, askOthers } = this.#parts;
    const { registry } = broker.live.broker;
    const versions: readonly V[] = own.versions;
    // A broker that is started without its file by mistake must not remove what the file has declared.
    const hasFiles = versions.some(({ name }) => name !== ENVIRONMENT);
    const dropped = registry
      .list<FileRecord>(FILE_KIND)
      .filter(({ key, value }) => value.isConfigured && (hasFiles || key === ENVIRONMENT))
      .filter(({ key }) => versions.every(({ name }) => name !== key))
      .map(({ key: name }): VersionedFile => ({ name, digest: EMPTY, writtenAt: undefined, lists: {} }));
    const all = [...versions, ...dropped];
    const recordOf = ({ name }: Version): FileRecord | undefined =>
      registry.get<FileRecord>(FILE_KIND, name)?.value;
    const isDisputed = all.some((one) => ![undefined, one.digest].includes(recordOf(one)?.versions.at(-1)));
    const others = isDisputed ? await askOthers(node === '' ? undefined : node) : undefined;
    const {
      current = [],
      newer = [],
      older = [],
    } = Object.groupBy(all, (one) => standingOf(one, recordOf(one), own, others));
    return { current, newer, older };
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  async #applyOwn(own: NodeConfiguration, { delayMs, ...options }: Attempt): Promise<Applied> {
    this.#timer?.cancel();
    this.#own = own;
    let isDone = false;
    try {
      const { current, newer, older } = await this.standingsOf(own, '');
      const applied = await this.#apply([...current, ...newer], newer, options);
      // The caller ends the start, and gives the reasons.
      isDone = options.isStarting && applied.stopping.length > 0 && this.#parts.mayRefuseStart;
      if (isDone) return applied;
      this.noteStanding('', older, applied.stopping);
      this.#report(applied);
      // A subscription that only waits for its consumers goes once it is empty.
      const isDraining = applied.waiting.some(
        ({ action, messages = 0 }) => action === 'remove' && messages > 0,
      );
      isDone = applied.unrecorded === undefined && !isDraining && this.skipped.length + older.length === 0;
      return applied;
    } finally {
      if (!isDone) this.#retryAfter(own, delayMs);
    }
  }

  async #apply(
    files: readonly VersionedFile[],
    newer: readonly VersionedFile[],
    { isStarting, only }: Omit<Attempt, 'delayMs'>,
  ): Promise<Applied> {
    const { reconciler, log, audit } = this.#parts;
    if (files.length === 0) return NOTHING_APPLIED;
    const isNewer = (file: string): boolean => newer.some(({ name }) => name === file);
    const applied = await reconciler.apply(
      { files, caller: 'configuration', prunes: false, onProgress: () => undefined },
      {
        // What a client has done to a declared resource must never keep a node from starting.
        stops: ({ file, isUnchanged }) => !isUnchanged && isNewer(file),
        includes: (item) => only === undefined || isNewer(item.file) || only.has(placeOf(item)),
        isStarting,
      },
    );
    // A check of the configuration prints the outcome itself.
    if (!applied.isApplied || !this.#parts.broker.hasMessages) return applied;
    const told = applied.steps.filter(({ action }) => action !== 'create' || !isStarting);
    for (const step of told.slice(0, LOGGED_MAX))
      log.info(`Applied a declaration: ${describeStep(step)}`, { file: step.file });
    if (told.length > LOGGED_MAX) log.info(`Applied ${told.length - LOGGED_MAX} more declarations`);
    audit(told.map(({ action, kind, id }) => `${action} ${kind} ${id}`));
    if (applied.unrecorded !== undefined)
      log.warn('Failed to record which file has declared each resource. The broker tries again', {
        error: applied.unrecorded,
      });
    if (isStarting || newer.length > 0)
      for (const step of applied.waiting.filter(({ action }) => action === 'remove').slice(0, LOGGED_MAX))
        log.warn(
          `The ${step.type} '${step.name}' is no longer declared, and is kept because ${step.reason ?? ''}`,
          { file: step.file },
        );
    return applied;
  }

  #report({ refusals, waiting, unrecorded }: Applied): void {
    const { log, onSkippedChange } = this.#parts;
    const blocked = waiting.filter(({ action }) => action === 'replace');
    const skipped = [
      ...refusals.map((one) => ({ place: placeOf(one), reason: one.reason })),
      ...blocked.map(({ file, place = '', reason = '' }) => ({ place: placeOf({ file, place }), reason })),
    ];
    const known = new Set(this.skipped.map(({ place, reason }) => `${place} ${reason}`));
    const fresh = skipped.filter(({ place, reason }) => !known.has(`${place} ${reason}`));
    for (const { place, reason } of fresh.slice(0, LOGGED_MAX))
      log.error(
        'Skipped a declaration that cannot be applied. This node serves without it, and tries again',
        { declaration: place, reason },
      );
    const hasChanged = fresh.length > 0 || skipped.length !== this.skipped.length;
    this.skipped = skipped;
    this.#retried = unrecorded === undefined ? new Set(skipped.map(({ place }) => place)) : undefined;
    if (hasChanged) onSkippedChange();
  }

  #retryAfter(own: NodeConfiguration, delayMs: number): void {
    const { clock, inTurn, log } = this.#parts;
    this.#timer?.cancel();
    if (this.#isStopped) return;
    const timer = clock.after(delayMs, () => {
      inTurn(async () => {
        if (this.#isStopped || this.#timer !== timer) return;
        const options = {
          isStarting: false,
          only: this.#retried,
          delayMs: Math.min(Math.max(2 * delayMs, RETRY_MS.first), RETRY_MS.max),
        };
        await this.#applyOwn(own, options);
      }).catch((error: unknown) => log.debug('Failed to apply the skipped declarations', { error }));
    });
    this.#timer = timer;
  }
}
