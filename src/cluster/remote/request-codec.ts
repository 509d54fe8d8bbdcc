import type { ByteReader, ByteWriter } from '../../base/bytes.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { GroupLock } from '../../core/lock-types.ts';
import type {
  DispatchMode,
  LeaseToken,
  ReceiveRequest,
  SendOptions,
  Settlement,
  SettleReport,
  SettleRequest,
} from '../../core/queue-types.ts';
import { PARTITION_LIMITS } from './limits.ts';
import { readMessages, writeMessages } from './outgoing-codec.ts';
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

function writeTokens(w: ByteWriter, names: NamesOut, tokens: readonly LeaseToken[]): void {
  w.varint(tokens.length);
  for (const { channel, sequence, attempt } of tokens) {
    names.write(w, channel);
    writeNumber(w, sequence);
    writeNumber(w, attempt);
  }
}

function readTokens(r: ByteReader, names: NamesIn): LeaseToken[] {
  const tokens: LeaseToken[] = [];
  for (let left = r.varint(); left > 0; left--)
    tokens.push({ channel: names.read(r) as ChannelName, sequence: readNumber(r), attempt: readNumber(r) });
  return tokens;
}

const CREATE_MISSING = 1;
const ALL_OR_NOTHING = 2;
const TOGETHER = 4;
const ACKS = 8;
const APPEND = 16;
const MOVE = 32;
const QUOTAS_EACH = 64;
const QUOTAS_PASS = 128;
/**
 * A prefix byte that stands for `needsValidAcks`, because all eight bits of the flags are taken. No real options have this
 * combination of flags.
 */
const VALID_ACKS_PREFIX = QUOTAS_EACH | QUOTAS_PASS;
/** A prefix byte that stands for `early`, and precedes `VALID_ACKS_PREFIX`. It is sent only with a numbered call. */
const EARLY_PREFIX = VALID_ACKS_PREFIX | 1;

export function writeSendOptions(w: ByteWriter, names: NamesOut, options: SendOptions): void {
  const { acks, append } = options;
  if (options.early === true && options.call !== undefined) w.u8(EARLY_PREFIX);
  if (options.needsValidAcks === true) w.u8(VALID_ACKS_PREFIX);
  w.u8(
    (options.createMissing === true ? CREATE_MISSING : 0) |
      (options.allOrNothing === true ? ALL_OR_NOTHING : 0) |
      (options.together === true ? TOGETHER : 0) |
      (options.isMove === true ? MOVE : 0) |
      (options.quotas === 'each' ? QUOTAS_EACH : 0) |
      (options.quotas === 'pass' ? QUOTAS_PASS : 0) |
      (acks === undefined ? 0 : ACKS) |
      (append === undefined ? 0 : APPEND),
  );
  if (acks !== undefined) writeTokens(w, names, acks);
  if (append !== undefined) writeMessages(w, names, append);
}

export function readSendOptions(r: ByteReader, names: NamesIn): SendOptions {
  let flags = r.u8();
  const options: Mutable<SendOptions> = {};
  if (flags === EARLY_PREFIX) {
    options.early = true;
    flags = r.u8();
  }
  if (flags === VALID_ACKS_PREFIX) {
    options.needsValidAcks = true;
    flags = r.u8();
  }
  if ((flags & CREATE_MISSING) !== 0) options.createMissing = true;
  if ((flags & ALL_OR_NOTHING) !== 0) options.allOrNothing = true;
  if ((flags & TOGETHER) !== 0) options.together = true;
  if ((flags & MOVE) !== 0) options.isMove = true;
  if ((flags & QUOTAS_EACH) !== 0) options.quotas = 'each';
  if ((flags & QUOTAS_PASS) !== 0) options.quotas = 'pass';
  if ((flags & ACKS) !== 0) options.acks = readTokens(r, names);
  if ((flags & APPEND) !== 0) options.append = readMessages(r, names);
  return options;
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
