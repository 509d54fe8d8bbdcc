import { createHash } from 'node:crypto';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { EntryWriter } from '../../../core/records/entry-writer.ts';
import { Arenas } from '../../recent/arenas.ts';
import { DATA } from '../entry.ts';
import { Batch } from './batch.ts';
import { RecentBytes } from '../../recent/recent-bytes.ts';
import type { Segment } from '../segments.ts';

const ARENA_BYTES = 1 << 20;
const RECENT_BYTES = 4 << 20;
const SEGMENT = {} as Segment;

function hash(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex');
}

/** Appends, commits and evicts entries as the journal does, and keeps the views that were read. */
class Scene {
  readonly arenas = new Arenas();
  readonly recent = new RecentBytes(RECENT_BYTES, this.arenas);
  readonly memory = new Set<ArrayBufferLike>();
  readonly writers = [0, 1].map(
    () => new EntryWriter(ARENA_BYTES, (bytes, former) => this.arenas.take(bytes, former)),
  );
  readonly views: { readonly bytes: Uint8Array; readonly hash: string }[] = [];
  readonly entries: { readonly position: number; readonly length: number; readonly hash: string }[] = [];
  #batch = new Batch(SEGMENT, 0, this.recent);
  #fill = 0;

  /** Appends an entry of `size` bytes with one of the writers. With `read`, it also keeps a view of it. */
  append(writer: number, size: number, read: boolean): void {
    const w = this.writers[writer % this.writers.length]!;
    w.begin(size);
    this.#fill = (this.#fill + 1) % 256;
    w.bytes(Buffer.alloc(size, this.#fill));
    const entry = w.take();
    this.memory.add(entry.buffer);
    const position = this.#batch.end;
    this.#batch.add(entry, DATA);
    this.entries.push({ position, length: entry.byteLength, hash: hash(entry) });
    if (read) {
      const bytes = this.recent.view(position, entry.byteLength)!;
      expect(hash(bytes)).toBe(hash(entry));
      this.views.push({ bytes, hash: hash(bytes) });
    }
  }

  /** Everything that is still in memory is what was written. */
  check(): void {
    for (const { position, length, hash: expected } of this.entries) {
      const bytes = this.recent.view(position, length);
      if (bytes !== undefined) expect(hash(bytes)).toBe(expected);
    }
    for (const view of this.views) expect(hash(view.bytes)).toBe(view.hash);
  }

  commit(): void {
    this.#batch = new Batch(SEGMENT, this.#batch.end, this.recent);
    this.recent.trim(this.#batch.start);
  }
}

describe('reused arenas', () => {
  it('never change while a reader holds a view of them', async () => {
    const step = fc.record({
      writer: fc.nat(1),
      size: fc.oneof(fc.integer({ min: 1, max: 5000 }), fc.integer({ min: 100_000, max: 1_500_000 })),
      read: fc.boolean(),
      commit: fc.boolean(),
    });
    await fc.assert(
      fc.property(fc.array(step, { minLength: 20, maxLength: 60 }), (steps) => {
        const scene = new Scene();
        for (const { writer, size, read, commit } of steps) {
          scene.append(writer, size, read);
          if (commit) scene.commit();
        }
        scene.check();
      }),
      { numRuns: 40 },
    );
  });

  it('stay few however much is written, even if small messages are read', () => {
    const scene = new Scene();
    for (let i = 0; i < 20_000; i++) {
      scene.append(0, 2000, i % 7 === 0);
      if (i % 50 === 49) scene.commit();
    }
    expect(scene.memory.size).toBeLessThan(RECENT_BYTES / ARENA_BYTES + 12);
    scene.check();
  });

  it('stay few if a small part of the messages is large', () => {
    const scene = new Scene();
    for (let i = 0; i < 20_000; i++) {
      scene.append(0, i % 200 === 0 ? 20_000 : 2000, i % 200 === 0);
      if (i % 50 === 49) scene.commit();
    }
    expect(scene.memory.size).toBeLessThan(RECENT_BYTES / ARENA_BYTES + 12);
    scene.check();
  });

  it('stay few if large messages are only borrowed', () => {
    const scene = new Scene();
    for (let i = 0; i < 100; i++) {
      scene.append(0, 300_000, false);
      const { position, length, hash: written } = scene.entries[i]!;
      expect(hash(scene.recent.view(position, length, true)!)).toBe(written);
      scene.commit();
    }
    expect(scene.memory.size).toBeLessThan(RECENT_BYTES / ARENA_BYTES + 12);
  });

  it('exclude an arena in which a lost entry follows a written one', () => {
    const arenas = new Arenas();
    const recent = new RecentBytes(0, arenas);
    const arena = arenas.take(ARENA_BYTES, Buffer.alloc(0));
    for (const at of [0, 100]) recent.add(at, arena.subarray(at, at + 100));
    recent.drop(100);
    expect([recent.view(0, 100)?.length, recent.view(100, 100)]).toEqual([100, undefined]);
    const next = arenas.take(ARENA_BYTES, arena);
    recent.trim(100);
    expect(arenas.take(ARENA_BYTES, next) === arena).toBe(false);
  });

  it('exclude an arena from which a large message was read', () => {
    const scene = new Scene();
    for (let i = 0; i < 200; i++) {
      scene.append(0, 300_000, true);
      scene.commit();
    }
    expect(scene.memory.size).toBeGreaterThan(60);
    scene.check();
  });
});
