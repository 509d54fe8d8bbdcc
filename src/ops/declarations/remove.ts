// The second half of a run: removes the resources that have left their files, as far as no message is lost and nothing else needs them.
import type { Present } from '../../connectors/kit/declared/declared-kinds.ts';
import { invalidArgument } from '../../core/errors.ts';
import { performInBatches } from './batches.ts';
import { IMPLIED, keyOf, LEFT_OVER, type Mark } from './marks.ts';
import type { Dependent } from './references.ts';
import type { Run } from './run.ts';
import type { Leaving } from './survey.ts';
import type { Step } from './types.ts';

/** How often a run pauses for the consumers of subscriptions that are to go. */
const PAUSES_MAX = 20;

/** A resource that no file declares any more. */
interface Undeclared {
  readonly mark: Mark;
  readonly file: string;
  readonly present: Present;
  readonly dependents: readonly Dependent[];
  readonly mayBeSkipped: boolean;
  messages: number | undefined;
}

export class Remover {
  readonly #run: Run;
  /** By key. A resource leaves this when it turns out that it has to stay. */
  readonly #going = new Map<string, Undeclared>();
  #pauses = 0;

  constructor(run: Run) {
    this.#run = run;
  }

  async removeAll(): Promise<void> {
    const run = this.#run;
    for (const leaving of run.parts.survey.leaving) {
      await run.yieldTurn();
      await this.#examine(leaving).catch((caught: unknown) =>
        this.#refuse(leaving.mark, leaving.files[0] ?? '', caught),
      );
    }
    // Each resource that stays may keep the ones to which it links.
    for (let size = -1; size !== this.#going.size;) {
      size = this.#going.size;
      for (const one of this.#going.values()) {
        await run.yieldTurn();
        this.#keepIfNeeded(one);
      }
    }
    for (const ofKind of Map.groupBy(this.#going.values(), ({ mark }) => mark.kind).values())
      await this.#removeOfKind(ofKind);
  }

  /** One may be kept only by another that goes too, as a subject is by the schema that refers to it. So those that are kept come last. */
  async #removeOfKind(all: readonly Undeclared[]): Promise<void> {
    const run = this.#run;
    for (let left = all, isLastRound = false; left.length > 0;) {
      const kept = new Set<Undeclared>();
      const isKept = ({ mark: { kind, id } }: Undeclared): boolean =>
        !isLastRound && run.parts.kinds.get(kind).declared.whyKept?.(id) !== undefined;
      await performInBatches(run, left, {
        batchKeyOf: (one) => (this.#mayJoinBatch(one) ? one.mark : undefined),
        perform: (one) => (isKept(one) ? void kept.add(one) : this.#remove(one)),
        refuse: (one, caught) => this.#refuse(one.mark, one.file, caught),
        nameOf: ({ mark }) => mark.id,
        nameOfStep: ({ id }) => id,
        afterBatch(batch) {
          for (const one of batch) if (!kept.has(one)) run.advance();
        },
      });
      isLastRound = kept.size === left.length;
      left = [...kept];
    }
  }

  /** A resource stays if one that links to it stays, so the outcome of its own kind's removals must be known first. */
  #mayJoinBatch({ mark, dependents }: Undeclared): boolean {
    const { kinds, rehearsed } = this.#run.parts;
    return (
      rehearsed.has(keyOf(mark)) &&
      kinds.get(mark.kind).declared.isOrdered !== true &&
      dependents.every(({ kind }) => kind !== mark.kind)
    );
  }

  #refuse(mark: Mark, file: string, caught: unknown): void {
    const { kinds } = this.#run.parts;
    const present = kinds.present(mark);
    const what = present === undefined || this.#run.sees(present) ? ` '${mark.name}'` : '';
    const place = `the ${kinds.get(mark.kind).declared.type}${what}, which is no longer declared`;
    this.#going.delete(keyOf(mark));
    this.#run.refuse({ file, place, isUnchanged: true }, mark.group, caught);
  }

  async #examine({ mark: surveyed, files, mayBeSkipped }: Leaving): Promise<void> {
    const run = this.#run;
    const { marks, kinds, prunes } = run.parts;
    const key = keyOf(surveyed);
    const mark = marks.get(key);
    const present = kinds.present(surveyed);
    if (mark === undefined) return;
    if (present !== undefined && !run.sees(present))
      throw invalidArgument(
        'you may not see it. If another team has a file of this name, give yours another with --name',
      );
    const others = mark.claims.filter(([file]) => !files.includes(file));
    if (present === undefined || others.some(([, claim]) => claim !== LEFT_OVER)) {
      if (present !== undefined) run.requireControl(present);
      else if (others.length === 0) await kinds.get(mark.kind).declared.forget?.(mark.id);
      marks.set(key, { ...mark, claims: others });
      return;
    }
    const dependents = await run.dependentsOf(mark);
    const one = {
      mark,
      file: files[0] ?? '',
      present,
      dependents,
      mayBeSkipped,
      messages: await run.countMessages(mark),
    };
    this.#going.set(key, one);
    if (prunes) return;
    if (!present.isStore && !mayBeSkipped) await this.#awaitConsumers(one);
    if (present.isStore || mayBeSkipped || (one.messages ?? 0) > 0) this.#keep(one, undefined);
  }

  /** A subscription under traffic is empty now and then. */
  async #awaitConsumers(one: Undeclared): Promise<void> {
    const { pause } = this.#run.parts;
    while (pause !== undefined && (one.messages ?? 0) > 0 && this.#pauses++ < PAUSES_MAX) {
      await pause();
      one.messages = await this.#run.countMessages(one.mark);
    }
  }

  /** Returns whether a resource that stays needs this one. */
  #keepIfNeeded(one: Undeclared): boolean {
    const staying = one.dependents.filter((dependent) => !this.#going.has(keyOf(dependent)));
    if (staying.length > 0) this.#keep(one, staying);
    return staying.length > 0;
  }

  /** Returns whether its kind keeps it. One that a file only needed then belongs to those who use it. */
  #keepIfInUse(one: Undeclared): boolean {
    const { kinds, marks } = this.#run.parts;
    const { mark, file } = one;
    const reason = kinds.get(mark.kind).declared.whyKept?.(mark.id);
    if (reason === undefined) return false;
    const wasDeclared = mark.claims.some(([, claim]) => claim !== IMPLIED);
    this.#going.delete(keyOf(mark));
    if (wasDeclared) {
      this.#run.requireControl(one.present);
      this.#run.waiting.push({ ...this.#stepOf(one), reason, needsPrune: false });
    }
    // What uses it may itself be waiting for `--prune`, and then that run removes both.
    if (wasDeclared || this.#run.waiting.length === 0)
      marks.set(keyOf(mark), wasDeclared ? { ...mark, claims: [[file, LEFT_OVER]] } : undefined);
    return true;
  }

  #keep(one: Undeclared, dependents: readonly Dependent[] | undefined): void {
    const run = this.#run;
    const { mark, file, present } = one;
    const isForeign = (dependent: Dependent): boolean => !run.isLeaving(dependent);
    const blocking = dependents ?? one.dependents.filter(isForeign);
    const inUse = present.isStore ? 'senders may still use it' : 'it holds messages';
    const holds = one.mayBeSkipped ? 'it may be what the import has skipped' : inUse;
    const reason =
      blocking.length > 0
        ? `${run.nameDependents(blocking)} still ${blocking.length === 1 ? 'refers' : 'refer'} to it`
        : holds;
    run.requireControl(present);
    this.#going.delete(keyOf(mark));
    const needsPrune = !run.parts.prunes && !blocking.some(isForeign);
    run.waiting.push({ ...this.#stepOf(one), reason, needsPrune });
    run.parts.marks.set(keyOf(mark), { ...mark, claims: [[file, LEFT_OVER]], fixedFields: undefined });
  }

  async #remove(one: Undeclared): Promise<void> {
    const run = this.#run;
    const { kinds, marks, prunes } = run.parts;
    const { mark } = one;
    if (this.#keepIfNeeded(one) || this.#keepIfInUse(one)) return;
    try {
      await kinds.get(mark.kind).declared.remove(run.actor, mark.id, !prunes);
    } catch (caught) {
      if (prunes || kinds.errorOf(mark.group, caught).kind !== 'precondition') throw caught;
      // A message has just arrived.
      one.messages = await run.countMessages(mark);
      await this.#awaitConsumers(one);
      if (one.messages === 0 && run.parts.pause !== undefined && this.#pauses++ < PAUSES_MAX)
        return this.#remove(one);
      this.#keep(one, undefined);
      return;
    }
    marks.set(keyOf(mark), undefined);
    run.simpleSteps.add(keyOf(mark));
    run.record(this.#stepOf(one));
  }

  #stepOf({ mark: { kind, id }, file, present, messages }: Undeclared): Step {
    const { type } = this.#run.parts.kinds.get(kind).declared;
    const canHold = present.queues.length + present.logs.length > 0;
    return {
      action: 'remove',
      kind,
      type,
      id,
      name: present.name,
      file,
      ...(canHold && { messages }),
    };
  }
}
