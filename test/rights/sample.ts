/* The words in which samples are written. README.md explains the placeholders. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Audit } from '../../src/connectors/kit/access/declarations.ts';
import type { Caller } from './scene.ts';
import type { Need } from './teams.ts';

const POLL_MS = 10;
const POLLS_MAX = 3_000;

/** One request. It resolves with all that the client was told, and rejects for any error, also one inside an answer. */
export interface Step {
  /** The key in the product's table, or a method and a path that match one. */
  readonly operation: string;
  /** With its placeholders. */
  readonly input: unknown;
  readonly fails?: boolean;
  readonly run: (caller: Caller) => Promise<unknown>;
}

export interface Sample {
  /** Exactly the rights that suffice, such as `read sqs.$a, write sqs.$b`. */
  readonly needs: string;
  readonly request: Step;
  readonly setUp: readonly Step[];
  readonly type: 'guarded' | 'filtered' | 'held';
  /** A request whose answer has state that the core does not show. An administrator makes it before and after. */
  readonly witness?: Step;
  /** Whether the manual promises an audit entry, whatever the operation declares. */
  readonly isAudited?: boolean;
  /** Others are refused although the owner needs no right. */
  readonly isPrivate?: boolean;
}

export interface Protocol {
  readonly name: string;
  /** The product's own table. */
  readonly operations: Readonly<Record<string, { readonly audit: Audit }>>;
  readonly refusal: RegExp;
  /** What the refusal must say about the right that is missing. */
  readonly explain?: (operation: string, missing: Need) => RegExp;
  readonly samples: readonly Sample[];
}

const ofType =
  (type: Sample['type']) =>
  (needs: string, request: Step, ...setUp: readonly Step[]): Sample => ({ type, needs, request, setUp });

/** Refused without the rights. */
export const guarded = ofType('guarded');
/** Answered for everybody, but shows or changes the resource only with the rights. */
export const filtered = ofType('filtered');
/** About something that the owner's connection holds, such as a delivery. Other connections may get any answer. */
export const held = ofType('held');
/** Needs no right. */
export const open = (request: Step, ...setUp: readonly Step[]): Sample => guarded('', request, ...setUp);
export const audited = (sample: Sample): Sample => ({ ...sample, isAudited: true });
export const witnessed = (witness: Step, ...samples: readonly Sample[]): Sample[] =>
  samples.map((sample) => ({ ...sample, witness }));

/** `run` gets the input with its placeholders filled in. */
export function step<Input>(
  operation: string,
  input: Input,
  run: (caller: Caller, input: Input) => Promise<unknown>,
): Step {
  return { operation, input, run: (caller) => run(caller, caller.fill(input)) };
}

export const named = (operation: string, request: Step): Step => ({ ...request, operation });

/** Gives later steps parts of the answer: `{ id: 'items.0.id' }` defines `$id`. */
export function keep(paths: Readonly<Record<string, string>>, request: Step): Step {
  return {
    ...request,
    async run(caller) {
      const answer = await request.run(caller);
      for (const [name, path] of Object.entries(paths)) {
        const value = path
          .split('.')
          .reduce((at, key) => (at as Record<string, unknown> | undefined)?.[key], answer);
        if (value === undefined) throw new Error(`The answer has no ${path}: ${format(answer)}`);
        caller.scene.values.set(name, value);
      }
      return answer;
    },
  };
}

/** For a request that ends with this error even with all rights. */
export function failing(expected: RegExp, request: Step): Step {
  return {
    ...request,
    fails: true,
    run: (caller) =>
      request.run(caller).catch((error: unknown) => {
        if (!expected.test(format(error))) throw error;
        return error;
      }),
  };
}

/** Repeats a request until work in the background has ended. */
export function until(expected: RegExp, request: Step): Step {
  return {
    ...request,
    run: (caller) => eventually(async () => expected.test(format(await request.run(caller)))),
  };
}

export async function eventually(isDone: () => boolean | Promise<boolean>): Promise<void> {
  for (let polls = 0; !(await isDone()); polls++) {
    if (polls === POLLS_MAX) throw new Error('The broker did not reach the expected state');
    await sleep(POLL_MS);
  }
}

/** A text in which markers can be found, also those in bytes. */
export function format(value: unknown): string {
  if (value instanceof Error) return String(value);
  return JSON.stringify(value ?? null, function (this: Record<string, unknown>, key, one: unknown) {
    const original = this[key];
    if (original instanceof Uint8Array) return Buffer.from(original).toString('latin1');
    if (one instanceof Map) return [...one];
    return typeof one === 'bigint' ? String(one) : one;
  });
}

/** The key of a request in the product's table. Of several routes that match, the one with the fewest parameters wins. */
export function operationOf({ operations }: Protocol, { operation }: Step): string {
  const parts = operation.split('?')[0]!.split('/');
  const isParameter = (part: string): boolean => /^[:*]/.test(part);
  const [route] = Object.keys(operations)
    .map((key) => key.split('/'))
    .filter(
      (key) => key.length === parts.length && key.every((part, i) => isParameter(part) || part === parts[i]),
    )
    .sort((a, b) => a.filter(isParameter).length - b.filter(isParameter).length);
  return route?.join('/') ?? operation;
}
