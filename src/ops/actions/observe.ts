// Performs a change and reports what it did, on the real broker or, for a dry run, on a scratch copy of its definitions.
import { isVisible } from '../../connectors/kit/resources/resource-manager.ts';
import type { Definition, Resource } from '../../connectors/kit/resources/resources.ts';
import { isSameState } from '../../connectors/kit/declared/states.ts';
import { AccessDenied } from '../../core/access/resource.ts';
import { nameOf } from '../../core/access/principal.ts';
import { requireDeletable } from '../api/queues/delete-queue.ts';
import { Resources } from '../api/resources/resources.ts';
import { Kinds } from '../declarations/kinds.ts';
import { changesBetween, type FieldChange } from '../declarations/states.ts';
import type { Target } from '../declarations/types.ts';
import { STRAY_QUEUE } from '../resources/stray-queues.ts';
import type { Caller, ResourceChange } from '../resources/types.ts';
import { ResourceView } from '../resources/view.ts';
import { findEffects, NO_EFFECTS } from './effects.ts';
import { perform, requireEmptyIfAsked } from './perform.ts';
import { plainQueue } from './plain-queue.ts';
import { reportOf, type Report } from './report.ts';
import { completeCopy } from './scratch-copy.ts';
import { recordSurroundings, resourceAt, type Surroundings } from './surroundings.ts';

/** A broker on which a change can be performed. */
interface Stage {
  readonly view: ResourceView;
  readonly kinds: Kinds;
  readonly dryRun: boolean;
  /** The resources of the real broker that it did not have before the change. */
  readonly lacking?: ReadonlySet<Resource>;
}

interface Prepared {
  readonly live: Stage;
  readonly change: ResourceChange;
  /** Undefined if it is yet to be created. */
  readonly subject: Resource | undefined;
  readonly surroundings: Surroundings;
}

export interface Observed {
  /** As it is afterwards. Undefined if it is deleted. */
  readonly resource: Resource | undefined;
  readonly report: Report;
}

export async function performAndReport(
  view: ResourceView,
  caller: Caller,
  change: ResourceChange,
): Promise<Observed> {
  const prepared = await prepare(view, change);
  return observe(prepared, prepared.live, () => perform(view, caller.senderId, change));
}

/** Rejects as the change would. The real broker is only read. */
export async function dryRun(view: ResourceView, caller: Caller, change: ResourceChange): Promise<Report> {
  const prepared = await prepare(view, change);
  const { live, subject } = prepared;
  await requireEmptyIfAsked(view, change);
  if (change.do === 'delete-queue')
    await requireDeletable(view.client, await Resources.open(view.parts, view.client), change.channel);
  // Only clients create a reader, so a copy may lack it. Nothing goes with one.
  const { report } =
    subject?.role === 'reader' && change.do === 'delete'
      ? await observe(prepared, { ...live, dryRun: true }, async () => undefined)
      : await observeOnScratch(prepared, caller);
  // This comes last, so that a caller without the rights learns nothing about the clients.
  const actor = { client: view.client, senderId: caller.senderId };
  if (subject !== undefined) await view.manager.checkClients(actor, subject, actionOf(change));
  return report;
}

function observeOnScratch(prepared: Prepared, caller: Caller): Promise<Observed> {
  const { change, surroundings } = prepared;
  const live = prepared.live.view;
  return live.parts.declarations.led().withScratch(async (target) => {
    const { broker, gate } = target;
    const open = (): ReturnType<Target['openResources']> => target.openResources();
    const scratch = await ResourceView.open({ ...live.parts, broker, gate, open }, caller);
    const lacking = await completeCopy({ live, scratch }, change, surroundings);
    const stage = { view: scratch, kinds: await kindsOf(target), dryRun: true, lacking };
    try {
      return await observe(prepared, stage, () => perform(scratch, caller.senderId, change));
    } catch (caught) {
      // The scratch broker has no audit log.
      const denied = [caught, (caught as Error).cause].find((one) => one instanceof AccessDenied);
      if (denied !== undefined) live.client.noteRefusal(denied.requirement);
      throw caught;
    }
  });
}

function actionOf(change: ResourceChange): 'create' | 'update' | 'delete' {
  return change.do === 'delete-queue' ? 'delete' : change.do;
}

function kindsOf(target: Target): Promise<Kinds> {
  return Kinds.load(target, new Set(target.groups.map(({ name }) => name)));
}

async function prepare(view: ResourceView, change: ResourceChange): Promise<Prepared> {
  const kinds = await kindsOf(view.parts.declarations.led().live);
  const subject = subjectOf(view, change);
  const followsLinks = actionOf(change) === 'delete';
  const surroundings =
    subject === undefined ? new Map() : await recordSurroundings(view, kinds, subject, { followsLinks });
  return { live: { view, kinds, dryRun: false }, change, subject, surroundings };
}

function subjectOf(view: ResourceView, change: ResourceChange): Resource | undefined {
  if (change.do === 'create') return view.manager.existing(change.kind, change.definition);
  if (change.do !== 'delete-queue') return view.manager.get(view.client, change.key);
  return resourceAt(view, { kind: STRAY_QUEUE, id: change.channel }) ?? plainQueue(change.channel);
}

async function observe(
  { live, change, subject, surroundings }: Prepared,
  stage: Stage,
  act: () => Promise<Resource | undefined>,
): Promise<Observed> {
  const action = actionOf(change);
  const shows = action !== 'delete' && subject !== undefined && isVisible(subject, live.view.client);
  const before = shows ? settingsOf(stage, resourceAt(stage.view, subject) ?? subject) : undefined;
  const resource = await act();
  const isGone = (one: Resource): boolean => {
    if (one === subject) return action === 'delete';
    // A reader only loses offsets. If it had nothing else, it disappears later.
    if (one.role === 'reader') return false;
    return stage.lacking?.has(one) !== true && resourceAt(stage.view, one) === undefined;
  };
  const effects =
    subject === undefined
      ? NO_EFFECTS
      : await findEffects(live.view, subject, surroundings, { view: stage.view, isGone });
  const report = reportOf(live.view, {
    action,
    dryRun: stage.dryRun,
    subject: subject ?? (resource as Resource),
    existed: subject !== undefined,
    changes:
      before === undefined || resource === undefined ? [] : changesOf(before, settingsOf(stage, resource)),
    effects,
  });
  return { resource, report };
}

interface Settings {
  readonly definition: Definition;
  /** Its state for the reconciler, which also changes with a secret that the definition hides. */
  readonly state: Definition | undefined;
}

function settingsOf({ kinds }: Stage, resource: Resource): Settings {
  const owner = resource.owner ?? resource.runAsUser?.()?.owner;
  const { definition } = resource.describe();
  return {
    definition: { ...definition, ...(owner !== undefined && { 'run-as user': nameOf(owner) }) },
    state: kinds.present(resource)?.state,
  };
}

function changesOf(before: Settings, after: Settings): readonly FieldChange[] {
  const valueOf = (value: unknown): unknown => (value === '' || isSameState(value, {}) ? undefined : value);
  const shown = changesBetween(before.definition, after.definition)
    .map(({ field, from, to }) => ({ field, from: valueOf(from), to: valueOf(to) }))
    .filter(({ from, to }) => (from ?? to) !== undefined);
  const topOf = ({ field }: FieldChange): string | undefined => field.split('.', 1)[0];
  const secrets = changesBetween(before.state, after.state).filter(
    (one) =>
      JSON.stringify(one.to ?? '').includes('****') && !shown.some((other) => topOf(other) === topOf(one)),
  );
  return [...shown, ...secrets];
}
