import { isTable, type Table } from '../../../input/schemas/read.ts';
import { isFilterKey, lostFilterKey, unfiltered } from './filters.ts';
import { listOf, shortEventName, tableOf, Unresolved, unresolved, type Intrinsics } from './intrinsics.ts';
import type { Plan } from './plan.ts';
import type { Stack } from './stack.ts';

/** The properties whose members are independent settings, with their levels. In an access policy or a filter, no member may be missing. */
const GROUP_DEPTHS: ReadonlyMap<string, number> = new Map([
  ['DeliveryPolicy', 3],
  ['RedrivePolicy', 1],
  ['RetryPolicy', 1],
]);

/** Computes the properties of a stack's resources. A property that cannot be computed is skipped with a note in the plan. */
export class StackReader {
  readonly intrinsics: Intrinsics;
  readonly plan: Plan;
  readonly #stack: Stack;

  constructor(stack: Stack, plan: Plan) {
    this.#stack = stack;
    this.intrinsics = stack.intrinsics;
    this.plan = plan;
  }

  attempt<T>(place: string, compute: () => T): T | undefined {
    try {
      return compute();
    } catch (error) {
      if (!(error instanceof Unresolved)) throw error;
      this.plan.skip(place, error.message);
      return undefined;
    }
  }

  /** The properties that can be computed, except those named. */
  values(place: string, properties: Table, ...except: readonly string[]): Table {
    return Object.fromEntries(
      Object.entries(properties)
        .filter(([key]) => !except.includes(key))
        .map(([key, value]) => [key, this.optional(place, key, value)]),
    );
  }

  /** The value of a property that its resource can do without. Of a group of settings, only those that cannot be computed are skipped. */
  optional(place: string, key: string, written: unknown): unknown {
    return this.#members(`${place}.${key}`, written, GROUP_DEPTHS.get(key) ?? 0);
  }

  #members(place: string, written: unknown, depth: number): unknown {
    return this.attempt(place, () => {
      const group = depth === 0 ? undefined : this.intrinsics.branch(written);
      if (!isTable(group)) return this.intrinsics.value(written);
      const members = Object.entries(group).map(
        ([key, one]) => [key, this.#members(`${place}.${key}`, one, depth - 1)] as const,
      );
      return Object.fromEntries(members.filter(([, value]) => value !== undefined));
    });
  }

  /** Like `values`, but throws Unresolved if a filter cannot be computed. */
  valuesWithFilter(place: string, properties: Table, ...except: readonly string[]): Table {
    for (const key of Object.keys(properties).filter(isFilterKey))
      if (this.attempt(`${place}.${key}`, () => [this.intrinsics.value(properties[key])]) === undefined)
        unresolved(unfiltered(key));
    return this.values(place, properties, ...except);
  }

  /** Notes that these properties are skipped. Throws Unresolved if one of them is a filter. */
  skipAll(place: string, properties: Table, reason: string, { mayHaveFilter = true } = {}): void {
    for (const key of Object.keys(properties)) this.plan.skip(`${place}.${key}`, reason);
    const lost = mayHaveFilter ? lostFilterKey(properties) : undefined;
    if (lost !== undefined) unresolved(unfiltered(lost));
  }

  name(id: string): string {
    const generated = this.#stack.generatedName(id);
    const name = this.intrinsics.nameOf(id, (property, reason) =>
      this.plan.skip(
        `${id}.${property}`,
        property.endsWith('Name') ? `${reason}. The name is now ${generated}` : reason,
      ),
    );
    if (generated !== id && name.startsWith(generated))
      this.plan.note(id, `it is called ${name}, because a resource of another stack has the same logical id`);
    return name;
  }

  /** The name of a rule or a schedule that has no logical id of its own. */
  generatedName(name: string): string {
    return shortEventName(this.#stack.place.replaceAll('/', '-') + name);
  }

  tags(id: string, written: unknown): Table {
    const place = `${id}.Tags`;
    const tags = this.attempt(place, () => this.intrinsics.branch(written));
    if (isTable(tags)) return this.values(place, tags);
    const pairOf = (tag: unknown): [string, unknown][] => {
      const pair = this.intrinsics.value(tag);
      return pair === undefined ? [] : [[this.intrinsics.text(tableOf(pair)['Key']), tableOf(pair)['Value']]];
    };
    return Object.fromEntries(
      listOf(tags).flatMap((tag, i) => this.attempt(`${place}[${i}]`, () => pairOf(tag)) ?? []),
    );
  }
}
