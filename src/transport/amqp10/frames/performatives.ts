/** The frames that open and close connections, sessions and links (section 2.7). */
import { errorValue, fieldsValue, readOutcome, stateValue } from '../delivery-state.ts';
import type { AttachAnswer, AttachRequest, OpenAnswer, OpenRequest, Terminus } from '../dialect.ts';
import type { Limits } from '../limits.ts';
import { asUint, CODES, Composite } from '../types/composite.ts';
import { decodeError, type ErrorInfo } from '../types/errors.ts';
import { as, NULL, of, optional, type Value } from '../types/value.ts';
import type { SessionFlow } from './traffic.ts';

const UINT_MAX = 0xffff_ffff;
const CHANNEL_MAX = 0xffff;
const SENDER_SETTLE_MODES = ['unsettled', 'settled', 'mixed'] as const;
const RECEIVER_SETTLE_MODES = ['first', 'second'] as const;

/** Trailing nulls are kept, because some clients read fields by position without checking the count. */
export function performative(code: number, fields: readonly Value[]): Value {
  return of.described(code, of.list(fields));
}

export function symbolsValue(symbols: readonly string[] = []): Value {
  return symbols.length === 0 ? NULL : of.array('symbol', symbols.map(of.symbol));
}

export interface Open extends OpenRequest {
  readonly frameBytesMax: number;
  /** 0: the client needs no heartbeats. */
  readonly idleMs: number;
}

export function readOpen(list: Composite): Open {
  return {
    containerId: list.get(0, as.text) ?? '',
    hostname: list.get(1, as.text),
    frameBytesMax: list.get(2, asUint) ?? UINT_MAX,
    channelMax: list.get(3, asUint) ?? CHANNEL_MAX,
    idleMs: list.get(4, asUint) ?? 0,
    offeredCapabilities: list.symbols(7),
    desiredCapabilities: list.symbols(8),
    properties: list.fields(9),
  };
}

/** `channel-max` is the highest there is, because the limit on sessions can change and counts sessions, not their numbers. */
export function openValue(answer: OpenAnswer, { frameBytesMax, idleMs }: Limits): Value {
  return performative(CODES.open, [
    of.string(answer.containerId),
    NULL,
    of.uint(frameBytesMax),
    of.ushort(CHANNEL_MAX),
    idleMs === 0 ? NULL : of.uint(idleMs),
    NULL,
    NULL,
    symbolsValue(answer.offeredCapabilities),
    NULL,
    optional(answer.properties, of.symbolMap),
  ]);
}

export interface Begin {
  readonly isAnswer: boolean;
  readonly nextOutgoingId: number;
  readonly incomingWindow: number;
  readonly handleMax: number;
}

export function readBegin(list: Composite): Begin {
  return {
    isAnswer: list.value(0) !== undefined,
    nextOutgoingId: list.required(1, asUint),
    incomingWindow: list.required(2, asUint),
    handleMax: list.get(4, asUint) ?? UINT_MAX,
  };
}

export function beginValue(channel: number, flow: SessionFlow, handleMax: number): Value {
  const numbers = [flow.nextOutgoingId, flow.incomingWindow, flow.outgoingWindow, handleMax];
  return performative(CODES.begin, [of.ushort(channel), ...numbers.map(of.uint), NULL, NULL, NULL]);
}

function readTerminus(list: Composite): Terminus {
  const common = {
    address: list.get(0, as.text),
    durable: list.get(1, asUint),
    expiryPolicy: list.get(2, as.text),
    timeoutSeconds: list.get(3, asUint),
    dynamic: list.get(4, as.boolean),
    dynamicNodeProperties: list.get(5, as.fields),
  };
  if (list.code === CODES.target) return { ...common, capabilities: list.symbols(6) };
  return {
    ...common,
    distributionMode: list.get(6, as.text),
    filter: list.get(7, as.fields),
    defaultOutcome: list.get(8, readOutcome),
    outcomes: list.symbols(9),
    capabilities: list.symbols(10),
  };
}

export function terminusValue(code: number, terminus: Terminus | undefined): Value {
  if (terminus === undefined) return NULL;
  const ofSource = (): Value[] => [
    optional(terminus.distributionMode, of.symbol),
    fieldsValue(terminus.filter),
    optional(terminus.defaultOutcome, stateValue),
    symbolsValue(terminus.outcomes),
  ];
  return performative(code, [
    optional(terminus.address, of.string),
    optional(terminus.durable, of.uint),
    optional(terminus.expiryPolicy, of.symbol),
    optional(terminus.timeoutSeconds, of.uint),
    optional(terminus.dynamic, of.boolean),
    fieldsValue(terminus.dynamicNodeProperties),
    ...(code === CODES.source ? ofSource() : []),
    symbolsValue(terminus.capabilities),
  ]);
}

export interface Attach {
  readonly handle: number;
  readonly isClientReceiver: boolean;
  readonly initialDeliveryCount: number;
  readonly request: AttachRequest;
}

export function readAttach(list: Composite): Attach {
  const source = list.get(5, (value) => new Composite(value, 'source'));
  const target = list.get(6, (value) => new Composite(value, 'target'));
  const isCoordinator = target?.code === CODES.coordinator;
  if ((source && source.code !== CODES.source) || (target && target.code !== CODES.target && !isCoordinator))
    throw decodeError('The source or target of an attach has an unknown descriptor');
  const messageBytesMax = Number(list.get(10, as.bigint) ?? 0);
  return {
    handle: list.required(1, asUint),
    isClientReceiver: list.required(2, as.boolean),
    initialDeliveryCount: list.get(9, asUint) ?? 0,
    request: {
      name: list.required(0, as.text),
      senderSettleMode: list.get(3, (mode) => SENDER_SETTLE_MODES[asUint(mode) ?? -1]) ?? 'mixed',
      receiverSettleMode: list.get(4, (mode) => RECEIVER_SETTLE_MODES[asUint(mode) ?? -1]) ?? 'first',
      source: source && readTerminus(source),
      target: target === undefined || isCoordinator ? undefined : readTerminus(target),
      coordinator: isCoordinator ? { capabilities: target.symbols(0) } : undefined,
      messageBytesMax: messageBytesMax > 0 ? messageBytesMax : undefined,
      desiredCapabilities: list.symbols(12),
      properties: list.fields(13),
    },
  };
}

/** The answer to an attach. It has only the termini that `answer` names. */
export function attachValue({ handle, isClientReceiver, request }: Attach, answer: AttachAnswer): Value {
  const { coordinator } = answer;
  return performative(CODES.attach, [
    of.string(request.name),
    of.uint(handle),
    of.boolean(!isClientReceiver),
    of.ubyte(SENDER_SETTLE_MODES.indexOf(answer.senderSettleMode ?? request.senderSettleMode)),
    of.ubyte(RECEIVER_SETTLE_MODES.indexOf(answer.receiverSettleMode ?? request.receiverSettleMode)),
    terminusValue(CODES.source, answer.source),
    coordinator === undefined
      ? terminusValue(CODES.target, answer.target)
      : performative(CODES.coordinator, [symbolsValue(coordinator.capabilities)]),
    NULL,
    NULL,
    isClientReceiver ? of.uint(0) : NULL,
    optional(answer.messageBytesMax, of.ulong),
    symbolsValue(answer.offeredCapabilities),
    NULL,
    optional(answer.properties, of.symbolMap),
  ]);
}

export function detachValue(handle: number, isClosed: boolean, error: ErrorInfo | undefined): Value {
  return performative(CODES.detach, [of.uint(handle), of.boolean(isClosed), optional(error, errorValue)]);
}

/** An `end` or a `close`. */
export function endingValue(code: number, error: ErrorInfo | undefined): Value {
  return performative(code, [optional(error, errorValue)]);
}
