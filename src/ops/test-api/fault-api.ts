import * as v from 'valibot';
import { filledText, oneOf, structure, whole } from '../../input/schemas/shapes.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Faults } from '../../core/faults/faults.ts';
import {
  CALL_FAULT_KINDS,
  FAULT_KINDS,
  FAULT_OPERATIONS,
  OUTAGE_MODES,
  type Fault,
  type FaultInput,
} from '../../core/ports/faults.ts';
import { readRequest } from './requests.ts';
import type { Waits } from './waits.ts';

/** The longest delay that a fault can add: 14 days, which is as long as SQS can keep a message. */
const FAULT_DELAY_MS_MAX = 14 * 24 * 60 * 60 * 1000;
const PROBABILITY_RANGE = 'must be above 0 and at most 1';

export const faultInput = structure({
  channel: v.string(),
  kind: oneOf(FAULT_KINDS),
  count: v.optional(whole(1)),
  probability: v.optional(
    v.pipe(v.number(), v.gtValue(0, PROBABILITY_RANGE), v.maxValue(1, PROBABILITY_RANGE)),
  ),
  seed: v.optional(whole(0)),
  operation: v.optional(oneOf(FAULT_OPERATIONS)),
  delayMs: v.optional(whole(1, FAULT_DELAY_MS_MAX)),
  error: v.optional(filledText),
  partial: v.optional(v.boolean()),
});

export const outageRequest = structure({ mode: v.optional(oneOf(OUTAGE_MODES), 'refuse') });

/** The faults of the test API, for input that has not been checked. Methods throw BrokerError. */
export class FaultApi {
  readonly #faults: Faults;
  readonly #waits: Waits;

  constructor(faults: Faults, waits: Waits) {
    this.#faults = faults;
    this.#waits = waits;
  }

  add(given: unknown): Fault {
    return this.#faults.add(readFault(given));
  }

  /** Like `add`, and also resolves and checks the channel. */
  async addChecked(given: unknown): Promise<Fault> {
    const input = readFault(given);
    const pattern = await this.#waits.resolve(input.channel);
    const { address, matches } = pattern;
    const resolved = address.part === undefined ? { channel: address.channel, matches } : undefined;
    this.#faults.requirePossible(input, resolved);
    await this.#waits.checkFault(input, pattern);
    return this.#faults.announce(this.#faults.add(input, resolved));
  }

  async startOutage(given: unknown): Promise<void> {
    await this.#faults.outage.set(readRequest(outageRequest, given).mode);
  }

  endOutage(): Promise<void> {
    return this.#faults.outage.set(undefined);
  }

  list(): Fault[] {
    return this.#faults.list();
  }

  remove(id: string): void {
    this.#faults.remove(id);
  }

  clear(): void {
    this.#faults.clear();
  }
}

function readFault(given: unknown): FaultInput {
  const input = readRequest(faultInput, given);
  const problem = problemOf(input);
  if (problem !== undefined) throw new BrokerError('invalid-argument', problem);
  return input;
}

/** What is wrong with the combination of fields, if anything. */
function problemOf({
  kind,
  probability,
  seed,
  operation,
  delayMs,
  error,
  partial,
}: FaultInput): string | undefined {
  if (error !== undefined && kind !== 'error') return 'error: applies only to the kind error';
  if (partial === true && kind !== 'error') return 'partial: applies only to the kind error';
  if (seed !== undefined && probability === undefined) return 'seed: applies only with a probability';
  if (operation !== undefined && !CALL_FAULT_KINDS.some((one) => one === kind))
    return `operation: applies only to the kinds ${CALL_FAULT_KINDS.join(', ')}`;
  if (kind === 'delay' || kind === 'slow')
    return delayMs === undefined ? `delayMs: is required for the kind ${kind}` : undefined;
  return delayMs !== undefined && kind !== 'reorder'
    ? 'delayMs: applies only to the kinds delay, reorder, slow'
    : undefined;
}
