import type { ByteReader, ByteWriter } from '../../base/bytes.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { GroupLock } from '../../core/lock-types.ts';
import type {
  DispatchMode,
  LeaseToken,
  ReceiveRequest,
  Settlement,
  SettleReport,
  SettleRequest,
} from '../../core/queue-types.ts';
import { PARTITION_LIMITS } from './limits.ts';
import type { NamesIn, NamesOut } from './values.ts';
import { readNumber, readOptionalNumber, readValue, writeNumber, writeValue } from './values.ts';
import type { ConsumerConnection } from '../../core/ports/observer.ts';
import type { CallNumber } from '../../core/call-types.ts';
import { GROUP_LOCK } from './fields/queue-requests.ts';
import { sentFields } from './fields/table.ts';

type Mutable<T> = { -readonly [K in keyof T]: T[K] };

export function writeCallNumber(w: ByteWriter, names: NamesOut, call: CallNumber): void {
  names.write(w, call.session);
  w.varint(call.number);
  w.varint(call.floor);
}

export function readCallNumber(r: ByteReader, names: NamesIn): CallNumber {
  return { session: names.read(r), number: r.varint(), floor: r.varint() };
}

export function writeTokens(w: ByteWriter, names: NamesOut, tokens: readonly LeaseToken[]): void {
  w.varint(tokens.length);
  for (const { channel, sequence, attempt } of tokens) {
    names.write(w, channel);
    writeNumber(w, sequence);
    writeNumber(w, attempt);
  }
}

export function readTokens(r: ByteReader, names: NamesIn): LeaseToken[] {
  const tokens: LeaseToken[] = [];
  for (let left = r.varint(); left > 0; left--)
    tokens.push({ channel: names.read(r) as ChannelName, sequence: readNumber(r), attempt: readNumber(r) });
  return tokens;
}

/**
 * The leader never removes a message when it dispatches it to another node, because the consumer may be cancelled or
 * the link may break meanwhile. So `auto` mode becomes a lease without a deadline, and the receiving node acknowledges
 * the message when it passes it to the consumer.
 */
export function leaseMsOf(dispatchMode: DispatchMode): number {
  return dispatchMode.kind === 'auto' ? 0 : dispatchMode.leaseMs;
}

/** Copies the fields of a lock that cross nodes, and leaves out whatever else the caller's object has. */
export function plainLock(lock: GroupLock): GroupLock {
  return sentFields(GROUP_LOCK, lock);
}

export function writeReceive(w: ByteWriter, names: NamesOut, request: ReceiveRequest): void {
  names.write(w, request.channel);
  writeNumber(w, request.max);
  writeNumber(w, Math.min(request.maxBytes ?? Infinity, PARTITION_LIMITS.answerBytesMax));
  writeNumber(w, request.waitMs);
  writeNumber(w, leaseMsOf(request.dispatchMode));
  w.u8(request.createMissing === true ? 1 : 0);
  writeNumber(w, request.perSubChannelMax);
  writeNumber(w, request.inFlightMax);
  const { consumer, isIntermediary, connection, lock, isMove } = request;
  if ((consumer ?? isIntermediary ?? connection ?? lock ?? isMove) !== undefined)
    writeValue(w, [consumer, isIntermediary, connection, lock && plainLock(lock), isMove]);
}

export function readReceive(r: ByteReader, names: NamesIn): Mutable<ReceiveRequest> {
  const request: Mutable<ReceiveRequest> = {
    channel: names.read(r) as ChannelName,
    max: readNumber(r),
    maxBytes: readNumber(r),
    waitMs: readNumber(r),
    dispatchMode: { kind: 'lease', leaseMs: readNumber(r) },
    createMissing: r.u8() === 1,
    signal: undefined,
  };
  const perSubChannelMax = readOptionalNumber(r);
  const inFlightMax = readOptionalNumber(r);
  if (perSubChannelMax !== undefined) request.perSubChannelMax = perSubChannelMax;
  if (inFlightMax !== undefined) request.inFlightMax = inFlightMax;
  if (!r.done)
    [request.consumer, request.isIntermediary, request.connection, request.lock, request.isMove] = readValue(
      r,
    ) as [string?, boolean?, ConsumerConnection?, GroupLock?, boolean?];
  return request;
}

export const ACK: Settlement = { kind: 'ack' };

const DURABLE = 1;
const LATE = 2;
const NO_ACK = 4;

export function writeSettle(w: ByteWriter, names: NamesOut, request: SettleRequest): void {
  const isAck = request.settlement.kind === 'ack';
  w.u8((request.durable === true ? DURABLE : 0) | (request.late === true ? LATE : 0) | (isAck ? 0 : NO_ACK));
  if (!isAck) writeValue(w, request.settlement);
  writeTokens(w, names, request.tokens);
  if (request.report !== undefined) writeValue(w, request.report);
}

export function readSettle(r: ByteReader, names: NamesIn): SettleRequest {
  const flags = r.u8();
  return {
    settlement: (flags & NO_ACK) === 0 ? ACK : (readValue(r) as Settlement),
    tokens: readTokens(r, names),
    durable: (flags & DURABLE) !== 0,
    late: (flags & LATE) !== 0,
    report: r.done ? undefined : (readValue(r) as SettleReport),
  };
}
