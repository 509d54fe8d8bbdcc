import { crc32 } from 'node:zlib';
import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Position } from '../../core/ports/journal.ts';
import { NewerLeaderError } from './newer-leader-error.ts';
import type { ReadState } from './log-reader.ts';
import type { JournalIdentity } from './identity.ts';
import type { JournalNames } from './names.ts';
import { readRange } from './range.ts';
import { PublishError, type FencedStream, type StoredMessage } from './stream.ts';
import { lastOnAnyReplica } from './survey.ts';
import { byVote } from './vote.ts';
import { nextTurn } from '../../base/turn.ts';
import { requireReadableCheckpoint } from '../checkpoint-size.ts';

/** Two checkpoints are kept: the newest, and one to fall back to if the newest is damaged. */
const KEPT = 2;
const PART_BYTES_MAX = 512 * 1024;
/** Parts published at once. */
const PARTS_IN_FLIGHT = 4;
const TRIES = 5;
/**
 * Attempts to load an intact checkpoint. They take 12 s, longer than a disconnected NATS server needs to notice that it
 * is cut off.
 */
const LOAD_ATTEMPTS = 60;
const RETRY_MS = 200;
/**
 * A head that NATS accepted together with ours is at most this many sequences before ours, because its writer has
 * nothing else in flight.
 */
const CONCURRENT_HEAD_DISTANCE_MAX = 64;

/** The description of one checkpoint in the head message. */
interface Manifest {
  readonly id: string;
  readonly position: Position;
  /** Where a replay from this checkpoint begins. */
  readonly replay: ReadState;
  readonly extentBytes: number;
  /** The size of the encoded `ExtentIndex`, which precedes the broker's data. */
  readonly indexBytes: number;
  readonly bytes: number;
  readonly crc: number;
  readonly firstSeq: number;
  readonly lastSeq: number;
}

/** The head message, which lists the valid checkpoints, newest last. */
export interface Head {
  /** Absent if a release before 0.5.0 wrote this head. */
  readonly identity?: JournalIdentity | undefined;
  /** The epoch of the leader that wrote this head, which is the sequence of its fencing record. */
  readonly writer: number;
  readonly known: readonly Manifest[];
  /**
   * Set on the second head that a new leader writes, so that it differs from the first when it is looked for after a
   * timeout.
   */
  readonly isSecond?: boolean;
}

export interface LoadedCheckpoint {
  readonly position: Position;
  readonly replay: ReadState;
  readonly extentBytes: number;
  readonly index: Uint8Array;
  readonly data: Uint8Array;
}

interface CheckpointsParts {
  readonly stream: FencedStream;
  readonly names: JournalNames;
  readonly identity?: JournalIdentity | undefined;
  readonly clock: Clock;
  readonly log: Log;
}

/**
 * Stores the journal's checkpoints in a separate stream. A checkpoint's parts are written first, and then a head
 * message that lists the complete checkpoints. The head is written by compare-and-set, and every new leader begins by
 * writing its own, so a fenced leader cannot replace a newer checkpoint with an older one (docs/adr/0011).
 */
export class Checkpoints {
  readonly #stream: FencedStream;
  readonly #names: JournalNames;
  readonly #identity: JournalIdentity | undefined;
  readonly #clock: Clock;
  readonly #log: Log;
  #writer = 0;
  #headSeq = 0;
  #known: readonly Manifest[] = [];
  /** The ids of the checkpoints that could not be read. Each is logged once. */
  readonly #unreadable = new Set<string>();
  /** Set while the outcome of a head write is unknown: the head may be stored, now or later. */
  #isHeadUncertain = false;
  /**
   * Whether the stream may hold parts that no head lists, from an interrupted write or removal, or from an earlier
   * leader.
   */
  #hasLeftovers = true;
  readonly #unlisted: Manifest[] = [];
  #count = 0;

  constructor({ stream, names, identity, clock, log }: CheckpointsParts) {
    this.#identity = identity;
    this.#stream = stream;
    this.#names = names;
    this.#clock = clock;
    this.#log = log;
  }

  /** The position of the oldest checkpoint. No replay needs the entries below it. */
  get oldest(): Position {
    return this.#known[0]?.position ?? 0;
  }

  /** The fencing record that is in force at the oldest checkpoint. No replay needs earlier fencing records. */
  get oldestEpoch(): number {
    return this.#known[0]?.replay.epoch ?? 0;
  }

  /** Reads the head again, and returns the oldest checkpoint's position and the sequence at which its replay begins. */
  async readOldest(): Promise<{ readonly position: Position; readonly seq: number }> {
    await this.#readHead();
    return { position: this.oldest, seq: this.#known[0]?.replay.seq ?? 0 };
  }

  get usedBytes(): number {
    return this.#known.reduce((sum, known) => sum + known.bytes, 0);
  }

  /**
   * Returns the newest intact checkpoint. Rejects if checkpoints are listed and none is intact, because the entries
   * before them are gone.
   */
  async load(): Promise<LoadedCheckpoint | undefined> {
    for (let tries = 1; ; tries++) {
      await this.#readHead();
      if (this.#known.length === 0) return undefined;
      const loaded = await this.#loadKnown();
      if (loaded !== undefined) return loaded;
      // Newer checkpoints may have replaced these, or the server that answered may be behind, so the load is tried
      // again.
      if (tries >= LOAD_ATTEMPTS)
        throw new BrokerError('internal', 'Every checkpoint of the journal in NATS is damaged');
      await this.#pause();
    }
  }

  async #loadKnown(): Promise<LoadedCheckpoint | undefined> {
    for (const manifest of [...this.#known].reverse()) {
      const bytes = await this.#readParts(manifest);
      if (bytes === undefined) {
        const { id, position } = manifest;
        if (!this.#unreadable.has(id))
          this.#log.error('A checkpoint is incomplete or damaged; trying an older one', { position });
        this.#unreadable.add(id);
        continue;
      }
      const { position, replay, extentBytes, indexBytes } = manifest;
      return {
        position,
        replay,
        extentBytes,
        index: bytes.subarray(0, indexBytes),
        data: bytes.subarray(indexBytes),
      };
    }
    return undefined;
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => this.#clock.after(RETRY_MS, resolve));
  }

  /**
   * Stores a checkpoint; `tidy` later removes all but the newest two. Rejects with `unavailable` if a newer leader has
   * written a head.
   */
  async write(
    state: { readonly position: Position; readonly replay: ReadState; readonly extentBytes: number },
    index: Uint8Array,
    parts: readonly Uint8Array[],
  ): Promise<void> {
    requireReadableCheckpoint(parts.reduce((sum, part) => sum + part.byteLength, index.byteLength));
    if (this.#isHeadUncertain) await this.#resolveUncertainHead();
    const hadLeftovers = this.#hasLeftovers;
    this.#hasLeftovers = true;
    this.#count += 1;
    const id = idOf(this.#writer, this.#count);
    const subject = this.#names.checkpoint(id);
    const { bytes, crc } = await joinParts([index, ...parts]);
    const { firstSeq, lastSeq } = await this.#writeParts(subject, bytes);
    const manifest = {
      ...state,
      id,
      indexBytes: index.byteLength,
      bytes: bytes.length,
      crc,
      firstSeq,
      lastSeq,
    };
    // Damaged checkpoints are dropped from the list first, so that they do not displace an intact one.
    const intact = this.#known.filter((one) => !this.#unreadable.has(one.id));
    const known = [...intact, manifest].slice(-KEPT);
    await this.#writeHead(known);
    this.#unlisted.push(...this.#known.filter((one) => !known.includes(one)));
    this.#known = known;
    this.#hasLeftovers = hadLeftovers;
  }

  /**
   * Removes the parts that no head lists, and leaves what it fails to remove for the next call. Call it after
   * `takeOver` or `write`, never concurrently with them.
   */
  async tidy(): Promise<void> {
    try {
      for (const { id } of this.#unlisted.splice(0)) await this.#stream.purge(this.#names.checkpoint(id));
      if (this.#hasLeftovers) await this.#removeLeftovers();
      this.#hasLeftovers = false;
    } catch {
      this.#hasLeftovers = true;
    }
    await this.#removeOldHeads();
  }

  /** Only the newest head is ever read. */
  async #removeOldHeads(): Promise<void> {
    await this.#stream.purge(this.#names.head, this.#headSeq).catch(() => undefined);
  }

  /**
   * Fences earlier leaders by writing a head with `writer`, the new leader's epoch. This also picks up the checkpoints
   * that were written since `load`.
   */
  async takeOver(writer: number): Promise<void> {
    this.#writer = writer;
    for (let tries = 1; ; tries++) {
      try {
        const before = await this.#readHead();
        if (before > writer) throw new NewerLeaderError('the checkpoints');
        await this.#fence(this.#headSeq);
        break;
      } catch (error) {
        if (error instanceof NewerLeaderError || tries >= TRIES) throw error;
        await this.#pause();
      }
    }
  }

  /**
   * Writes this leader's head after the one at sequence `before`.
   *
   * NATS may accept two compare-and-set writes that expect the same head (docs/adr/0024). If the other one is the previous
   * leader's, that leader considers its checkpoint listed and removes the entries before it. So a second head is
   * written, which NATS accepts only after all concurrent heads are stored. If there is such a head, its list is
   * adopted in a third.
   */
  async #fence(before: number): Promise<void> {
    await this.#writeHead(this.#known);
    const first = this.#headSeq;
    await this.#writeHead(this.#known, true);
    const range = { from: Math.max(before + 1, first - CONCURRENT_HEAD_DISTANCE_MAX), to: this.#headSeq - 1 };
    let others: Head | undefined;
    await readRange({ stream: this.#stream, clock: this.#clock }, range, ({ subject, payload }) => {
      if (subject !== this.#names.head) return;
      const head = JSON.parse(Buffer.from(payload).toString()) as Head;
      if (head.writer !== this.#writer) others = head;
    });
    if (others === undefined) return;
    if (others.writer > this.#writer) throw new NewerLeaderError('the checkpoints');
    this.#known = others.known;
    await this.#writeHead(this.#known);
  }

  /**
   * Removes replaced and unfinished checkpoints. Those of later leaders stay: this process may have been paused, and a
   * head that it has not read may list them.
   */
  async #removeLeftovers(): Promise<void> {
    const listed = new Set(this.#known.map(({ id }) => id));
    for (const subject of await this.#stream.subjects()) {
      const id = this.#names.checkpointOf(subject);
      if (id === undefined || listed.has(id) || writerOf(id) > this.#writer) continue;
      await this.#stream.purge(subject);
    }
  }

  /** Reads the current head and returns the epoch of its writer, or 0 if there is no head. */
  async #readHead(): Promise<number> {
    const shown = await this.#stream.last(this.#names.head);
    const head = await this.#newestHead(shown);
    // The stream's leader checks a compare-and-set against its own replica.
    this.#headSeq = shown?.seq ?? 0;
    const read = head === undefined ? undefined : (JSON.parse(Buffer.from(head.payload).toString()) as Head);
    this.#known = read?.known ?? [];
    return read?.writer ?? 0;
  }

  /**
   * Returns the head that the stream's leader has `shown`, or a newer one that it has lost. Every leader begins by
   * writing a head, so if the stream has messages and no head is found, reporting "no checkpoint" would be wrong.
   */
  async #newestHead(shown: StoredMessage | undefined): Promise<StoredMessage | undefined> {
    const stream = this.#stream;
    const subject = this.#names.head;
    const found = await lastOnAnyReplica(stream, subject, shown);
    const isNewer = found !== undefined && found !== shown;
    const newer = isNewer ? await byVote({ stream, clock: this.#clock }, found) : undefined;
    if (newer?.subject === subject) return newer;
    if (shown !== undefined || stream.mayDiffer !== true) return shown;
    if (found === undefined && (await stream.lastSeq()) === 0) return undefined;
    const head = await stream.last(subject);
    if (head !== undefined) return head;
    const { checkpoints } = this.#names;
    throw new BrokerError(
      'unavailable',
      `The NATS server that leads stream ${checkpoints} is missing messages. Elect another with: nats stream cluster step-down ${checkpoints}`,
    );
  }

  /** Finds out whether a head write that got no answer was stored. */
  async #resolveUncertainHead(): Promise<void> {
    if ((await this.#readHead()) !== this.#writer) throw fencedError();
    this.#isHeadUncertain = false;
  }

  async #writeParts(subject: string, bytes: Buffer): Promise<{ firstSeq: number; lastSeq: number }> {
    const size = Math.min(PART_BYTES_MAX, this.#stream.payloadBytesMax - 1024);
    const count = Math.max(1, Math.ceil(bytes.length / size));
    // The first part is published alone, so that its sequence is the lowest. Each part begins with its 4-byte index, by
    // which readers sort them.
    const publish = (i: number): Promise<number> => {
      const part = Buffer.allocUnsafeSlow(4 + Math.min(size, bytes.length - i * size));
      part.writeUInt32LE(i);
      bytes.copy(part, 4, i * size, (i + 1) * size);
      return publishWithRetries(() => this.#stream.publish(subject, part, {}));
    };
    try {
      const firstSeq = await publish(0);
      let lastSeq = firstSeq;
      for (let i = 1; i < count; i += PARTS_IN_FLIGHT) {
        const batch = Array.from({ length: Math.min(PARTS_IN_FLIGHT, count - i) }, (_, k) => publish(i + k));
        lastSeq = Math.max(lastSeq, ...(await Promise.all(batch)));
      }
      return { firstSeq, lastSeq };
    } catch (error) {
      // No head lists these parts yet, so they are safe to remove.
      await this.#stream.purge(subject).catch(() => undefined);
      throw new BrokerError('unavailable', 'Failed to write the checkpoint to NATS', { cause: error });
    }
  }

  /**
   * Rejects unless the head is known to be stored. It may be stored even then, so the caller must keep the parts that
   * it lists.
   */
  async #writeHead(known: readonly Manifest[], isSecond = false): Promise<void> {
    const head: Head = {
      writer: this.#writer,
      known,
      identity: this.#identity,
      ...(isSecond && { isSecond }),
    };
    const payload = Buffer.from(JSON.stringify(head));
    this.#isHeadUncertain = true;
    for (let tries = 1; ; tries++) {
      try {
        const expected = { lastSubjectSeq: this.#headSeq };
        this.#headSeq = await this.#stream.publish(this.#names.head, payload, expected);
        break;
      } catch (error) {
        const found = await this.#stream.last(this.#names.head).catch((lookupError: unknown) => {
          throw new BrokerError('unavailable', 'Failed to write the checkpoint to NATS', {
            cause: lookupError,
          });
        });
        if (found !== undefined && Buffer.compare(found.payload, payload) === 0) {
          this.#headSeq = found.seq;
          break;
        }
        // A newer head is another leader's. An older head only shows that the server is behind.
        if ((found?.seq ?? 0) > this.#headSeq) throw fencedError(error);
        if (tries >= TRIES)
          throw new BrokerError('unavailable', 'Failed to write the checkpoint to NATS', { cause: error });
        await this.#pause();
      }
    }
    this.#isHeadUncertain = false;
  }

  async #readParts(manifest: Manifest): Promise<Buffer | undefined> {
    const subject = this.#names.checkpoint(manifest.id);
    const parts = new Map<number, Uint8Array>();
    try {
      const range = { from: manifest.firstSeq, to: manifest.lastSeq };
      await readRange({ stream: this.#stream, clock: this.#clock }, range, (message) => {
        if (message.subject !== subject) return;
        const part = Buffer.from(message.payload);
        parts.set(part.readUInt32LE(0), part.subarray(4));
      });
    } catch (error) {
      if (error instanceof BrokerError && error.kind === 'unavailable') throw error;
      return undefined;
    }
    const sorted = [...parts.keys()].sort((a, b) => a - b).map((i) => parts.get(i) as Uint8Array);
    const bytes = Buffer.concat(sorted);
    return bytes.length === manifest.bytes && crc32(bytes) === manifest.crc ? bytes : undefined;
  }
}

/** Epochs rise with each leader, so an id is never reused and shows which leader wrote the checkpoint. */
function idOf(writer: number, count: number): string {
  return `${writer}-${count}`;
}

function writerOf(id: string): number {
  return Number(id.split('-', 1)[0]);
}

/**
 * Retries a publish whose outcome is unknown. A part that is stored twice does no harm, because it carries its index.
 */
async function publishWithRetries(publish: () => Promise<number>): Promise<number> {
  for (let tries = 1; ; tries++) {
    try {
      return await publish();
    } catch (error) {
      if (tries >= TRIES || !(error instanceof PublishError) || error.failure !== 'unknown') throw error;
    }
  }
}

function fencedError(cause?: unknown): BrokerError {
  return new BrokerError('unavailable', 'Another leader has written a newer checkpoint', { cause });
}

/** The bytes that are copied and checksummed in one turn. */
const JOIN_STEP_BYTES = 8 << 20;

async function joinParts(parts: readonly Uint8Array[]): Promise<{ bytes: Buffer; crc: number }> {
  const bytes = Buffer.allocUnsafeSlow(parts.reduce((sum, part) => sum + part.length, 0));
  let crc = 0;
  let at = 0;
  let pausedAt = 0;
  for (const part of parts) {
    if (part.length === 0) continue;
    bytes.set(part, at);
    crc = crc32(part, crc);
    at += part.length;
    if (at - pausedAt < JOIN_STEP_BYTES) continue;
    pausedAt = at;
    await nextTurn();
  }
  return { bytes, crc };
}
