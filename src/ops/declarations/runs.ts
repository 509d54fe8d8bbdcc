// The runs of `polymq plan` and `apply`. A run goes on when its request ends, and its caller asks for the progress and the result.
import type { Clock } from '../../base/clock.ts';
import type { IdSource } from '../../base/ids.ts';
import { within } from '../../base/within.ts';
import { ADMINISTRATION } from '../../core/access/resource.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Json } from '../api/responses/json.ts';
import type { Caller } from '../resources/types.ts';
import type { HostParts } from './host.ts';
import type { Edit, Reconciler } from './reconciler.ts';
import type { RunCall, RunRequest } from './services.ts';
import type { Progress, Target } from './types.ts';
import { digestOfLists, type VersionedFile } from './versions.ts';

/** How long a request waits for the result before it is answered with the progress. */
const WAIT_MS = 500;
/** How long a result is kept. */
const KEPT_MS = 60_000;
/** The runs that may wait or run at a time: in all, and for one user. As many results are kept. */
const RUNS_MAX = { all: 32, user: 8 } as const;

interface RunsParts extends Pick<HostParts, 'checkLists'> {
  readonly live: Target;
  readonly reconciler: Reconciler;
  readonly inTurn: <T>(work: () => Promise<T>) => Promise<T>;
  readonly clock: Clock;
  readonly ids: IdSource;
}

interface Running {
  readonly user: string;
  readonly result: Promise<Json<'DeclarationResult'>>;
  /** Never rejects. */
  readonly ended: Promise<void>;
  hasEnded: boolean;
  progress: Progress;
}

export class Runs {
  readonly #parts: RunsParts;
  readonly #byId = new Map<string, Running>();

  constructor(parts: RunsParts) {
    this.#parts = parts;
  }

  async answer([caller, request]: RunCall): Promise<Json<'DeclarationRun'>> {
    const id = request.do === 'poll' ? request.id : this.#begin(caller, request);
    const running = this.#byId.get(id);
    if (running !== undefined && running.user !== caller.clientId)
      this.#parts.live.gate
        .clientOf(caller.clientId, caller.origin)
        .noteRefusal(
          { kind: 'queue', access: 'manage', channel: ADMINISTRATION },
          'read the run of another user',
        );
    if (running?.user !== caller.clientId)
      throw new BrokerError(
        'not-found',
        'The broker does not know this run, probably because it was restarted. Run the command again.',
      );
    await within(this.#parts.clock, WAIT_MS, running.ended);
    return running.hasEnded ? { id, result: await running.result } : { id, progress: running.progress };
  }

  #begin(caller: Caller, request: RunRequest): string {
    const { ids, clock, inTurn } = this.#parts;
    const user = caller.clientId;
    const { ended = [], open = [] } = Object.groupBy(this.#byId, ([, one]) =>
      one.hasEnded ? 'ended' : 'open',
    );
    if (open.length >= RUNS_MAX.all || open.filter(([, one]) => one.user === user).length >= RUNS_MAX.user)
      throw new BrokerError('unavailable', 'Too many files are being planned or applied. Try again.');
    for (const [old] of ended.slice(0, -RUNS_MAX.all)) this.#byId.delete(old);
    const id = ids.uuid();
    const result = inTurn(() => this.#run(caller, request, (progress) => (running.progress = progress)));
    const end = (): void => {
      running.hasEnded = true;
      clock.after(KEPT_MS, () => this.#byId.delete(id));
    };
    const progress: Progress = { phase: 'reading', done: 0, total: 0 };
    const running: Running = { user, result, ended: result.then(end, end), hasEnded: false, progress };
    this.#byId.set(id, running);
    return id;
  }

  async #run(
    caller: Caller,
    request: RunRequest,
    onProgress: Edit['onProgress'],
  ): Promise<Json<'DeclarationResult'>> {
    const { reconciler, checkLists, live, clock } = this.#parts;
    if (new Set(request.files.map(({ name }) => name)).size < request.files.length)
      throw new BrokerError('invalid-argument', 'The files must have different names.');
    const files: VersionedFile[] = [];
    for (const { lists: given, ...file } of request.files) {
      const lists = await checkLists(given);
      files.push({ ...file, lists, digest: await digestOfLists(lists), writtenAt: clock.now() });
    }
    const edit = { files, caller, prunes: request.prune, onProgress };
    const { unrecorded, steps, waiting, refusals, adopted, isApplied } =
      request.do === 'plan'
        ? { ...(await reconciler.plan(edit)), isApplied: false, unrecorded: undefined }
        : await reconciler.apply(edit, { stops: () => true, includes: () => true, isStarting: false });
    if (isApplied)
      live.gate
        .clientOf(caller.clientId, caller.origin)
        .noteChange(request.prune ? 'apply --prune' : 'apply', files.map(({ name }) => name).join(' '));
    if (unrecorded !== undefined)
      throw new BrokerError(
        'unavailable',
        `The broker could not record which resources the file has declared. Run the command again. ${unrecorded.message}`,
      );
    return {
      steps,
      waiting: refusals.length > 0 ? waiting : await reconciler.explainWaiting(edit, waiting),
      adopted,
      isApplied,
      refusals: refusals.map(({ file, place, kind, reason }) => ({ file, place, kind, reason })),
    };
  }
}
