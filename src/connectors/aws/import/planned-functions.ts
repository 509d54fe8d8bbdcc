import { readShape, type Table } from '../../../input/schemas/read.ts';
import { functionEntry } from '../config/triggers-schema.ts';

/** What a file says about a function. */
export interface FunctionDefinition {
  /** Seconds. Undefined: it cannot be computed. */
  readonly timeout: number | undefined;
  /** The reserved concurrency. At 0, Lambda invokes the function no more. */
  readonly concurrency: number | undefined;
  /** The settings above that could not be read. */
  readonly skipped: readonly (readonly [place: string, reason: string])[];
  /** Where the file configures retries and dead letters of asynchronous invocations. */
  readonly asyncPlaces: readonly string[];
}

interface Notes {
  note(place: string, text: string): void;
  skip(place: string, reason: string): void;
}

/** The name in any reference to a function: a name, or a full or partial ARN, each with or without an alias or a version. */
export function functionIn(reference: string): string {
  return reference.replace(/^(arn:[^:]*:lambda:[^:]*:)?[^:]*:function:/, '').replace(/:.*/, '');
}

/** The functions of a plan. Only those that a trigger or a subscription requires become entries, or get notes. */
export class PlannedFunctions {
  readonly #endpoint: string | undefined;
  readonly #notes: Notes;
  readonly #defined = new Map<string, FunctionDefinition>();
  readonly #required = new Map<string, Table>();

  constructor(endpoint: string | undefined, notes: Notes) {
    this.#endpoint = endpoint;
    this.#notes = notes;
  }

  define(name: string, definition: FunctionDefinition): void {
    this.#defined.set(name, definition);
  }

  /** The entries for the list `functions`. */
  entries(): readonly Table[] {
    return [...this.#required.values()];
  }

  get canBeCalled(): boolean {
    return this.#endpoint !== undefined;
  }

  isSwitchedOff(name: string): boolean {
    return this.#defined.get(name)?.concurrency === 0;
  }

  /** False without an endpoint: a trigger would take messages from the queue and have nowhere to send them. */
  require(place: string, name: string): boolean {
    const endpoint = this.#endpoint;
    if (endpoint === undefined) {
      const how = '--lambda-endpoint, for example http://localhost:3001';
      this.#notes.skip(
        place,
        `to call the function ${name}, give the address of its Lambda emulator with ${how}`,
      );
      return false;
    }
    if ('problems' in readShape(functionEntry, { name, endpoint })) {
      this.#notes.skip(place, `'${name}' is not a valid function name`);
      return false;
    }
    const { timeout, concurrency, skipped = [] } = this.#defined.get(name) ?? {};
    if (!this.#defined.has(name))
      this.#notes.note(
        place,
        `the function ${name} is not defined in this file, so its timeout is unknown. Import its file too, or set its timeout in the list functions`,
      );
    for (const [at, reason] of skipped) this.#notes.skip(at, reason);
    const reservedConcurrentExecutions = concurrency === 0 ? undefined : concurrency;
    this.#required.set(name, { name, endpoint, timeout, reservedConcurrentExecutions });
    return true;
  }

  /** Like `require`, for an SNS subscription or another asynchronous caller, whose `policies` say what happens after a failure. */
  requireForTopic(
    place: string,
    name: string,
    policies = "the subscription's DeliveryPolicy and RedrivePolicy",
  ): boolean {
    if (this.isSwitchedOff(name)) {
      this.#notes.note(
        place,
        `left out, because the function ${name} has a reserved concurrency of 0, so Lambda would not run it`,
      );
      return false;
    }
    if (!this.require(place, name)) return false;
    for (const at of this.#defined.get(name)?.asyncPlaces ?? [])
      this.#notes.skip(at, `failed invocations follow ${policies} instead`);
    return true;
  }
}
