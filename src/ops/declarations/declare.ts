// The first half of a run: creates the declared resources that are missing, and makes the others as declared.
import { keepingPauses } from '../pauses/paused.ts';
import {
  FixedFields,
  type DeclaredKind,
  type Present,
} from '../../connectors/kit/declared/declared-kinds.ts';
import { BROKER_ITSELF } from '../../core/access/own-authority.ts';
import { invalidArgument } from '../../core/errors.ts';
import { performInBatches, type Pass } from './batches.ts';
import { claimOf, IMPLIED, keyOf, LEFT_OVER } from './marks.ts';
import { MissingLinks, type Dependent } from './references.ts';
import type { Run } from './run.ts';
import { isSameState } from '../../connectors/kit/declared/states.ts';
import { changesBetween } from './states.ts';
import type { Item } from './survey.ts';
import { placeOf, type Step } from './types.ts';

/** A declaration whose resource exists. */
interface Existing {
  readonly item: Item;
  readonly id: string;
  /** Absent if this run has created it. */
  readonly before: Present | undefined;
}

export class Declarer {
  readonly #run: Run;
  readonly #kinds = new Map<string, DeclaredKind>();
  /** By the key of a resource: the first declaration of it that this run has come to. */
  readonly #declared = new Map<string, Item>();
  /** Their links are checked at the end, when everything exists that will. */
  readonly #linking: (readonly [Item, Present])[] = [];
  /** The replacements that wait. */
  readonly #postponed: Existing[] = [];
  /** Each of these removals may have taken other resources along. */
  #replacements = 0;

  constructor(run: Run) {
    this.#run = run;
  }

  async declareAll(): Promise<void> {
    const run = this.#run;
    const { items } = run.parts.survey;
    for (const item of items)
      if (item.isSettled && item.id !== undefined && item.claim !== IMPLIED)
        this.#declared.getOrInsert(keyOf({ kind: item.kind, id: item.id }), item);
    const deferred = new Map<Item, Existing>();
    const declare = async (item: Item): Promise<void> => {
      const existing = await this.#create(item);
      if (item.withoutReferences === undefined) await this.#finish(existing);
      else deferred.set(item, existing);
    };
    const temporary: Item[] = [];
    let replacements = 0;
    await performInBatches(run, items, {
      ...this.#pass((item) => (this.#isSettled(item) ? undefined : declare(item))),
      afterBatch: async (batch) => {
        // An auto-delete exchange ends with the last queue that was bound to it.
        if (this.#replacements > replacements)
          for (const one of temporary)
            if (run.parts.kinds.present(one) === undefined) await this.#attempt(one, () => declare(one));
        replacements = this.#replacements;
        for (const item of batch) {
          if (this.#isTemporary(item)) temporary.push(item);
          run.advance();
        }
      },
    });
    const finish = (item: Item): Promise<void> => this.#finish(deferred.get(item) as Existing);
    await performInBatches(run, deferred.keys(), this.#pass(finish));
    await this.#checkLinks();
  }

  /** Refuses the waiting replacements that could never be done. It replaces the resources, so it is only for the end of a run on a scratch broker. */
  async tryPostponed(): Promise<void> {
    const run = this.#run;
    const itself = { ...run.actor, client: BROKER_ITSELF };
    for (const { item, id } of this.#postponed) {
      await run.yieldTurn();
      const kind = this.#kindOf(item);
      const isRemoved = await kind.remove(itself, id, false).then(
        () => true,
        () => false,
      );
      if (isRemoved)
        await this.#attempt(item, () => kind.create(itself, item.withoutReferences ?? item.definition));
    }
  }

  #pass(perform: Pass<Item>['perform']): Pass<Item> {
    const run = this.#run;
    const { kinds, rehearsed } = run.parts;
    const isSimple = (item: Item): boolean => rehearsed.has(item) || (item.isSettled && rehearsed.size > 0);
    return {
      perform,
      batchKeyOf: (item) => (isSimple(item) && this.#kindOf(item).isOrdered !== true ? item : undefined),
      refuse: (item, caught) => run.refuse(item, kinds.get(item.kind).group, caught),
      nameOf: placeOf,
      nameOfStep: ({ file, place = '' }) => placeOf({ file, place }),
    };
  }

  #isSettled(item: Item): boolean {
    if (!item.isSettled || this.#replacements === 0 || item.id === undefined) return item.isSettled;
    const { kinds, marks } = this.#run.parts;
    const mark = marks.get(keyOf({ kind: item.kind, id: item.id }));
    return isSameState(kinds.present(item)?.state, mark?.state ?? {});
  }

  #isTemporary({ kind, id }: Item): boolean {
    return id !== undefined && this.#run.parts.marks.get(keyOf({ kind, id }))?.isTemporary === true;
  }

  async #attempt(item: Item, work: () => Promise<unknown>): Promise<void> {
    try {
      await work();
    } catch (caught) {
      this.#run.refuse(item, this.#run.parts.kinds.get(item.kind).group, caught);
    }
  }

  #kindOf({ kind }: Item): DeclaredKind {
    return this.#kinds.getOrInsertComputed(kind, () => {
      const { kinds, survey } = this.#run.parts;
      const { declared } = kinds.get(kind);
      if (declared.during === undefined) return declared;
      const wanted = survey.items.filter((one) => one.kind === kind).map(({ definition }) => definition);
      const leaving = survey.leaving.filter(
        ({ mark, files }) =>
          mark.kind === kind && mark.claims.length === files.length && !survey.wanted.has(keyOf(mark)),
      );
      return declared.during({ wanted, leaving: leaving.map(({ mark }) => mark.id) });
    });
  }

  /** Creates the resource if it is missing. */
  async #create(item: Item): Promise<Existing> {
    const kind = this.#kindOf(item);
    const known = kind.idOf(item.definition);
    const before = known === undefined ? undefined : kind.present(known);
    if (known !== undefined && before !== undefined) {
      if (!this.#run.sees(before) && item.claim !== IMPLIED) this.#run.requireControl(before);
      return { item, id: known, before };
    }
    if (known !== undefined && kind.sharesIdsWith !== undefined)
      await this.#displace(item, { kind: kind.sharesIdsWith, id: known });
    await kind.create(this.#run.actor, item.withoutReferences ?? item.definition);
    return { item, id: kind.idOf(item.definition) ?? this.#presentOf(item).id, before: undefined };
  }

  #presentOf(item: Item): { readonly id: string; readonly present: Present } {
    const kind = this.#kindOf(item);
    const id = kind.idOf(item.definition);
    const present = id === undefined ? undefined : kind.present(id);
    if (id === undefined || present === undefined)
      throw invalidArgument(`the ${kind.type} was deleted while it was being declared`);
    return { id, present };
  }

  /** Makes the resource as declared, and marks it. */
  async #finish(existing: Existing): Promise<void> {
    const { item, before } = existing;
    const run = this.#run;
    const rival = this.#rivalOf(existing);
    let replaced: Pick<Step, 'action' | 'messages'> | undefined;
    try {
      const isOnlyOne =
        run.parts.survey.wanted.get(keyOf({ kind: item.kind, id: existing.id }))?.length === 1;
      const setsFields = item.claim !== IMPLIED || (item.losesSettings && isOnlyOne);
      if (setsFields && (before !== undefined || item.withoutReferences !== undefined))
        await this.#kindOf(item).conform(run.actor, existing.id, item.definition);
    } catch (caught) {
      if (!(caught instanceof FixedFields) || before === undefined) throw caught;
      if (rival !== undefined) throw conflictWith(rival, caught.fields);
      replaced = await this.#replace({ ...existing, before }, caught.fields);
      if (replaced === undefined) return;
    }
    const { id, present } = this.#presentOf(item);
    const changes = before === undefined ? undefined : changesBetween(before.state, present.state);
    if (rival !== undefined && changes !== undefined && changes.length > 0)
      throw conflictWith(
        rival,
        changes.map(({ field }) => field),
      );
    // Two declarations without an id may be of one resource, and then only the first has created it.
    if (replaced === undefined && (item.id !== undefined || before === undefined)) run.simpleSteps.add(item);
    const isNewClaim = claimOf(run.parts.marks.get(keyOf({ kind: item.kind, id })), item.file) === undefined;
    if (changes?.length === 0 && replaced === undefined) {
      if (item.claim === IMPLIED && run.parts.marks.get(keyOf({ kind: item.kind, id })) === undefined) return;
      if (isNewClaim && item.claim !== IMPLIED) {
        run.requireControl(present);
        run.adopted++;
      }
    } else {
      const action = before === undefined ? 'create' : 'change';
      run.record({ ...this.#stepOf(item, id, present), action, changes, ...replaced });
    }
    this.#mark(item, id, present, undefined);
  }

  #stepOf(item: Item, id: string, { name }: Present): Omit<Step, 'action'> {
    return { kind: item.kind, type: this.#kindOf(item).type, id, name, file: item.file, place: item.place };
  }

  /** Says where the resource is also declared, in other words. That is a conflict only if this declaration changes it. */
  #rivalOf({ item, id }: Existing): string | undefined {
    if (item.claim === IMPLIED) return undefined;
    const { marks, survey } = this.#run.parts;
    const key = keyOf({ kind: item.kind, id });
    const first = this.#declared.getOrInsert(key, item);
    if (first.claim !== item.claim) return `at ${placeOf(first)}`;
    if (item.isUnchanged) return undefined;
    const isInRun = (file: string): boolean => survey.markCounts.has(file);
    const [file] =
      marks
        .get(key)
        ?.claims.find(
          ([name, claim]) => !isInRun(name) && ![LEFT_OVER, IMPLIED, item.claim].includes(claim),
        ) ?? [];
    return file === undefined ? undefined : `by ${file}`;
  }

  /** The resources of others that its removal would cut off, and the messages that it would delete. */
  async #costOfRemoving(
    resource: Pick<Step, 'kind' | 'id'>,
  ): Promise<{ readonly foreign: readonly Dependent[]; readonly messages: number | undefined }> {
    const run = this.#run;
    const { survey } = run.parts;
    const attached = (await run.dependentsOf(resource)).filter(
      ({ relation }) => relation === 'source' || relation === 'target',
    );
    const foreign = attached.filter((one) => !survey.wanted.has(keyOf(one)) && !run.isLeaving(one));
    // A topic's subscriptions go with it.
    const holders = [resource, ...attached.filter(({ relation }) => relation === 'source')];
    const counts = await Promise.all(holders.map((one) => run.countMessages(one)));
    const messages = counts.includes(undefined)
      ? undefined
      : counts.reduce((sum = 0, count = 0) => sum + count);
    return { foreign, messages };
  }

  /** Removes a resource that has left the files and has the id which `item` needs, as when a Service Bus queue becomes a topic. */
  async #displace({ file }: Item, resource: Pick<Step, 'kind' | 'id'>): Promise<void> {
    const run = this.#run;
    const { kinds, marks, prunes, survey } = run.parts;
    const key = keyOf(resource);
    const present = kinds.present(resource);
    if (present === undefined || survey.wanted.has(key)) return;
    const leaving = survey.leaving.find(({ mark }) => keyOf(mark) === key);
    if (leaving === undefined || leaving.mark.claims.length > leaving.files.length) return;
    run.requireControl(present);
    const { declared } = kinds.get(resource.kind);
    const { foreign, messages } = await this.#costOfRemoving(resource);
    const taken = `the ${declared.type} '${present.name}', which is no longer declared, has its name`;
    if (foreign.length > 0)
      throw invalidArgument(`${taken}, and removing that would cut off ${run.nameDependents(foreign)}`);
    if (!prunes) throw invalidArgument(`${taken}. \`polymq apply --prune\` removes that first`);
    this.#replacements++;
    await declared.remove(run.actor, resource.id, false);
    marks.set(key, undefined);
    run.record({ action: 'remove', ...resource, type: declared.type, name: present.name, file, messages });
  }

  /** Removes the resource and creates it again. Returns undefined if that has to wait. */
  async #replace(
    { item, id, before }: Existing & { readonly before: Present },
    fields: readonly string[],
  ): Promise<Pick<Step, 'action' | 'messages'> | undefined> {
    const run = this.#run;
    const { prunes } = run.parts;
    const resource = { kind: item.kind, id };
    run.requireControl(before);
    const { foreign, messages } = await this.#costOfRemoving(resource);
    if (!prunes || foreign.length > 0) {
      const why = `${fields.join(', ')} can be changed only by creating it again`;
      const reason =
        foreign.length === 0 ? why : `${why}, which would cut off ${run.nameDependents(foreign)}`;
      const needsPrune = foreign.length === 0;
      run.waiting.push({
        ...this.#stepOf(item, id, before),
        action: 'replace',
        messages,
        reason,
        needsPrune,
      });
      this.#mark(item, id, before, fields);
      this.#postponed.push({ item, id, before });
      return undefined;
    }
    const kind = this.#kindOf(item);
    this.#replacements++;
    await keepingPauses(run.parts.target.broker, before, async () => {
      await kind.remove(run.actor, id, false);
      await kind.create(run.actor, item.definition);
    });
    return { action: 'replace', messages };
  }

  #mark(item: Item, id: string, present: Present, fixedFields: readonly string[] | undefined): void {
    const run = this.#run;
    const { marks, kinds } = run.parts;
    const { kind, file, claim } = item;
    const key = keyOf({ kind, id });
    const old = marks.get(key);
    if (item.id !== undefined && item.id !== id) this.#dropClaim(item, item.id);
    const others = (old?.claims ?? []).filter(([name, one]) => name !== file && one !== LEFT_OVER);
    const isDeclaredToo = claim === IMPLIED && this.#declared.get(key)?.file === file;
    const claims = isDeclaredToo ? (old?.claims ?? []) : [...others, [file, claim] as const].sort();
    const kept =
      claim === IMPLIED && old !== undefined && item.id === id
        ? old
        : { state: present.state, fixedFields, isTemporary: present.isTemporary || undefined };
    marks.set(key, { ...kept, kind, id, group: kinds.get(kind).group, name: present.name, claims });
    if (fixedFields !== undefined || claim === IMPLIED) return;
    this.#linking.push([item, present]);
    const label = `${this.#kindOf(item).type} '${present.name}'`;
    for (const link of present.links)
      run.newDependents.getOrInsert(keyOf(link), []).push({
        kind,
        id,
        relation: link.relation,
        label,
        isVisibleTo: (client) => present.isVisibleTo(client),
      });
  }

  /** A resource that went with a replaced one may come back under a new id, as an SNS subscription does. */
  #dropClaim({ kind, file }: Item, formerId: string): void {
    const { marks } = this.#run.parts;
    const key = keyOf({ kind, id: formerId });
    const mark = marks.get(key);
    if (mark !== undefined)
      marks.set(key, { ...mark, claims: mark.claims.filter(([name]) => name !== file) });
  }

  async #checkLinks(): Promise<void> {
    const run = this.#run;
    const { target, kinds, survey } = run.parts;
    const links = new MissingLinks(target, kinds);
    for (const [item, present] of this.#linking) {
      if (present.links.length === 0) continue;
      await run.yieldTurn();
      await this.#attempt(item, async () => {
        for (const link of present.links) {
          const missing = await links.find(link);
          // A declared resource that is missing has a refusal of its own.
          if (missing !== undefined && !survey.wanted.has(keyOf(link)))
            throw invalidArgument(
              `it refers to the ${missing}, which is neither declared nor present. Correct the name, or declare it`,
            );
        }
      });
    }
  }
}

function conflictWith(rival: string, fields: readonly string[]): Error {
  return invalidArgument(
    `it is also declared ${rival}, with another value of ${fields.join(', ')}. Declare it in one place, or alike in both`,
  );
}
