import { gzipSync } from 'node:zlib';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { CoreRig } from '../../../../test/support/kafka/core-rig.ts';
import { scaled, seedOr } from '../../../../test/support/harness/switches.ts';
import { SeededIds } from '../../../base/ids.ts';
import { EventIndex } from '../../../core/log/event-index.ts';
import { recordAtTime } from '../records/offsets.ts';
import { KEY_TAG } from '../records/tags.ts';
import { wireBatchOf } from '../records/wire-batches.ts';
import { channelOf } from '../topics/names.ts';
import { buildBatch, type NewRecord } from '../wire/batch/build.ts';
import { AT, BATCH_HEADER_BYTES, hasValidCrc, readBatchHeader, updateCrc } from '../wire/batch/header.ts';
import { readRecords } from '../wire/batch/records.ts';
import { Compactor } from './compactor.ts';

const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;
const channel = channelOf('t');

/** `a=1` is a value, and `a` a tombstone. */
function recordOf(text: string): NewRecord {
  const [key = '', value] = text.split('=');
  return { key: Buffer.from(key), value: value === undefined ? null : Buffer.from(value) };
}

function formatRecord(key: Uint8Array | null, value: Uint8Array | null): string {
  return [key ?? Buffer.from('none'), ...(value === null ? [] : [value])]
    .map((one) => Buffer.from(one).toString())
    .join('=');
}

class Rig extends CoreRig {
  compactor!: Compactor;
  keyBytesMax: number | undefined;

  begin(): void {
    this.compactor = new Compactor(this.config, this.context, this.keyBytesMax);
  }

  async crash(): Promise<void> {
    const image = this.journal.crash();
    await this.compactor.stop();
    await this.open(image);
    this.begin();
  }

  async write(...batches: string[]): Promise<void> {
    await Promise.all(batches.map((batch) => this.append('t', batch.split(' ').map(recordOf))));
  }

  async batches() {
    const { start } = (await this.broker.batches.describe({ channel })).offsets;
    return (
      await this.broker.batches.read({
        channel,
        offset: start,
        maxBytes: Infinity,
        atLeastOne: true,
        committedOnly: false,
      })
    ).batches;
  }

  /** With the aborted and open records and the markers. */
  async stored(): Promise<string[]> {
    return (await this.batches()).flatMap((batch) => {
      if (batch.kind === 'commit' || batch.kind === 'abort') return `${batch.offset}:${batch.kind}`;
      const bytes = wireBatchOf(batch);
      expect(hasValidCrc(bytes)).toBe(true);
      return Array.from(
        readRecords(bytes),
        ({ offset, key, value }) => `${offset}:${formatRecord(key, value)}`,
      );
    });
  }

  async after(ms: number): Promise<string[]> {
    await this.advance(ms);
    return this.stored();
  }
}

async function start(configs: Record<string, string> = {}, keyBytesMax?: number): Promise<Rig> {
  const rig = await new Rig().open();
  rig.keyBytesMax = keyBytesMax;
  rig.begin();
  await rig.topics.create(rig.broker, { name: 't', configs: { 'cleanup.policy': 'compact', ...configs } });
  onTestFinished(() => rig.compactor.stop());
  return rig;
}

function gzipped(records: readonly NewRecord[], level = 6): Buffer {
  const plain = buildBatch(records);
  const batch = Buffer.concat([
    plain.subarray(0, BATCH_HEADER_BYTES),
    gzipSync(plain.subarray(BATCH_HEADER_BYTES), { level }),
  ]);
  batch.writeInt16BE(1, AT.attributes);
  batch.writeInt32BE(batch.length - AT.partitionLeaderEpoch, AT.length);
  updateCrc(batch);
  return batch;
}

describe('when records are compacted', () => {
  it.each([
    [{}, 5 * MINUTE_MS],
    [{ 'segment.ms': '20000' }, 20_000],
    [{ 'max.compaction.lag.ms': '30000' }, 30_000],
    [{ 'segment.ms': '1', 'min.compaction.lag.ms': String(DAY_MS) }, DAY_MS],
  ])('with %o, after %i ms', async (configs, ageMs) => {
    const rig = await start(configs);
    await rig.write('a=1 b=1', 'a=2');
    expect(await rig.after(ageMs - 1_000)).toHaveLength(3);
    expect(await rig.after(1_000)).toEqual(['1:b=1', '2:a=2']);
  });

  it('at once if segment.bytes follow them', async () => {
    const rig = await start({ 'segment.bytes': String(2 ** 20) });
    await rig.write('a=1', 'a=2', `b=${'x'.repeat(2 ** 20)}`, 'a=3');
    expect((await rig.after(15_000)).map((text) => text.slice(0, 5))).toEqual(['1:a=2', '2:b=x', '3:a=3']);
  });

  it('only above the dirty ratio or the longest lag, and without reading until then', async () => {
    const rig = await start({ 'max.compaction.lag.ms': String(DAY_MS) });
    await rig.write('a=1', 'b=1', 'c=1');
    await rig.advance(5 * MINUTE_MS);
    await rig.write('a=2');
    rig.reads = 0;
    for (let i = 0; i < 5; i++) expect(await rig.after(5 * MINUTE_MS)).toHaveLength(4);
    expect(rig.reads).toBe(0);
    expect(await rig.after(DAY_MS)).toEqual(['1:b=1', '2:c=1', '3:a=2']);
  });

  it('never in a topic that only deletes, until its policy changes', async () => {
    const rig = await start({ 'cleanup.policy': 'delete' });
    await rig.write('a=1', 'a=2');
    expect(await rig.after(DAY_MS)).toHaveLength(2);
    await rig.topics.update(rig.broker, 't', () => ({ configs: { 'cleanup.policy': 'compact,delete' } }));
    expect(await rig.after(MINUTE_MS)).toEqual(['1:a=2']);
    expect(await rig.after(7 * DAY_MS)).toEqual([]);
  });
});

describe('what is kept', () => {
  it('a tombstone, for delete.retention.ms after its value has gone', async () => {
    const rig = await start();
    await rig.write('a=1 b=1', 'a');
    expect(await rig.after(3 * DAY_MS)).toEqual(['1:b=1', '2:a']);
    expect(await rig.after(DAY_MS - 1_000)).toEqual(['1:b=1', '2:a']);
    await rig.write('c=1');
    expect(await rig.after(1_000)).toEqual(['1:b=1', '3:c=1']);
    expect(rig.events.drops.get('compacted')).toBe(2);
    await rig.advance(DAY_MS);
    rig.reads = 0;
    await rig.advance(DAY_MS);
    expect(rig.reads).toBe(0);
  });

  it('the last record of a partition, until another follows', async () => {
    const rig = await start({ 'min.cleanable.dirty.ratio': '0' });
    await rig.write('a=1 b=1', 'a b');
    await rig.advance(DAY_MS);
    expect(await rig.after(3 * DAY_MS)).toEqual(['3:b']);
    await rig.write('c=1');
    expect(await rig.after(DAY_MS)).toEqual(['4:c=1']);
  });

  it('at least retention.bytes', async () => {
    const rig = await start({ 'cleanup.policy': 'delete', 'retention.bytes': '10000' });
    for (const size of [6_000, 6_000, 6_000, ...Array<number>(200).fill(10)]) {
      await rig.write(`k=${'x'.repeat(size)}`);
      const batches = await rig.batches();
      const bytes = batches.reduce((sum, { body }) => sum + body.length, 0);
      if (batches[0]!.offset > 0) expect(bytes).toBeGreaterThanOrEqual(10_000);
      expect(bytes - batches[0]!.body.length).toBeLessThan(20_000);
      expect(rig.events.drops.get('log-retention')).toBe(batches[0]!.offset);
    }
  });

  it("other protocols' messages by their key, and all without one", async () => {
    const rig = await start();
    await rig.write('a=1');
    for (const key of [undefined, 'a', undefined, 'a'])
      await rig.broker.append([
        { channel, body: Buffer.from('m'), tags: new Map(key === undefined ? [] : [[KEY_TAG, key]]) },
      ]);
    expect(await rig.after(DAY_MS)).toEqual(['1:none=m', '3:none=m', '4:a=m']);
  });

  it('long keys that differ only at their end', async () => {
    const rig = await start();
    await rig.write(...['a=1', 'b=1', 'a=2'].map((text) => 'k'.repeat(2_000) + text));
    expect((await rig.after(DAY_MS)).map((text) => text.replaceAll('k', ''))).toEqual(['1:b=1', '2:a=2']);
  });

  it('the compression, offsets, timestamps and headers of a partly kept batch', async () => {
    const rig = await start();
    const headers = [{ name: 'h', value: null }];
    const records = ['a', 'b', 'c'].map((key, i) => ({
      ...recordOf(`${key}=${'x'.repeat(9_000)}`),
      timestamp: 100 + i,
      headers,
    }));
    await rig.append('t', records, { body: gzipped(records) });
    await rig.write('a=2 c=2');
    await rig.advance(DAY_MS);
    const bytes = wireBatchOf((await rig.batches())[0]!);
    expect(readBatchHeader(bytes)).toMatchObject({
      compression: 'gzip',
      lastOffsetDelta: 2,
      maxTimestamp: 101,
      batchBytes: bytes.length,
    });
    expect([...readRecords(bytes)]).toEqual([{ ...records[1], offset: 1 }]);
    expect(bytes.length).toBeLessThan(200);
  });

  it('a batch that would outgrow max.message.bytes, with the tombstones of its values', async () => {
    const rig = await start({ 'max.message.bytes': '100' });
    // Only the highest level finds this repetition, among the many shorter matches before it.
    const ids = new SeededIds(1);
    const noise = Buffer.from(ids.bytes(20_000).map((byte) => 97 + (byte & 1))).toString();
    const records = ['a=1', `b=${noise.repeat(20)}`].map(recordOf);
    await rig.append('t', records, { body: gzipped(records, 9) });
    await rig.write('a');
    await rig.advance(DAY_MS);
    expect((await rig.after(2 * DAY_MS)).map((text) => text.slice(0, 3))).toEqual(['0:a', '1:b', '2:a']);
  });
});

it('finds the highest timestamp that is left, also after a crash', async () => {
  const rig = await start();
  const at = (text: string, timestamp: number) => ({ ...recordOf(text), timestamp });
  await rig.append('t', [at('a=1', 900), at('b=1', 100)], { maxTime: 900 });
  await rig.append('t', [at('a=2', 500)], { maxTime: 500 });
  await rig.advance(DAY_MS);
  expect(await recordAtTime(rig.broker.batches, channel, 'latest')).toMatchObject({ offset: 2 });
  await rig.crash();
  expect(await recordAtTime(rig.broker.batches, channel, 'latest')).toMatchObject({ offset: 2 });
});

it('frees the journal and the index', async () => {
  const push = vi.spyOn(EventIndex.prototype, 'push');
  const rig = await start();
  await rig.write('first=1');
  const index = push.mock.contexts.at(-1) as EventIndex;
  push.mockRestore();
  for (let round = 0; round < 20; round++)
    await rig.write(...Array.from({ length: 500 }, (_, i) => `k${i % 10}=${'x'.repeat(200)}`));
  const extents = rig.journal.extents().length;
  expect([index.size, extents > 30]).toEqual([10_001, true]);
  expect(await rig.after(DAY_MS)).toHaveLength(11);
  for (let i = 0; i < 4; i++) await rig.broker.checkpoint();
  expect(index.size).toBe(11);
  expect(rig.journal.extents().length).toBeLessThan(extents / 4);
});

describe('against a model', () => {
  interface Written {
    readonly offset: number;
    readonly key: string;
    readonly text: string;
    state: 'open' | 'committed' | 'aborted';
    readonly producerId: number;
  }

  /** What a consumer that reads these records in order ends up with. */
  function tableOf(records: readonly Written[]) {
    const latest = new Map(records.filter(({ state }) => state === 'committed').map((one) => [one.key, one]));
    return [...latest.values()].filter(({ text }) => text.includes('=')).sort((a, b) => a.offset - b.offset);
  }

  const seeds = Array.from({ length: scaled(25) }, (_, i) => seedOr(1) + i);
  it.each(seeds)('keeps the latest committed values through failures and crashes (seed %i)', async (seed) => {
    const ids = new SeededIds(seed);
    const random = (below: number): number => ids.bytes(1)[0]! % below;
    // The smaller budgets hold one or two keys.
    const rig = await start(
      { 'min.cleanable.dirty.ratio': '0', 'delete.retention.ms': '60000' },
      [1, 200, 1e6][seed % 3],
    );
    const written: Written[] = [];
    const sequences = [0, 0];
    let end = 0;
    const finish = async (producerId: number, kind: 'commit' | 'abort'): Promise<void> => {
      await rig.append('t', [], { kind, producerId, body: new Uint8Array(0) });
      end++;
      for (const one of written)
        if (one.producerId === producerId && one.state === 'open')
          one.state = kind === 'commit' ? 'committed' : 'aborted';
    };
    const write = async (producerId: number): Promise<void> => {
      const added = Array.from({ length: 1 + random(4) }, (): Written => {
        const [key, offset] = [`k${random(6)}`, end++];
        return {
          offset,
          key,
          text: random(4) === 0 ? key : `${key}=${offset}`,
          producerId,
          state: producerId < 0 ? 'committed' : 'open',
        };
      });
      written.push(...added);
      const records = added.map(({ text }) => recordOf(text));
      if (producerId < 0) await rig.append('t', records, random(2) === 0 ? { body: gzipped(records) } : {});
      else {
        await rig.append('t', records, {
          kind: 'transactional',
          producerId,
          firstSequence: sequences[producerId]!,
        });
        sequences[producerId]! += added.length;
      }
    };
    const check = async (): Promise<void> => {
      const stored = new Set(await rig.stored());
      const left = written.filter(({ offset, text }) => stored.delete(`${offset}:${text}`));
      expect([...stored].filter((text) => !/commit|abort/.test(text))).toEqual([]);
      const stable = written.find(({ state }) => state === 'open')?.offset ?? end;
      const isStable = ({ offset }: Written): boolean => offset < stable;
      expect(tableOf(left.filter(isStable))).toEqual(tableOf(written.filter(isStable)));
      expect(left.filter((one) => !isStable(one))).toEqual(written.filter((one) => !isStable(one)));
      const visible = (await rig.committed('t')).map((text) => parseInt(text));
      expect(visible).toEqual(
        left.filter((one) => isStable(one) && one.state === 'committed').map(({ offset }) => offset),
      );
    };
    for (let step = 0; step < 60; step++) {
      const choice = random(12);
      if (choice < 6) await write(random(3) - 1);
      else if (choice < 8) await finish(random(2), random(2) === 0 ? 'commit' : 'abort');
      else {
        rig.writesLeft = random(3) === 0 ? random(3) : Infinity;
        rig.losesAnswers = random(2) === 0;
        await rig.advance(random(8) * MINUTE_MS);
        if (random(5) === 0) await rig.crash();
        await check();
      }
    }
    rig.writesLeft = Infinity;
    for (const producerId of [0, 1]) await finish(producerId, 'abort');
    for (let i = 0; i < 3; i++) await rig.advance(DAY_MS);
    await check();
    const table = tableOf(written);
    const stored = await rig.stored();
    expect(stored.pop()).toBe(`${end - 1}:abort`);
    expect(stored.filter((text) => !text.endsWith('commit'))).toEqual(
      table.map(({ offset, text }) => `${offset}:${text}`),
    );
    expect(stored.length - table.length).toBeLessThanOrEqual(
      table.filter(({ producerId }) => producerId >= 0).length,
    );
    expect(rig.log.lines.filter(({ message }) => message.includes('compact a Kafka'))).toEqual([]);
  });
});
