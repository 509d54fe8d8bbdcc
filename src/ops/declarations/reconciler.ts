// Makes a broker's resources what files declare. A start, a reload, `plan`, `apply` and `config` all come here (ADR-0102).
import type { Clock } from '../../base/clock.ts';
import { inSlices } from '../../base/slices.ts';
import { BROKER_ITSELF } from '../../core/access/own-authority.ts';
import type { Authority } from '../../core/access/authority.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Caller } from '../resources/types.ts';
import { Declarer } from './declare.ts';
import { Kinds } from './kinds.ts';
import { MarkWriter } from './mark-writer.ts';
import { FILE_KIND, keyOf, type FileRecord } from './marks.ts';
import { Remover } from './remove.ts';
import { Run, type RunParts, type SimpleSteps } from './run.ts';
import { survey, type Survey } from './survey.ts';
import {
  NO_OUTCOME,
  type LedBroker,
  type DeclarationFile,
  type Outcome,
  type Progress,
  type Refusal,
  type Step,
  type Target,
} from './types.ts';
import { recordVersions, type VersionedFile } from './versions.ts';

/** How long a removal waits each time for the consumers of a subscription. */
const PAUSE_MS = 100;

export interface ReconcilerParts {
  readonly broker: LedBroker;
  /** Real time. */
  readonly clock: Clock;
  /** False once this node is stopping, or no longer leads the controller. */
  readonly leads: () => boolean;
}

export interface Edit {
  readonly files: readonly VersionedFile[];
  /** Whose rights apply. */
  readonly caller: Caller | 'configuration';
  readonly prunes: boolean;
  readonly onProgress: (progress: Progress) => void;
}

export interface ApplyOptions {
  /** Whether a refusal keeps everything from being applied. Without any that does, the other declarations are applied. */
  readonly stops: (refusal: Pick<Refusal, 'file' | 'isUnchanged'>) => boolean;
  /** The resources of other declarations are left as they are. */
  readonly includes: (declaration: Pick<Refusal, 'file' | 'place'>) => boolean;
  /** No consumer runs yet, so no removal waits for one. */
  readonly isStarting: boolean;
}

export interface Applied extends Outcome {
  /** False if a refusal has kept everything from being applied. */
  readonly isApplied: boolean;
  /** The refusals of the kind that stops an edit. A disposable broker may have applied the other declarations. */
  readonly stopping: readonly Refusal[];
  /** Set if the resources are as reported, but the store could not record whose they are. */
  readonly unrecorded?: BrokerError;
}

interface Rehearsal {
  readonly planned: Outcome;
  readonly rehearsed: SimpleSteps;
}

const NO_STEPS: SimpleSteps = new Set();

/** Its methods must not run at the same time. */
export class Reconciler {
  readonly #parts: ReconcilerParts;

  constructor(parts: ReconcilerParts) {
    this.#parts = parts;
  }

  /** What `apply` would do now. */
  async plan(edit: Edit): Promise<Outcome> {
    return (await this.#rehearse(edit, await this.#survey(edit))).planned;
  }

  /** Finds out which of the steps that wait for another resource would be done with `prunes`, because that resource would go too. */
  async explainWaiting(edit: Edit, waiting: readonly Step[]): Promise<readonly Step[]> {
    if (edit.prunes || waiting.every(({ needsPrune }) => needsPrune === true)) return waiting;
    const pruned = new Set((await this.plan({ ...edit, prunes: true })).steps.map(keyOf));
    return waiting.map((step) => ({ ...step, needsPrune: pruned.has(keyOf(step)) }));
  }

  /** Rehearses the edit, and applies it unless a refusal stops it. After an interruption, the same edit finishes it. */
  async apply(edit: Edit, { stops, includes, isStarting }: ApplyOptions): Promise<Applied> {
    const { broker, clock } = this.#parts;
    const { live } = broker;
    const whole = await this.#survey(edit);
    const items = whole.items.map((item) => (includes(item) ? item : { ...item, isSettled: true }));
    const found = { ...whole, items };
    const needsRehearsal =
      found.items.some((item) => !item.isSettled && stops(item)) ||
      found.leaving.some(({ files }) => files.some((file) => stops({ file, isUnchanged: true })));
    // A broker that is thrown away after a failure is its own scratch copy.
    const isOwnScratch = isStarting && broker.isDisposable;
    const { planned, rehearsed } =
      needsRehearsal && !isOwnScratch ? await this.#rehearse(edit, found) : unrehearsed(found);
    if (planned.refusals.some(stops) && !isOwnScratch)
      return { ...planned, isApplied: false, stopping: planned.refusals.filter(stops) };

    const marks = new MarkWriter(live.broker, true);
    const pause = (): Promise<void> => new Promise((resolve) => clock.after(PAUSE_MS, resolve));
    // The version is recorded first, so that an older file cannot undo an edit that was interrupted.
    const failures: unknown[] = [];
    const isConfigured = edit.caller === 'configuration';
    await recordVersions(live.broker, edit.files, { isConfigured, now: clock.now() }).catch(
      (error: unknown) => {
        if (!isConfigured) throw error;
        failures.push(error);
      },
    );
    const parts = {
      target: live,
      kinds: found.kinds,
      marks,
      rehearsed,
      pause: isStarting ? undefined : pause,
    };
    const run = await this.#run(edit, found, 'applying', parts).finally(() =>
      marks.flush().catch((error: unknown) => failures.push(error)),
    );
    return {
      ...outcomeOf(run),
      isApplied: true,
      // What has passed the rehearsal fails for a passing cause, such as a full disk, and must not stop a start.
      stopping: isOwnScratch ? run.refusals.filter(stops) : [],
      ...(failures.length > 0 && { unrecorded: BrokerError.from(failures[0]) }),
    };
  }

  async #survey({ files, caller }: Edit): Promise<Survey> {
    const { live } = this.#parts.broker;
    await live.broker.refresh([]);
    const found = await survey(live, files);
    const mixUps = caller === 'configuration' ? [] : files.flatMap((file) => findMixUp(live, file, found));
    return { ...found, refusals: [...found.refusals, ...mixUps] };
  }

  /** Runs the edit on a copy of the definitions, so that a plan comes from the code that acts. */
  async #rehearse(edit: Edit, found: Survey): Promise<Rehearsal> {
    if (found.leaving.length === 0 && found.items.every(({ isSettled }) => isSettled))
      return unrehearsed(found);
    return this.#parts.broker.withScratch(async (target) => {
      const kinds = await Kinds.load(target, new Set(found.kinds.groups.keys()));
      await copyTransients(found, kinds);
      const marks = new MarkWriter(target.broker, false);
      const parts = { target, kinds, marks, rehearsed: NO_STEPS, pause: undefined };
      const run = await this.#run(edit, found, 'planning', parts);
      return { planned: outcomeOf(run), rehearsed: run.simpleSteps };
    });
  }

  async #run(
    { caller, prunes, onProgress }: Edit,
    found: Survey,
    phase: Progress['phase'],
    parts: Pick<RunParts, 'target' | 'kinds' | 'marks' | 'rehearsed' | 'pause'>,
  ): Promise<Run> {
    const { broker, leads } = this.#parts;
    const clientOn = ({ gate }: Target): Authority =>
      caller === 'configuration' ? BROKER_ITSELF : gate.clientOf(caller.clientId, caller.origin);
    const run = new Run({
      ...parts,
      survey: found,
      live: broker.live,
      client: clientOn(parts.target),
      senderId: caller === 'configuration' ? caller : caller.senderId,
      prunes,
      knowsMessages: broker.hasMessages,
      onProgress(done, total) {
        if (!leads())
          throw new BrokerError(
            'unavailable',
            'This node has stopped leading before all declarations were applied',
          );
        onProgress({ phase, done, total });
      },
      onDenied({ requirement }) {
        // The scratch broker has no audit log.
        if (phase === 'planning') clientOn(broker.live).noteRefusal(requirement);
      },
    });
    const declarer = new Declarer(run);
    await declarer.declareAll();
    // What has left a file may be what a refused declaration was to take over from.
    if (run.refusals.every(({ isUnchanged }) => isUnchanged)) await new Remover(run).removeAll();
    if (phase === 'planning' || !broker.hasMessages) await declarer.tryPostponed();
    return run;
  }
}

function unrehearsed({ refusals }: Survey): Rehearsal {
  return { planned: { ...NO_OUTCOME, refusals }, rehearsed: NO_STEPS };
}

function outcomeOf({ steps, waiting, refusals, adopted }: Run): Outcome {
  return { steps, waiting, refusals, adopted };
}

/** Creates the declared resources that a copy of the definitions lacks, because they are kept only in memory. */
async function copyTransients({ items, leaving, kinds: liveKinds }: Survey, kinds: Kinds): Promise<void> {
  const missing: { readonly kind: string; readonly definition: Survey['items'][number]['definition'] }[] = [];
  const declared = [
    ...items,
    ...leaving.toReversed().map(({ mark }) => ({ ...mark, isSettled: false, definition: {} })),
  ];
  await inSlices(declared, (one) => {
    if (kinds.present(one) !== undefined) return;
    const present = liveKinds.present(one);
    if (present !== undefined)
      missing.push({ kind: one.kind, definition: one.isSettled ? one.definition : present.state });
  });
  missing.sort((a, b) => kinds.get(a.kind).rank - kinds.get(b.kind).rank);
  const actor = { client: BROKER_ITSELF, senderId: 'configuration' };
  // The run reports the cause if it needs one that could not be copied.
  for (const { kind, definition } of missing)
    await kinds
      .get(kind)
      .declared.create(actor, definition)
      .catch(() => undefined);
}

/** Two teams may have given their files one name. Then the second would remove most of what the first has declared. */
function findMixUp({ broker }: Target, { name, path }: DeclarationFile, found: Survey): readonly Refusal[] {
  const earlier = broker.registry.get<FileRecord>(FILE_KIND, name)?.value.path;
  if (path === undefined || earlier === undefined || earlier === path) return [];
  const had = found.markCounts.get(name) ?? 0;
  const lacks = found.leaving.filter(({ files }) => files.includes(name)).length;
  if (2 * lacks <= had) return [];
  const reason =
    `a file of this name in another folder has declared ${had} resources, and this one lacks ${lacks} of them. ` +
    `If it is that file, add --name ${name}. If not, rename it, or give it another name with --name`;
  return [{ file: name, place: '', kind: 'precondition', reason, isUnchanged: false }];
}
