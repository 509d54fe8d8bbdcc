import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { randomFrom } from '../../../test/support/harness/random.ts';
import { SimulatedConnection, SimulatedStream } from '../../../test/support/simulated/stream.ts';
import { withCompression } from './compression.ts';
import { PublishError, type FencedStream } from './stream.ts';

const text = (bytes: number): Buffer => Buffer.alloc(bytes, 'an order and its items ');
const noise = (bytes: number): Buffer => createHash('shake256', { outputLength: bytes }).digest();

/** Opens a stream that stores messages in the order of the calls, as one NATS connection does. */
function open(
  writes = true,
  stored = new SimulatedStream(),
): { stream: FencedStream; stored: SimulatedStream } {
  const connection = new SimulatedConnection({
    stream: stored,
    clock: new SystemClock(),
    random: randomFrom(1),
  });
  connection.publish = async (subject, payload, expected) => {
    const seq = stored.offer(subject, payload, expected);
    if (seq === undefined) throw new PublishError('conflict', 'refused');
    return seq;
  };
  return { stream: withCompression(connection, writes), stored };
}

const sizesOf = ({ messages }: SimulatedStream): number[] =>
  messages.map(({ payload }) => payload.byteLength);

describe('a stream with compression', () => {
  it('stores large and small messages in call order, and returns them from get, next and last', async () => {
    const { stream, stored } = open();
    const payloads = [text(500_000), text(10), text(40_000), noise(40_000), text(0), text(1000)];
    const seqs = await Promise.all(payloads.map((one, i) => stream.publish(`s.${i}`, one, { lastSeq: i })));
    expect(seqs).toEqual([1, 2, 3, 4, 5, 6]);
    expect(sizesOf(stored).map((size, i) => size < (payloads[i]?.length ?? 0))).toEqual([
      true,
      false,
      true,
      false,
      false,
      false,
    ]);
    const reader = open(false, stored).stream;
    for (const [i, payload] of payloads.entries()) {
      for (const found of [await reader.get(i + 1), await reader.next(i + 1), await reader.last(`s.${i}`)])
        expect(Buffer.compare(found?.payload ?? text(1), payload)).toBe(0);
    }
  });

  it('passes on a rejection and publishes the next message', async () => {
    const { stream } = open();
    const [refused, next] = [
      stream.publish('s', text(40_000), { lastSeq: 7 }),
      stream.publish('s', text(1), {}),
    ];
    await expect(refused).rejects.toMatchObject({ failure: 'conflict' });
    expect(await next).toBe(1);
  });

  it('skips 16 messages after one that does not shrink', async () => {
    const { stream, stored } = open();
    await stream.publish('s', noise(40_000), {});
    for (let i = 0; i < 17; i++) await stream.publish('s', text(40_000), {});
    expect(sizesOf(stored).findIndex((size) => size < 40_000)).toBe(17);
  });

  it('compresses nothing when compression is off', async () => {
    const { stream, stored } = open(false);
    await stream.publish('s', text(40_000), {});
    expect(sizesOf(stored)).toEqual([40_000]);
  });

  it('returns a damaged message unchanged, and never decompresses beyond the declared size', async () => {
    const { stream, stored } = open();
    await stream.publish('s', text(40_000), {});
    const whole = Buffer.from(stored.messages[0]?.payload ?? []);
    const smaller = Buffer.from(whole);
    smaller.writeUInt32LE(100, 4);
    for (const damaged of [whole.subarray(0, -3), smaller]) {
      const seq = await stream.publish('s', damaged, {});
      expect(Buffer.compare((await stream.get(seq))?.payload ?? whole, damaged)).toBe(0);
    }
  });
});
