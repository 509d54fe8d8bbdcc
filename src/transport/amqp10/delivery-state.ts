import { asUint, CODES, Composite, composite } from './types/composite.ts';
import { decodeError, type ErrorInfo } from './types/errors.ts';
import { as, NULL, of, optional, type Fields, type Value } from './types/value.ts';

/** How a delivery ended (sections 3.4 and 4.5.5). */
export type Outcome =
  | { readonly kind: 'accepted' }
  | { readonly kind: 'released' }
  | { readonly kind: 'rejected'; readonly error?: ErrorInfo | undefined }
  | {
      readonly kind: 'modified';
      readonly deliveryFailed?: boolean | undefined;
      readonly undeliverableHere?: boolean | undefined;
      readonly annotations?: Fields | undefined;
    }
  | { readonly kind: 'declared'; readonly transactionId: Buffer };

export type DeliveryState =
  | Outcome
  | { readonly kind: 'transactional'; readonly transactionId: Buffer; readonly outcome?: Outcome | undefined }
  | { readonly kind: 'received'; readonly sectionNumber: number; readonly sectionOffset: bigint };

/** Consecutive deliveries that are settled with the same object share one disposition frame. */
export const ACCEPTED: Outcome = { kind: 'accepted' };
export const RELEASED: Outcome = { kind: 'released' };

/** A map with symbol keys, or null in place of an empty one. */
export function fieldsValue(fields: Fields | undefined): Value {
  return fields === undefined || fields.size === 0 ? NULL : of.symbolMap(fields);
}

export function readError(value: Value): ErrorInfo {
  const list = new Composite(value, 'error');
  return {
    condition: list.required(0, as.text),
    description: list.get(1, as.text),
    info: list.get(2, as.fields),
  };
}

/** Descriptions may quote the client's input, and must fit into a frame. */
const DESCRIPTION_CHARACTERS_MAX = 1024;

export function errorValue({ condition, description, info }: ErrorInfo): Value {
  const text = optional(description?.slice(0, DESCRIPTION_CHARACTERS_MAX), of.string);
  // All three fields are written, because some clients read them by position without checking the count.
  return of.described(CODES.error, of.list([of.symbol(condition), text, fieldsValue(info)]));
}

export function readOutcome(value: Value): Outcome {
  const state = readState(value);
  if (state.kind === 'transactional' || state.kind === 'received')
    throw decodeError(`The delivery state '${state.kind}' is not an outcome`);
  return state;
}

export function readState(value: Value): DeliveryState {
  const list = new Composite(value, 'delivery state');
  switch (list.code) {
    case CODES.accepted:
      return ACCEPTED;
    case CODES.released:
      return RELEASED;
    case CODES.rejected:
      return { kind: 'rejected', error: list.get(0, readError) };
    case CODES.modified:
      return {
        kind: 'modified',
        deliveryFailed: list.get(0, as.boolean),
        undeliverableHere: list.get(1, as.boolean),
        annotations: list.get(2, as.fields),
      };
    case CODES.declared:
      return { kind: 'declared', transactionId: readTransactionId(list) };
    case CODES.transactionalState:
      return {
        kind: 'transactional',
        transactionId: readTransactionId(list),
        outcome: list.get(1, readOutcome),
      };
    case CODES.received:
      return {
        kind: 'received',
        sectionNumber: list.required(0, asUint),
        sectionOffset: list.required(1, as.bigint),
      };
    default:
      throw decodeError('The delivery state is of an unknown kind');
  }
}

/** A copy, so that keeping the id does not keep the bytes that were read with it. */
export function readTransactionId(list: Composite): Buffer {
  return Buffer.from(list.required(0, as.binary));
}

export function stateValue(state: DeliveryState): Value {
  switch (state.kind) {
    case 'accepted':
    case 'released':
      return composite(CODES[state.kind], []);
    case 'rejected':
      return composite(CODES.rejected, [optional(state.error, errorValue)]);
    case 'modified':
      return composite(CODES.modified, [
        optional(state.deliveryFailed, of.boolean),
        optional(state.undeliverableHere, of.boolean),
        fieldsValue(state.annotations),
      ]);
    case 'declared':
      return composite(CODES.declared, [of.binary(state.transactionId)]);
    case 'transactional':
      return composite(CODES.transactionalState, [
        of.binary(state.transactionId),
        optional(state.outcome, stateValue),
      ]);
    case 'received':
      return composite(CODES.received, [of.uint(state.sectionNumber), of.ulong(state.sectionOffset)]);
  }
}
