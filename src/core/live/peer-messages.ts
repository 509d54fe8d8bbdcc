import { ByteReader, ByteWriter } from '../../base/bytes.ts';
import type { ChannelName } from '../channel-name.ts';
import { NO_TAGS, type Tags } from '../message.ts';
import { COUNTS } from './activities.ts';
import type { LiveActivity, LiveKind, LiveMessage, LiveReply, LiveRequest } from './types.ts';

/** A node's number of subscribers for one pattern and group. */
export interface InterestCount {
  readonly kind: LiveKind;
  readonly pattern: string;
  readonly group: string;
  readonly count: number;
}

export type GroupKey = readonly [pattern: string, group: string];

/** An event or request on its way to another node. */
export interface Forwarded {
  readonly kind: LiveKind;
  readonly message: LiveMessage | LiveRequest;
  /** The groups that the receiver must deliver the message to, one member each. */
  readonly groups: readonly GroupKey[];
  /**
   * True if the message was rerouted from a subscriber that left. Subscribers without a group then do not get it again.
   */
  readonly isRerouted: boolean;
}

/** The sender's subscriber counts. */
export interface Interests {
  readonly type: 'interests';
  /** True for a full list, which replaces all earlier counts. False for a single change. */
  readonly isFullList: boolean;
  /** The sender requests the receiver's full list in return. */
  readonly requestsFullList: boolean;
  /** The number of changes on the sender so far. */
  readonly version: number;
  readonly counts: readonly InterestCount[];
}

/** A message between nodes. */
export type PeerMessage =
  | Interests
  | ({ readonly type: 'message' } & Forwarded)
  | { readonly type: 'reply'; readonly replyTo: string; readonly reply: LiveReply }
  | { readonly type: 'survey'; readonly id: number; readonly kind: LiveKind }
  | { readonly type: 'activities'; readonly id: number; readonly activities: readonly LiveActivity[] }
  | { readonly type: 'forget'; readonly kind: LiveKind; readonly channel: string };

const KINDS: readonly LiveKind[] = ['events', 'commands', 'queries'];
const TYPES = { interests: 1, message: 2, reply: 3, survey: 4, activities: 5, forget: 6 } as const;

export function encodePeerMessage(peerMessage: PeerMessage): Uint8Array {
  const w = new ByteWriter(256);
  w.u8(TYPES[peerMessage.type]);
  switch (peerMessage.type) {
    case 'interests':
      w.u8((peerMessage.isFullList ? 1 : 0) | (peerMessage.requestsFullList ? 2 : 0));
      w.varint(peerMessage.version);
      w.varint(peerMessage.counts.length);
      for (const { kind, pattern, group, count } of peerMessage.counts) {
        w.u8(KINDS.indexOf(kind));
        w.text(pattern);
        w.text(group);
        w.varint(count);
      }
      break;
    case 'message':
      w.u8(peerMessage.isRerouted ? 1 : 0);
      w.varint(peerMessage.groups.length);
      for (const [pattern, group] of peerMessage.groups) {
        w.text(pattern);
        w.text(group);
      }
      writeMessage(w, peerMessage.kind, peerMessage.message);
      break;
    case 'reply':
      w.text(peerMessage.replyTo);
      writeReply(w, peerMessage.reply);
      break;
    case 'survey':
      w.varint(peerMessage.id);
      w.u8(KINDS.indexOf(peerMessage.kind));
      break;
    case 'activities':
      w.varint(peerMessage.id);
      w.varint(peerMessage.activities.length);
      for (const activity of peerMessage.activities) writeActivity(w, activity);
      break;
    case 'forget':
      w.u8(KINDS.indexOf(peerMessage.kind));
      w.text(peerMessage.channel);
  }
  return w.buffer.subarray(0, w.length);
}

/** Throws RangeError if the bytes are not a valid peer message. */
export function decodePeerMessage(bytes: Uint8Array): PeerMessage {
  const r = new ByteReader(bytes);
  switch (r.u8()) {
    case TYPES.interests: {
      const flags = r.u8();
      const version = r.varint();
      const counts = listOf(r, () => ({
        kind: readKind(r),
        pattern: r.text(),
        group: r.text(),
        count: r.varint(),
      }));
      return {
        type: 'interests',
        isFullList: (flags & 1) !== 0,
        requestsFullList: (flags & 2) !== 0,
        version,
        counts,
      };
    }
    case TYPES.message: {
      const isRerouted = r.u8() === 1;
      const groups = listOf(r, () => [r.text(), r.text()] as const);
      const kind = readKind(r);
      return { type: 'message', isRerouted, groups, kind, message: readMessage(r, kind) };
    }
    case TYPES.reply:
      return { type: 'reply', replyTo: r.text(), reply: readReply(r) };
    case TYPES.survey:
      return { type: 'survey', id: r.varint(), kind: readKind(r) };
    case TYPES.activities:
      return { type: 'activities', id: r.varint(), activities: listOf(r, () => readActivity(r)) };
    case TYPES.forget:
      return { type: 'forget', kind: readKind(r), channel: r.text() };
    default:
      throw new RangeError('Unknown type of peer message');
  }
}

function writeMessage(w: ByteWriter, kind: LiveKind, message: LiveMessage | LiveRequest): void {
  w.u8(KINDS.indexOf(kind));
  w.text(message.id);
  w.text(message.clientId);
  w.text(message.channel);
  w.text(message.metadata);
  writeTags(w, message.tags);
  w.block(message.body);
  w.u64(message.sentAt);
  if (!('replyTo' in message)) return;
  w.text(message.replyTo);
  w.varint(message.timeoutMs);
  w.text(message.cache?.key ?? '');
  // Written as text, because a command's value is only passed through and may be any number.
  w.text(message.cache?.ttlMs.toString() ?? '');
  w.block(message.trace);
}

function readMessage(r: ByteReader, kind: LiveKind): LiveMessage | LiveRequest {
  const message: LiveMessage = {
    id: r.text(),
    clientId: r.text(),
    channel: r.text() as ChannelName,
    metadata: r.text(),
    tags: readTags(r),
    body: r.block(),
    sentAt: r.u64(),
  };
  if (kind === 'events') return message;
  const replyTo = r.text();
  const timeoutMs = r.varint();
  const key = r.text();
  const ttl = r.text();
  const cache = ttl === '' ? undefined : { key, ttlMs: Number(ttl) };
  return { ...message, kind, replyTo, timeoutMs, cache, trace: r.block() };
}

function writeReply(w: ByteWriter, reply: LiveReply): void {
  w.text(reply.clientId);
  w.text(reply.metadata);
  writeTags(w, reply.tags);
  w.block(reply.body);
  w.u8((reply.executed ? 1 : 0) | (reply.isCached ? 2 : 0));
  w.text(reply.error);
  w.text(reply.stamp.toString());
  w.block(reply.trace);
}

function readReply(r: ByteReader): LiveReply {
  const clientId = r.text();
  const metadata = r.text();
  const tags = readTags(r);
  const body = r.block();
  const flags = r.u8();
  const error = r.text();
  const stamp = BigInt(r.text());
  const trace = r.block();
  return {
    clientId,
    metadata,
    tags,
    body,
    executed: (flags & 1) !== 0,
    isCached: (flags & 2) !== 0,
    error,
    stamp,
    trace,
  };
}

function writeActivity(w: ByteWriter, activity: LiveActivity): void {
  w.text(activity.channel);
  w.u64(activity.lastAt);
  for (const count of COUNTS) w.varint(activity[count]);
}

function readActivity(r: ByteReader): LiveActivity {
  const channel = r.text() as ChannelName;
  const lastAt = r.u64();
  const counts = Object.fromEntries(COUNTS.map((count) => [count, r.varint()]));
  return { channel, lastAt, ...(counts as Record<(typeof COUNTS)[number], number>) };
}

function writeTags(w: ByteWriter, tags: Tags): void {
  w.varint(tags.size);
  for (const [key, value] of tags) {
    w.text(key);
    w.text(value);
  }
}

function readTags(r: ByteReader): Tags {
  const entries = listOf(r, () => [r.text(), r.text()] as const);
  return entries.length === 0 ? NO_TAGS : new Map(entries);
}

function listOf<T>(r: ByteReader, read: () => T): T[] {
  const list: T[] = [];
  for (let left = r.varint(); left > 0; left--) list.push(read());
  return list;
}

function readKind(r: ByteReader): LiveKind {
  const kind = KINDS[r.u8()];
  if (kind === undefined) throw new RangeError('Unknown channel kind in a peer message');
  return kind;
}
