// What the two halves of a run share: the one that creates and changes resources, and the one that removes them.
import { Slice } from '../../base/slices.ts';
import type { Present } from '../../connectors/kit/declared/declared-kinds.ts';
import type { Actor } from '../../connectors/kit/resources/resources.ts';
import { isIdentified, type Authority } from '../../core/access/authority.ts';
import { AccessDenied } from '../../core/access/resource.ts';
import { describeError } from '../../core/errors.ts';
import { withoutPasswords } from '../config/setting.ts';
import type { Kinds } from './kinds.ts';
import type { MarkWriter } from './mark-writer.ts';
import { keyOf } from './marks.ts';
import { Dependents, type Dependent } from './references.ts';
import type { Item, Survey } from './survey.ts';
import type { Outcome, Refusal, Step, Target } from './types.ts';

const DEPENDENTS_NAMED_MAX = 3;

/** The declarations that needed no replacement, and the keys of the resources that were removed. They may run in batches. */
export type SimpleSteps = ReadonlySet<Item | string>;

export interface RunParts {
  /** Of `live`. */
  readonly survey: Survey;
  /** The broker that has the messages, and whose resources the survey has seen. */
  readonly live: Target;
  /** The broker that is changed, with its kinds: `live` itself, or a scratch copy. */
  readonly target: Target;
  readonly kinds: Kinds;
  readonly marks: MarkWriter;
  /** Whose rights apply on `target`. */
  readonly client: Authority;
  readonly senderId: string;
  /** `simpleSteps` of this edit's rehearsal. Empty if there was none, or this is it. */
  readonly rehearsed: SimpleSteps;
  /** Removes and replaces also what holds messages. */
  readonly prunes: boolean;
  /** False where `live` is itself a copy without messages. */
  readonly knowsMessages: boolean;
  /** Resolves after a short time, in which consumers may empty a subscription. Absent: no removal waits for that. */
  readonly pause: (() => Promise<void>) | undefined;
  /** Throws if the run must end, because this node no longer leads. */
  readonly onProgress: (done: number, total: number) => void;
  readonly onDenied: (denied: AccessDenied) => void;
}

/** One pass over the declarations. */
export class Run implements Outcome {
  readonly parts: RunParts;
  /** Its operations are not audited singly, because each step is. */
  readonly actor: Actor;
  readonly steps: Step[] = [];
  readonly waiting: Step[] = [];
  readonly refusals: Refusal[];
  adopted = 0;
  readonly simpleSteps = new Set<Item | string>();
  /** By the key of a resource: the declared resources that have got a link to it in this run. */
  readonly newDependents = new Map<string, Dependent[]>();
  readonly #dependents: Dependents;
  readonly #slice = new Slice();
  #done = 0;

  constructor(parts: RunParts) {
    this.parts = parts;
    this.actor = { client: parts.client.withoutChangeNotes(), senderId: parts.senderId };
    this.refusals = [...parts.survey.refusals];
    this.#dependents = new Dependents(parts.live, parts.survey.kinds);
  }

  /** Call it before each step. It lets other work run. */
  yieldTurn(): Promise<void> | undefined {
    return this.#slice.isSpent() ? this.#slice.next() : undefined;
  }

  /** Call it when a declaration, or a resource that has left its file, has been dealt with. */
  advance(): void {
    const { survey, onProgress } = this.parts;
    onProgress(++this.#done, survey.items.length + survey.leaving.length);
  }

  record(step: Step): void {
    this.steps.push(step);
    this.parts.client.noteChange(`${step.action} ${step.kind}`, step.id);
  }

  refuse(what: Omit<Refusal, 'kind' | 'reason'>, group: string, caught: unknown): void {
    const error = this.parts.kinds.errorOf(group, caught);
    const denied = [caught, error, error.cause].find((one) => one instanceof AccessDenied);
    if (denied !== undefined) this.parts.onDenied(denied);
    const reason = withoutPasswords(describeError(error.errorCode === 'unexpected' ? caught : error));
    this.refusals.push({
      file: what.file,
      place: what.place,
      isUnchanged: what.isUnchanged,
      kind: error.kind,
      reason,
    });
  }

  sees(resource: Pick<Present, 'isVisibleTo'>): boolean {
    const { client } = this.parts;
    return !isIdentified(client) || resource.isVisibleTo(client);
  }

  requireControl(present: Present): void {
    const { client } = this.parts;
    if (isIdentified(client)) present.requireControl(client);
  }

  /** The messages in any state that the resource's removal would delete. Undefined if that is not known. */
  async countMessages(resource: { readonly kind: string; readonly id: string }): Promise<number | undefined> {
    const { live, survey, knowsMessages } = this.parts;
    const { queues = [], logs = [] } = survey.kinds.present(resource) ?? {};
    if (queues.length + logs.length === 0) return 0;
    if (!knowsMessages) return undefined;
    const { broker } = live;
    await broker.refresh([...queues, ...logs]);
    const stats = queues.flatMap((queue) => broker.queueStats(queue) ?? []);
    return (
      stats.reduce((sum, { ready, delayed, inFlight }) => sum + ready + delayed + inFlight, 0) +
      logs.reduce((sum, log) => sum + (broker.logStats(log)?.events ?? 0), 0)
    );
  }

  /** The resources that link to this one now. Those that the files do not declare are judged on `live`, which also has the transient ones. */
  async dependentsOf(resource: {
    readonly kind: string;
    readonly id: string;
  }): Promise<readonly Dependent[]> {
    const { kinds, marks } = this.parts;
    const key = keyOf(resource);
    const all = [...(await this.#dependents.of(resource)), ...(this.newDependents.get(key) ?? [])];
    const isLinked = (one: Dependent): boolean =>
      kinds.find(one.kind) === undefined ||
      (marks.get(keyOf(one)) === undefined && !this.#wasDeclared(one)) ||
      kinds.present(one)?.links.some((link) => keyOf(link) === key) === true;
    return [...new Map(all.map((one) => [keyOf(one), one])).values()].filter(
      (one) => keyOf(one) !== key && isLinked(one),
    );
  }

  /** Names them as far as the client may see them. */
  nameDependents(dependents: readonly Dependent[]): string {
    const named = dependents.filter((one) => this.sees(one)).slice(0, DEPENDENTS_NAMED_MAX);
    const more = dependents.length - named.length;
    const others = `${more} other ${more === 1 ? 'resource' : 'resources'}`;
    return [...named.map(({ label }) => label), ...(more > 0 ? [others] : [])].join(', ');
  }

  #leavingKeys: ReadonlySet<string> | undefined;

  isLeaving(resource: { readonly kind: string; readonly id: string }): boolean {
    this.#leavingKeys ??= new Set(this.parts.survey.leaving.map(({ mark }) => keyOf(mark)));
    return this.#leavingKeys.has(keyOf(resource));
  }

  #wasDeclared(resource: Dependent): boolean {
    return this.parts.survey.wanted.has(keyOf(resource)) || this.isLeaving(resource);
  }
}
