// Words what an action would do or has done. The console, the command line and the MCP tools only show these sentences.
import { isVisible, labelOf } from '../../connectors/kit/resources/resource-manager.ts';
import type { Resource } from '../../connectors/kit/resources/resources.ts';
import type { Json } from '../api/responses/json.ts';
import { declaringFiles, keyOf, markOf } from '../declarations/marks.ts';
import type { FieldChange } from '../declarations/states.ts';
import { describeValue } from '../declarations/step-text.ts';
import { ENVIRONMENT } from '../declarations/types.ts';
import { formatSpan } from '../problems/words.ts';
import { isInternalSubscription } from '../resources/graph.ts';
import type { ResourceView } from '../resources/view.ts';
import type { Dependent, Effects } from './effects.ts';
import { messagesIn, sumOf, type Holding } from './holdings.ts';
import { countOf, describeCounts, joined, nameAll, sentence, tenseOf, type Tense } from './words.ts';

/** Most resources in each list of a report. */
const LISTED_MAX = 100;
/** Most changed fields that get a sentence. */
const FIELDS_NAMED_MAX = 10;

const LOSSES: Readonly<Record<Dependent['relation'], string>> = {
  'dead-letter': 'will have no queue for dead letters',
  target: 'will have a target that does not exist',
  alternate: 'will have an alternate exchange that does not exist',
  source: 'will get no more messages from it',
};

export type Report = Json<'ActionReport'>;

export interface Findings {
  readonly action: 'create' | 'update' | 'delete';
  readonly dryRun: boolean;
  readonly subject: Resource;
  /** Whether the subject existed before the action. */
  readonly existed: boolean;
  readonly changes: readonly FieldChange[];
  readonly effects: Effects;
}

/** `view` is the real broker as the caller sees it. */
export function reportOf(view: ResourceView, findings: Findings): Report {
  const { action, dryRun, subject, changes, effects } = findings;
  const { destroyed, consumers, triggers, dependents } = effects;
  const tense = tenseOf(dryRun);
  const sees = (resource: Resource): boolean => isVisible(resource, view.client);
  const outcome = outcomeOf(findings);
  const removed = effects.gone.filter(
    (one) =>
      one !== subject && !isInternalSubscription(one) && view.descriptionOf(one.kind).isNested !== true,
  );
  const { stranded = [], shared = [] } = Object.groupBy(effects.left, ({ kind, channel, real }) =>
    kind !== 'log' && channel === real ? 'stranded' : 'shared',
  );
  const kept = [
    ...shared.map((one) => keptIn(view, one)),
    ...keptBy(dependents.filter((one) => sees(one.resource))),
  ];
  const isTouched = outcome === 'changed' || outcome === 'deleted';
  const declared = declarationsOf(view, isTouched ? [subject, ...removed.filter(sees)] : []);
  const counted = describeCounts(destroyed);
  const onStored = effectsOnStored(view, findings);
  const details = [
    action !== 'delete' && counted !== '' && `${tense('This deletes', 'Deleted')} ${counted}`,
    stranded.length > 0 &&
      `Up to ${countOf(messagesIn(sumOf(stranded)), 'message')} waiting for it will not be delivered`,
    ...onStored.map(({ text }) => text),
    removed.length > 0 && `${tense('It also deletes', 'Also deleted')} ${nameResources(removed, sees)}`,
    ...changes.slice(0, FIELDS_NAMED_MAX).map((change) => describeChange(change, tense)),
    changes.length > FIELDS_NAMED_MAX &&
      `${countOf(changes.length - FIELDS_NAMED_MAX, 'more field')} ${tense('will change', 'changed')}`,
    ...Object.entries(LOSSES).map(([relation, loss]) => {
      const losers = dependents.flatMap((one) => (one.relation === relation ? one.resource : []));
      return losers.length > 0 && `${nameResources(losers, sees)} ${loss}`;
    }),
    triggers.length > 0 && `${nameAll('function', triggers)} will no longer be triggered by it`,
    consumers > 0 && `It ${tense('has', 'had')} ${countOf(consumers, 'consumer')}`,
    ...kept.map(({ count, reason }) => `${countOf(count, 'message')} will stay ${reason}`),
    ...declared.map(
      ([file, resources]) =>
        `${resources.length === 1 && resources[0] === subject ? 'It' : nameResources(resources, sees)} ` +
        `${resources.length === 1 ? 'is' : 'are'} declared in ${file}, so applying that again can undo this`,
    ),
  ];
  return {
    dryRun,
    summary: summaryOf(findings, tense),
    details: details.flatMap((text) => (text === false ? [] : sentence(text))),
    action,
    resource: namesOf(subject),
    outcome,
    losesMessages: messagesIn(destroyed) + stranded.length > 0 || onStored.some(({ isLoss }) => isLoss),
    destroyed,
    kept,
    changes,
    removed: removed.filter(sees).slice(0, LISTED_MAX).map(namesOf),
    removedTotal: removed.length,
    dependents: dependents
      .filter(({ resource }) => sees(resource))
      .slice(0, LISTED_MAX)
      .map(({ resource, relation }) => ({ ...namesOf(resource), relation })),
    dependentsTotal: dependents.length,
    consumers,
    declaredIn: declared.map(([file]) => file),
  };
}

export function namesOf({ kind, id, type, name }: Report['resource']): Report['resource'] {
  return { kind, id, type, name };
}

function outcomeOf({ action, existed, changes }: Findings): Report['outcome'] {
  if (action === 'delete') return 'deleted';
  if (!existed) return 'created';
  return changes.length > 0 ? 'changed' : 'unchanged';
}

function summaryOf({ action, subject, existed, changes, effects }: Findings, tense: Tense): string {
  const label = labelOf(subject);
  if (action === 'delete') {
    const counted = describeCounts(effects.destroyed);
    return `${tense('This deletes', 'Deleted')} ${label}${counted === '' ? '' : ` with ${counted}`}.`;
  }
  if (!existed) return `${tense('This creates', 'Created')} ${label}.`;
  const change = `${tense('This changes', 'Changed')} ${changes.length === 0 ? 'nothing' : countOf(changes.length, 'field')}`;
  if (action === 'create') return `${sentence(`${label} already exists`)} ${change}.`;
  return changes.length === 0 ? `${change}: ${label} has these settings already.` : `${change} of ${label}.`;
}

function describeChange({ field, from, to }: FieldChange, tense: Tense): string {
  const name = `The field ${field}`;
  if (to === undefined)
    return `${name} ${tense('will be', 'was')} removed. It ${tense('is', 'was')} ${describeValue(from)}`;
  if (from === undefined) return `${name} ${tense('will be', 'was')} set to ${describeValue(to)}`;
  if (describeValue(from) === describeValue(to)) return `${name} ${tense('will get', 'got')} another value`;
  return `${name} ${tense('will change', 'changed')} from ${describeValue(from)} to ${describeValue(to)}`;
}

/** What the new settings do to the messages that the subject already holds. */
function effectsOnStored(
  view: ResourceView,
  { subject, changes, effects }: Findings,
): readonly { text: string; isLoss: boolean }[] {
  if (effects.held.length === 0) return [];
  const { effectOnStored } = view.descriptionOf(subject.kind);
  const holds = `It holds ${describeCounts(sumOf(effects.held))}`;
  return [
    ...describeShortened(effects).map((text) => ({ text, isLoss: true })),
    ...changes
      .flatMap(({ field, to }) => effectOnStored?.(field, to) ?? [])
      .map(({ text, isLoss }) => ({ text: `${holds}, and will ${text}`, isLoss })),
  ];
}

function describeShortened({ shortened }: Effects): readonly string[] {
  const [first] = shortened;
  if (first === undefined) return [];
  const { before, now } = first;
  const holds = `It holds ${describeCounts(sumOf(shortened.map((one) => one.before)))}`;
  return [
    ...(now.ms < before.retention.ms ? [`those older than ${formatSpan(now.ms)}`] : []),
    ...(now.bytes < before.retention.bytes
      ? [`the oldest beyond ${countOf(now.bytes, 'byte')} in a partition`]
      : []),
  ].map((which) => `${holds}, and will delete ${which}`);
}

/** Names them by type, as far as the caller may see them. */
function nameResources(resources: readonly Resource[], sees: (resource: Resource) => boolean): string {
  const visible = resources.filter(sees);
  const hidden = resources.length - visible.length;
  return joined([
    ...Array.from(
      Map.groupBy(visible, ({ type }) => type),
      ([type, ofType]) =>
        nameAll(
          type,
          ofType.map(({ name }) => name),
        ),
    ),
    ...(hidden > 0 ? [`${countOf(hidden, 'resource')} that you may not see`] : []),
  ]);
}

function keptIn({ client }: ResourceView, { kind, channel, real, counts }: Holding): Report['kept'][number] {
  const noun = kind === 'log' ? 'log' : 'queue';
  const place = client.sees(noun, real) ? `the ${noun} '${real}'` : `a ${noun} that you may not see`;
  const why = channel === real ? 'which is still in use' : `for which '${channel}' is only an alias`;
  return { count: messagesIn(counts), reason: `in ${place}, ${why}` };
}

function keptBy(dependents: readonly Dependent[]): Report['kept'] {
  const holders = dependents.filter(({ keeps }) => keeps > 0);
  const count = holders.reduce((sum, { keeps }) => sum + keeps, 0);
  const resources = holders.map(({ resource }) => resource);
  return count === 0 ? [] : [{ count, reason: `in ${nameResources(resources, () => true)}` }];
}

/** The resources that each file declares. */
function declarationsOf(
  { parts }: ResourceView,
  resources: readonly Resource[],
): readonly (readonly [file: string, resources: readonly Resource[]])[] {
  const byFile = new Map<string, Resource[]>();
  for (const resource of resources)
    for (const file of declaringFiles(markOf(parts.broker.registry, keyOf(resource))))
      byFile.getOrInsert(file === ENVIRONMENT ? "the broker's configuration" : file, []).push(resource);
  return [...byFile];
}
