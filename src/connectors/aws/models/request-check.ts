import { NO_REGION } from '../config/namespace-schema.ts';
import type { Input } from '../shared/calls/input.ts';
import { isExempt } from './exemptions.ts';
import { INPUTS as events } from './gen/events.ts';
import { INPUTS as scheduler } from './gen/scheduler.ts';
import { INPUTS as sns } from './gen/sns.ts';
import { INPUTS as sqs } from './gen/sqs.ts';
import type { ModelShape } from './shape.ts';
import {
  checkBounds,
  checkText,
  describeSize,
  describeViolation,
  MISSING,
  placeOf,
  type BrokenRule,
} from './violations.ts';

/** The input of each operation, by service and name. */
export const MODELS: Readonly<Record<string, Readonly<Record<string, ModelShape>> | undefined>> = {
  sqs,
  sns,
  events,
  scheduler,
};

/** An error lists at most this many. */
const VIOLATIONS_MAX = 10;
const ARN_REGION = /^(arn:[^:]*:[^:]*:)([^:]*)/;

/** Where a value is in a request. */
interface Position {
  /** The operation and the members that lead to it, as in `PutTargets.Targets.Id`. */
  readonly path: string;
  /** As errors give it, as in `targets.1.member.id`. */
  readonly place: string;
  readonly isSecret: boolean;
}

/** Finds what one request's input breaks. A value of the wrong type is left to the operation, which reports it. */
export class RequestCheck {
  readonly violations: string[] = [];
  readonly #service: string;
  readonly #ownRegion: string;

  constructor(service: string, ownRegion: string) {
    this.#service = service;
    this.#ownRegion = ownRegion;
  }

  run(operation: string, input: Input): this {
    const shape = MODELS[this.#service]?.[operation];
    if (shape !== undefined) this.#check(input, shape, { path: operation, place: '', isSecret: false });
    return this;
  }

  #check(value: unknown, shape: ModelShape, outer: Position): void {
    if (this.violations.length >= VIOLATIONS_MAX) return;
    const at = shape.isSecret === true ? { ...outer, isSecret: true } : outer;
    if (typeof value === 'string' && shape.type === 'string')
      this.#report(at, value, this.#checkText(value, shape));
    // The Query protocol and URLs carry numbers as text.
    else if ((typeof value === 'number' || typeof value === 'string') && shape.type === 'number')
      this.#report(at, String(value), value === '' ? [] : checkBounds(Number(value), 'value', shape));
    else if (Array.isArray(value)) {
      if (shape.type === 'list') this.#checkList(value, shape, at);
    } else if (typeof value === 'object' && value !== null) {
      if (shape.type === 'map') this.#checkMap(value as Input, shape, at);
      if (shape.type === 'structure') this.#checkStructure(value as Input, shape, at);
    }
  }

  #checkStructure(input: Input, { members = {}, required = [] }: ModelShape, at: Position): void {
    for (const [name, shape] of Object.entries(members)) {
      const place = at.place === '' ? placeOf(name) : `${at.place}.${placeOf(name)}`;
      const inner = { ...at, path: `${at.path}.${name}`, place };
      const value = input[name] ?? undefined;
      if (value !== undefined) this.#check(value, shape, inner);
      else if (required.includes(name)) this.#report(inner, undefined, [MISSING]);
    }
  }

  #checkList(list: readonly unknown[], shape: ModelShape, at: Position): void {
    this.#checkSize(list.length, shape, at);
    if (shape.item === undefined) return;
    for (const [i, item] of list.entries())
      this.#check(item, shape.item, { ...at, place: `${at.place}.${i + 1}.member` });
  }

  #checkMap(map: Input, shape: ModelShape, at: Position): void {
    const entries = Object.entries(map);
    this.#checkSize(entries.length, shape, at);
    if (shape.key === undefined || shape.item === undefined) return;
    for (const [key, value] of entries) {
      this.#check(key, shape.key, { ...at, path: `${at.path}.key`, place: `${at.place}.key` });
      this.#check(value, shape.item, { ...at, path: `${at.path}.value`, place: `${at.place}.member` });
    }
  }

  #checkSize(size: number, shape: ModelShape, at: Position): void {
    this.#report(at, describeSize(size), checkBounds(size, 'length', shape));
  }

  #report(
    { path, place, isSecret }: Position,
    value: string | undefined,
    rules: readonly BrokenRule[],
  ): void {
    for (const broken of rules) {
      if (this.violations.length >= VIOLATIONS_MAX) return;
      if (isExempt(this.#service, path, broken.kind, value ?? '')) continue;
      this.violations.push(
        describeViolation(place, isSecret && value !== undefined ? '****' : value, broken),
      );
    }
  }

  /** The broker's own ARNs must match the patterns, although their region may not look like one of AWS's. */
  #checkText(text: string, shape: ModelShape): readonly BrokenRule[] {
    const broken = checkText(text, shape);
    if (!broken.some(isPattern)) return broken;
    const [, before = '', region] = ARN_REGION.exec(text) ?? [];
    if (region !== this.#ownRegion && region !== NO_REGION) return broken;
    const asAtAws = `${before}us-east-1${text.slice(before.length + region.length)}`;
    return checkText(asAtAws, shape).some(isPattern) ? broken : broken.filter((one) => !isPattern(one));
  }
}

const isPattern = ({ kind }: BrokenRule): boolean => kind === 'pattern';
