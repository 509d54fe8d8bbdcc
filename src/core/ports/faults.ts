import { BrokerError } from '../errors.ts';
import type { Delivery } from '../queue-types.ts';

/** Faults that act on a message in a queue. */
const MESSAGE_FAULT_KINDS = ['duplicate', 'reorder', 'delay'] as const;
/** Faults that make a client's call fail. */
export const FAILURE_KINDS = ['error', 'lose-response', 'disconnect'] as const;
/** Faults that act on a client's call or connection. */
export const CALL_FAULT_KINDS = [...FAILURE_KINDS, 'slow'] as const;
/** A `rebalance` acts on a group of consumers that share a log's partitions. */
export const FAULT_KINDS = [...MESSAGE_FAULT_KINDS, ...CALL_FAULT_KINDS, 'rebalance'] as const;
export const FAULT_OPERATIONS = ['send', 'receive', 'ack'] as const;
export const OUTAGE_MODES = ['refuse', 'hang'] as const;

export type CallFaultKind = (typeof FAILURE_KINDS)[number];
export type OutageMode = (typeof OUTAGE_MODES)[number];
export type FaultKind = (typeof FAULT_KINDS)[number];
export type FaultOperation = (typeof FAULT_OPERATIONS)[number];

/** A fault to inject. Without `count` and `probability`, it applies every time until it is removed. */
export interface FaultInput {
  /** A channel or an alias, such as `sqs.orders`. `*` stands for any text. */
  readonly channel: string;
  readonly kind: FaultKind;
  /** How many times it applies. */
  readonly count?: number | undefined;
  /** The chance that it applies to a message or call: above 0, and at most 1. */
  readonly probability?: number | undefined;
  /** With `probability`: the same seed makes the same decisions. Default: a random seed. */
  readonly seed?: number | undefined;
  /** For the faults on calls. Default: all operations. */
  readonly operation?: FaultOperation | undefined;
  /** Required for `delay` and `slow`. For `reorder`, how long a message waits for one to overtake it. */
  readonly delayMs?: number | undefined;
  /** For `error`: the protocol's own name of the error. Default: one that clients retry. */
  readonly error?: string | undefined;
  /** For `error`: it applies to single entries of a batch, and the others succeed. */
  readonly partial?: boolean | undefined;
}

/** A fault that was added. It has its `seed` whenever it has a `probability`. */
export interface Fault extends FaultInput {
  readonly id: string;
  /** How many times it has applied. */
  readonly applied: number;
}

/** What a call fails with when a fault applies to it. */
export class InjectedFault extends BrokerError {
  readonly faultKind: CallFaultKind;
  readonly errorName: string | undefined;
  readonly isPartial: boolean;
  /** The deliveries that a lost response to a receive contained. */
  deliveries: readonly Delivery[] = [];

  constructor(faultKind: CallFaultKind, message: string, { error, partial }: Partial<FaultInput> = {}) {
    super('unavailable', message);
    this.faultKind = faultKind;
    this.errorName = error;
    this.isPartial = partial === true;
  }
}

/** The entry of a protocol's errors that an injected fault asks for by its name. */
export function chosenError<T>(caught: unknown, errors: Readonly<Record<string, T>>): T | undefined {
  return caught instanceof InjectedFault && caught.errorName !== undefined
    ? errors[caught.errorName]
    : undefined;
}

/** What an `error` fault can ask of a protocol. */
export interface ErrorChoices {
  readonly names: readonly string[];
  /** The operations whose answer has a result for each entry of a batch. */
  readonly partial?: readonly FaultOperation[];
}

/** Whether the connector has to end the client's connection or stream instead of answering with this error. */
export function dropsConnection(caught: unknown): caught is InjectedFault {
  return caught instanceof InjectedFault && caught.faultKind !== 'error';
}

/** What the real service promises for a channel. No fault breaks such a promise. */
export interface DeliveryGuarantees {
  /** All its messages arrive in order. Ordered message groups always do. */
  readonly ordered: boolean;
  /** An acknowledged message is never delivered again. */
  readonly exactlyOnce: boolean;
}

/** What a plain queue guarantees, and so every channel that no connector describes. */
export const FIRST_IN_FIRST_OUT: DeliveryGuarantees = { ordered: true, exactlyOnce: false };
