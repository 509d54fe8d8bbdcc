import { unpinned } from '../base/memory/owned-bytes.ts';
import { ByteReader, type ByteWriter } from '../base/bytes.ts';
import type { ChannelName } from './channel-name.ts';
import type { PackedEvents } from './log-types.ts';
import {
  NO_TAGS,
  type MessagePolicy,
  type NeutralView,
  type Origin,
  type OutgoingMessage,
  type StoredMessage,
  type Tags,
  type Translator,
} from './message.ts';

/*
 * A stored message: flags (u8), then what the flags name, in this order, then the body to the end:
 * id (text) or minted id (channel id u32, sequence u64); sender; metadata; tags (count, then key and value texts);
 * policy (delay, expiration, count as varints, queue as text); priority (u8); origin (protocol text, block).
 */
const HAS_ID = 1;
const HAS_CLIENT = 2;
const HAS_METADATA = 4;
const HAS_TAGS = 8;
const HAS_POLICY = 16;
const HAS_PRIORITY = 32;
const HAS_ORIGIN = 64;

/** Where the body of a message begins that has a minted id and nothing else. */
const MINTED_BODY_AT = 13;
const NO_POLICY: MessagePolicy = {};

/** A message that was stored before, in another partition: it is stored as it is, with the id it has. */
export interface EncodedMessage extends OutgoingMessage {
  readonly encoded: Uint8Array;
}

/** The number of channel ids that each partition has for minting message ids. */
const CHANNELS_PER_PARTITION = 0x100_0000;

/**
 * The number from which a channel mints message ids: the channel's id, with the number of its partition in the top eight
 * bits.
 */
export function mintIdOf(channelId: number, partition: number): number {
  return (channelId + partition * CHANNELS_PER_PARTITION) >>> 0;
}

/** A note is stored behind the client id, so releases without notes can still read the message. */
const NOTE_SEPARATOR = '\0note\0';

/** The client id and the note as one text. Only the last separator counts, so a client id cannot pass for a note. */
export function joinSender({ clientId, note }: OutgoingMessage): string | undefined {
  if (note === undefined && clientId?.includes(NOTE_SEPARATOR) !== true) return clientId;
  return (clientId ?? '') + NOTE_SEPARATOR + (note ?? '');
}

export function clientIdIn(sender: string): string {
  const at = sender.lastIndexOf(NOTE_SEPARATOR);
  return at < 0 ? sender : sender.slice(0, at);
}

export function noteIn(sender: string): string | undefined {
  const at = sender.lastIndexOf(NOTE_SEPARATOR);
  return at < 0 ? undefined : sender.slice(at + NOTE_SEPARATOR.length) || undefined;
}

/** Writes `message`. If it has no id, one is derived from the id of its first queue and its sequence there. */
export function encodeMessage(
  w: ByteWriter,
  message: OutgoingMessage & Partial<EncodedMessage>,
  channelId: number,
  sequence: number,
): void {
  const { id, metadata, tags, policy, origin, encoded } = message;
  if (encoded !== undefined) {
    w.bytes(encoded);
    return;
  }
  const sender = joinSender(message);
  const priority = message.priority ?? 0;
  const flags =
    (id === undefined ? 0 : HAS_ID) |
    (sender === undefined || sender === '' ? 0 : HAS_CLIENT) |
    (metadata === undefined || metadata === '' ? 0 : HAS_METADATA) |
    (tags === undefined || tags.size === 0 ? 0 : HAS_TAGS) |
    (policy === undefined ? 0 : HAS_POLICY) |
    (priority === 0 ? 0 : HAS_PRIORITY) |
    (origin === undefined ? 0 : HAS_ORIGIN);
  w.u8(flags);
  if (id !== undefined) {
    w.text(id);
  } else {
    w.u32(channelId);
    w.u64(sequence);
  }
  if ((flags & HAS_CLIENT) !== 0) w.text(sender ?? '');
  if ((flags & HAS_METADATA) !== 0) w.text(metadata ?? '');
  if (tags !== undefined && (flags & HAS_TAGS) !== 0) {
    w.varint(tags.size);
    for (const [key, value] of tags) {
      w.text(key);
      w.text(value);
    }
  }
  if (policy !== undefined) {
    w.varint(policy.delayMs ?? 0);
    w.varint(policy.expirationMs ?? 0);
    w.varint(policy.maxReceiveCount ?? 0);
    w.text(policy.maxReceiveQueue ?? '');
  }
  if (priority !== 0) w.u8(priority);
  if (origin !== undefined) {
    w.text(origin.protocol);
    w.block(origin.bytes);
  }
  w.bytes(message.body);
}

/** Writes what `encodeMessage` would for one of the unpacked events. */
export function encodePackedEvent(
  w: ByteWriter,
  events: PackedEvents,
  index: number,
  { channelId, sequence }: { readonly channelId: number; readonly sequence: number },
): void {
  const originLength = events.originLengths[index] as number;
  const length = originLength + (events.bodyLengths[index] as number);
  w.u8(HAS_ORIGIN);
  w.u32(channelId);
  w.u64(sequence);
  w.text(events.protocol);
  w.varint(originLength);
  w.reserve(length);
  events.copyTo(index, w.buffer, w.length);
  w.length += length;
}

/**
 * Consecutive minted ids of one channel differ only in the lowest 24 bits of the sequence, so the text of the rest is
 * cached.
 */
const LOW_IDS = 0x100_0000;
const HEX_3 = Array.from({ length: 4096 }, (_, value) => value.toString(16).padStart(3, '0'));
let commonChannel = -1;
let commonHigh = -1;
let common = '';

/** The id of a message that was sent without one: a version 8 UUID made of its first queue (or log) and sequence. */
export function mintedId(channelId: number, sequence: number): string {
  const high = Math.floor(sequence / LOW_IDS);
  const low = sequence % LOW_IDS;
  if (channelId !== commonChannel || high !== commonHigh) {
    const c = channelId.toString(16).padStart(8, '0');
    const s = high.toString(16).padStart(10, '0');
    common = `${c}-${s.slice(0, 4)}-8${s.slice(4, 7)}-8${s.slice(7)}-000000`;
    commonChannel = channelId;
    commonHigh = high;
  }
  return common + ((HEX_3[low >>> 12] as string) + (HEX_3[low & 0xfff] as string));
}

/** Characters of a minted id, all of them ASCII. */
export const MINTED_ID_CHARS = 36;
const COMMON_CHARS = MINTED_ID_CHARS - 6;
const HEX_BYTES = Buffer.from('0123456789abcdef', 'latin1');
const commonBytes = Buffer.alloc(COMMON_CHARS);
let commonInBytes = '';

/** Writes the same characters as `mintedId` to `target`, without creating a string for each id. */
function putMintedId(target: Uint8Array, at: number, channelId: number, sequence: number): void {
  const high = Math.floor(sequence / LOW_IDS);
  if (channelId !== commonChannel || high !== commonHigh) mintedId(channelId, sequence);
  if (common !== commonInBytes) {
    commonBytes.write(common, 'latin1');
    commonInBytes = common;
  }
  for (let i = 0; i < COMMON_CHARS; i++) target[at + i] = commonBytes[i] as number;
  let low = sequence % LOW_IDS;
  for (let i = MINTED_ID_CHARS - 1; i >= COMMON_CHARS; i--) {
    target[at + i] = HEX_BYTES[low & 15] as number;
    low >>>= 4;
  }
}

/** Translators by the protocol name of an origin. */
export type Translators = ReadonlyMap<string, Translator>;

/** Bytes of the body of the message stored in `length` bytes at `at`. Throws RangeError when they end before it. */
export function bodyBytesAt(buffer: Uint8Array, at: number, length: number): number {
  if (buffer[at] === 0 && length >= MINTED_BODY_AT && at + length <= buffer.length)
    return length - MINTED_BODY_AT;
  return new MessageView(new ByteReader(buffer, at).bytes(length), NO_TRANSLATORS).bodyBytes;
}

const NO_TRANSLATORS: Translators = new Map();

/** The tags that a message has from its origin bytes. */
export function originTags(
  view: NeutralView | undefined,
  message: Pick<StoredMessage, 'id'>,
): Tags | undefined {
  return view?.idTag === undefined ? view?.tags : new Map(view.tags).set(view.idTag, message.id);
}

/** The optional parts of a message. Most messages have only an id and a body. */
interface Parts {
  readonly sender: string;
  readonly metadata: string;
  readonly tagsAt: number;
  readonly policy: MessagePolicy;
  readonly priority: number;
  readonly origin: Origin | undefined;
}

const NO_PARTS: Parts = {
  sender: '',
  metadata: '',
  tagsAt: 0,
  policy: NO_POLICY,
  priority: 0,
  origin: undefined,
};

/** A message over its stored bytes; parts are decoded on first use. Small, because one is made for each delivery. */
export class MessageView implements StoredMessage {
  /** Only `unpin` replaces it. */
  payload: Uint8Array;
  readonly #translators: Translators;
  /** The offset of the body; 0 = the payload has not been parsed yet. */
  #bodyAt = 0;
  #parts: Parts = NO_PARTS;
  #tags: Tags | undefined;
  #neutral: NeutralView | undefined;

  constructor(payload: Uint8Array, translators: Translators) {
    this.payload = payload;
    this.#translators = translators;
  }

  /** Lets go of a much larger buffer that the payload is a part of. Views that were taken before still keep that buffer alive. */
  unpin(): void {
    this.payload = unpinned(this.payload);
    this.#bodyAt = 0;
    this.#parts = NO_PARTS;
    this.#neutral = undefined;
  }

  /** Finds the body; gives the flags. Throws RangeError when the bytes end before it. */
  #parse(): number {
    const flags = this.payload[0] ?? 0;
    if (this.#bodyAt > 0) return flags;
    if (flags === 0 && this.payload.length >= MINTED_BODY_AT) {
      this.#bodyAt = MINTED_BODY_AT;
      return flags;
    }
    const r = new ByteReader(this.payload, 1);
    if (this.payload.length === 0) throw new RangeError('Cannot decode a stored message: it is empty');
    if ((flags & HAS_ID) !== 0) r.skipBlock();
    else r.skip(MINTED_BODY_AT - 1);
    if ((flags & ~HAS_ID) !== 0) this.#parts = readParts(r, flags);
    this.#bodyAt = r.at;
    return flags;
  }

  #view(): NeutralView | undefined {
    this.#parse();
    const { origin } = this.#parts;
    if (origin === undefined) return undefined;
    this.#neutral ??= this.#translators.get(origin.protocol)?.(origin.bytes) ?? { tags: NO_TAGS };
    return this.#neutral;
  }

  get id(): string {
    const own = (this.#parse() & HAS_ID) !== 0;
    const r = new ByteReader(this.payload, 1);
    return own ? r.text() : (this.#view()?.id ?? mintedId(r.u32(), r.u64()));
  }

  /** Writes the id to `target` when it is a minted one (MINTED_ID_CHARS); false when it is not, and nothing is written. */
  putMintedId(target: Uint8Array, at: number): boolean {
    if (this.hasOwnId) return false;
    const r = new ByteReader(this.payload, 1);
    putMintedId(target, at, r.u32(), r.u64());
    return true;
  }

  get hasOwnId(): boolean {
    return (this.#parse() & HAS_ID) !== 0 || this.#view()?.id !== undefined;
  }

  get clientId(): string {
    this.#parse();
    return clientIdIn(this.#parts.sender);
  }

  get note(): string | undefined {
    this.#parse();
    return noteIn(this.#parts.sender);
  }

  get metadata(): string {
    const flags = this.#parse();
    if ((flags & HAS_METADATA) !== 0) return this.#parts.metadata;
    return this.#view()?.metadata ?? '';
  }

  get tags(): Tags {
    if (this.#tags !== undefined) return this.#tags;
    const flags = this.#parse();
    const derived = originTags(this.#view(), this);
    if ((flags & HAS_TAGS) === 0) return (this.#tags = derived ?? NO_TAGS);
    const tags = new Map(derived);
    const r = new ByteReader(this.payload, this.#parts.tagsAt);
    for (let left = r.varint(); left > 0; left--) {
      const key = r.text();
      tags.set(key, r.text());
    }
    return (this.#tags = tags);
  }

  get body(): Uint8Array {
    this.#parse();
    return this.payload.subarray(this.#bodyAt);
  }

  /** Bytes of the body, without making a view of it. */
  get bodyBytes(): number {
    this.#parse();
    return this.payload.length - this.#bodyAt;
  }

  get policy(): MessagePolicy {
    this.#parse();
    return this.#parts.policy;
  }

  get priority(): number {
    this.#parse();
    return this.#parts.priority;
  }

  get origin(): Origin | undefined {
    this.#parse();
    return this.#parts.origin;
  }
}

const REPEATED_TEXT_BYTES_MAX = 256;

/** Reads a text that messages in a row mostly share, and decodes it only if its bytes differ from the previous ones. */
class RepeatedText {
  #text = '';
  #bytes = new Uint8Array(0);

  read(r: ByteReader): string {
    const start = r.at;
    const size = r.varint();
    const from = r.at;
    if (size === this.#bytes.length && from + size <= r.end) {
      let i = 0;
      while (i < size && r.buffer[from + i] === this.#bytes[i]) i++;
      if (i === size) {
        r.at = from + size;
        return this.#text;
      }
    }
    r.at = start;
    const text = r.text();
    if (size <= REPEATED_TEXT_BYTES_MAX) {
      this.#text = text;
      this.#bytes = new Uint8Array(r.buffer.subarray(from, from + size));
    }
    return text;
  }
}

const senders = new RepeatedText();
const protocols = new RepeatedText();

function readParts(r: ByteReader, flags: number): Parts {
  const sender = (flags & HAS_CLIENT) !== 0 ? senders.read(r) : '';
  const metadata = (flags & HAS_METADATA) !== 0 ? r.text() : '';
  const tagsAt = r.at;
  if ((flags & HAS_TAGS) !== 0) for (let left = r.varint() * 2; left > 0; left--) r.skipBlock();
  const policy = (flags & HAS_POLICY) !== 0 ? readPolicy(r) : NO_POLICY;
  const priority = (flags & HAS_PRIORITY) !== 0 ? r.u8() : 0;
  const origin = (flags & HAS_ORIGIN) !== 0 ? { protocol: protocols.read(r), bytes: r.block() } : undefined;
  return { sender, metadata, tagsAt, policy, priority, origin };
}

function readPolicy(r: ByteReader): MessagePolicy {
  const delayMs = r.varint();
  const expirationMs = r.varint();
  const maxReceiveCount = r.varint();
  const maxReceiveQueue = r.text();
  return {
    ...(delayMs > 0 && { delayMs }),
    ...(expirationMs > 0 && { expirationMs }),
    ...(maxReceiveCount > 0 && { maxReceiveCount }),
    ...(maxReceiveQueue !== '' && { maxReceiveQueue: maxReceiveQueue as ChannelName }),
  };
}
