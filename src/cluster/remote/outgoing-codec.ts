import type { ByteReader, ByteWriter } from '../../base/bytes.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { MessagePolicy, OutgoingMessage, Tags } from '../../core/message.ts';
import { readOptionalNumber, readValue, writeNumber, writeValue } from './values.ts';
import type { NamesIn, NamesOut } from './values.ts';
import { clientIdIn, joinSender, noteIn } from '../../core/message-codec.ts';

/*
 * A message that is being sent is encoded as flags (varint), followed by the fields that the flags name. The stored
 * encoding cannot be used, because it has no channel and rounds values that the leader must validate.
 */
const ID = 1;
const CLIENT = 2;
const METADATA = 4;
const TAGS = 8;
const ORIGIN = 16;
const DEDUP = 32;
const PRIORITY = 64;
const POLICY = 128;
const TRANSIENT = 256;
const NOT_TRANSIENT = 512;
/** The message is a copy. The index of its original, among the messages decoded so far, follows the flags. */
const COPY = 1024;
const SAME_BODY = 2048;
const SAME_ORIGIN = 4096;
/** The message is not part of the batch. It is included only because a message of the batch is a copy of it. */
const ORIGINAL_ONLY = 8192;

export function writeMessages(w: ByteWriter, names: NamesOut, messages: readonly OutgoingMessage[]): void {
  w.varint(messages.length);
  if (messages.some(isCopy)) {
    writeWithCopies(w, names, messages);
    return;
  }
  for (const message of messages) {
    const flags = flagsOf(message);
    w.varint(flags);
    writeFields(w, names, message, flags);
  }
}

function isCopy(message: OutgoingMessage): boolean {
  return message.copyOf !== undefined;
}

function writeWithCopies(w: ByteWriter, names: NamesOut, messages: readonly OutgoingMessage[]): void {
  const indexes = new Map<OutgoingMessage, number>();
  let written = 0;
  const write = (message: OutgoingMessage, flags: number, index?: number): number => {
    w.varint(flags);
    if (index !== undefined) w.varint(index);
    writeFields(w, names, message, flags);
    indexes.set(message, written);
    return written++;
  };
  for (const message of messages) {
    const { copyOf, body, origin } = message;
    if (copyOf === undefined) {
      write(message, flagsOf(message));
      continue;
    }
    // The original may have been sent to another partition. It is included anyway, so that its copies share one body.
    const index = indexes.get(copyOf) ?? write(copyOf, flagsOf(copyOf) | ORIGINAL_ONLY);
    const same = (body === copyOf.body ? SAME_BODY : 0) | (origin === copyOf.origin ? SAME_ORIGIN : 0);
    write(message, flagsOf(message) | COPY | same, index);
  }
}

function flagsOf(message: OutgoingMessage): number {
  return (
    (message.id === undefined ? 0 : ID) |
    ((message.clientId ?? message.note) === undefined ? 0 : CLIENT) |
    (message.metadata === undefined ? 0 : METADATA) |
    (message.tags === undefined ? 0 : TAGS) |
    (message.origin === undefined ? 0 : ORIGIN) |
    (message.dedupId === undefined ? 0 : DEDUP) |
    (message.priority === undefined ? 0 : PRIORITY) |
    (message.policy === undefined ? 0 : POLICY) |
    (message.transient === undefined ? 0 : message.transient ? TRANSIENT : NOT_TRANSIENT)
  );
}

function writeFields(w: ByteWriter, names: NamesOut, message: OutgoingMessage, flags: number): void {
  const { id, metadata, tags, origin, dedupId, priority, policy } = message;
  const sender = joinSender(message);
  names.write(w, message.channel);
  if (id !== undefined) w.text(id);
  if (sender !== undefined) names.write(w, sender);
  if (metadata !== undefined) w.text(metadata);
  if (tags !== undefined) {
    w.varint(tags.size);
    for (const [key, value] of tags) {
      names.write(w, key);
      w.text(value);
    }
  }
  if (origin !== undefined && (flags & SAME_ORIGIN) === 0) {
    names.write(w, origin.protocol);
    w.block(origin.bytes);
  }
  if (dedupId !== undefined) w.text(dedupId);
  if (priority !== undefined) writeNumber(w, priority);
  if (policy !== undefined) {
    writeNumber(w, policy.delayMs);
    writeNumber(w, policy.expirationMs);
    writeNumber(w, policy.maxReceiveCount);
    writeValue(w, policy.maxReceiveQueue);
  }
  if ((flags & SAME_BODY) === 0) w.block(message.body);
}

/** Decodes a batch. The bodies are views of the reader's buffer, not copies. */
export function readMessages(r: ByteReader, names: NamesIn): OutgoingMessage[] {
  const count = r.varint();
  const messages: OutgoingMessage[] = [];
  // `all` also has the originals that are not part of the batch. It is the same array as `messages` until one appears.
  let all = messages;
  while (messages.length < count) {
    const flags = r.varint();
    const message = readFields(r, names, flags, (flags & COPY) === 0 ? undefined : all[r.varint()]);
    if ((flags & ORIGINAL_ONLY) === 0) messages.push(message);
    else if (all === messages) all = [...messages];
    if (all !== messages) all.push(message);
  }
  return messages;
}

function readFields(
  r: ByteReader,
  names: NamesIn,
  flags: number,
  copyOf: OutgoingMessage | undefined,
): OutgoingMessage {
  const channel = names.read(r) as ChannelName;
  const id = (flags & ID) === 0 ? undefined : r.text();
  const sender = (flags & CLIENT) === 0 ? undefined : names.read(r);
  return {
    channel,
    id,
    clientId: sender === undefined ? undefined : clientIdIn(sender),
    note: sender === undefined ? undefined : noteIn(sender),
    metadata: (flags & METADATA) === 0 ? undefined : r.text(),
    tags: (flags & TAGS) === 0 ? undefined : readTags(r, names),
    origin:
      (flags & SAME_ORIGIN) !== 0
        ? copyOf?.origin
        : (flags & ORIGIN) === 0
          ? undefined
          : { protocol: names.read(r), bytes: r.block() },
    dedupId: (flags & DEDUP) === 0 ? undefined : r.text(),
    priority: (flags & PRIORITY) === 0 ? undefined : readOptionalNumber(r),
    policy: (flags & POLICY) === 0 ? undefined : readPolicy(r),
    body: copyOf !== undefined && (flags & SAME_BODY) !== 0 ? copyOf.body : r.block(),
    transient: (flags & (TRANSIENT | NOT_TRANSIENT)) === 0 ? undefined : (flags & TRANSIENT) !== 0,
    copyOf,
  };
}

function readTags(r: ByteReader, names: NamesIn): Tags {
  const tags = new Map<string, string>();
  for (let left = r.varint(); left > 0; left--) tags.set(names.read(r), r.text());
  return tags;
}

function readPolicy(r: ByteReader): MessagePolicy {
  const policy: { -readonly [K in keyof MessagePolicy]: MessagePolicy[K] } = {};
  const delayMs = readOptionalNumber(r);
  const expirationMs = readOptionalNumber(r);
  const maxReceiveCount = readOptionalNumber(r);
  const maxReceiveQueue = readValue(r) as ChannelName | undefined;
  if (delayMs !== undefined) policy.delayMs = delayMs;
  if (expirationMs !== undefined) policy.expirationMs = expirationMs;
  if (maxReceiveCount !== undefined) policy.maxReceiveCount = maxReceiveCount;
  if (maxReceiveQueue !== undefined) policy.maxReceiveQueue = maxReceiveQueue;
  return policy;
}
