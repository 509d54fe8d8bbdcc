import { markLongNumbers } from '../../../../base/exact-json.ts';
import { isObject } from '../../../../base/json.ts';
import type { StepBudget } from '../../../../base/step-budget.ts';
import type { Leaf } from '../../sns/filters/filter-rules.ts';

/** Steps to visit one value, or to look up one key. */
const VISIT_STEPS = 3;

/** The element of an array that a value is in, with the elements around that array. */
export interface Position {
  readonly array: object;
  readonly index: number;
  readonly outer: Position | undefined;
}

/** The scalars under one path of an event. `positions` has an entry for each, and is empty if none is in an array of objects. */
export interface Field {
  readonly values: Leaf[];
  readonly positions: (Position | undefined)[];
}

interface Search {
  readonly path: string;
  readonly field: Field;
}

/** The fields of one event, found on demand and shared by all patterns. */
export class EventFields {
  readonly budget: StepBudget;
  readonly #event: object;
  readonly #byPath = new Map<string, Field>();

  /** The event was parsed from `text`, and must not be nested deeper than `JSON_DEPTH_MAX`. */
  constructor(event: object, text: string, budget: StepBudget) {
    this.#event = markLongNumbers(event, text);
    this.budget = budget;
  }

  /** A dot in the path matches either nesting or a dot in a key, and arrays along the way are searched. */
  at(path: string): Field {
    let field = this.#byPath.get(path);
    if (field === undefined) {
      field = { values: [], positions: [] };
      this.#descend(this.#event, 0, undefined, { path, field });
      this.#byPath.set(path, field);
    }
    return field;
  }

  #descend(node: unknown, from: number, position: Position | undefined, search: Search): void {
    this.budget.spend(VISIT_STEPS);
    if (Array.isArray(node)) {
      for (const [index, element] of node.entries())
        this.#descend(element, from, { array: node, index, outer: position }, search);
      return;
    }
    if (!isObject(node)) return;
    const { path } = search;
    for (let dot = path.indexOf('.', from); ; dot = path.indexOf('.', dot + 1)) {
      const key = path.slice(from, dot < 0 ? undefined : dot);
      this.budget.spend(VISIT_STEPS + (key.length >> 4));
      if (Object.hasOwn(node, key)) {
        if (dot < 0) this.#add(node[key], position, search.field);
        else this.#descend(node[key], dot + 1, position, search);
      }
      if (dot < 0) return;
    }
  }

  #add(value: unknown, position: Position | undefined, field: Field): void {
    this.budget.spend(1);
    if (Array.isArray(value)) {
      for (const element of value) this.#add(element, position, field);
    } else if (!isObject(value)) {
      if (position !== undefined) field.positions[field.values.length] = position;
      field.values.push(value as Leaf);
    }
  }
}
