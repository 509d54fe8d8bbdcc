import { expect, it } from 'vitest';
import { ByteWriter } from '../base/bytes.ts';
import { encodeMessage, MessageView } from './message-codec.ts';
import type { Delivery } from './queue-types.ts';
import { unpinDeliveries } from './unpin-deliveries.ts';

const BUFFER_BYTES = 64 * 1024;

/** Deliveries that lie in one buffer, and have been decoded already. */
function batchOf(count: number): Delivery[] {
  const writer = new ByteWriter(BUFFER_BYTES);
  return Array.from({ length: count }, (_, sequence) => {
    const start = writer.length;
    const origin = { protocol: 'test', bytes: Buffer.from('origin') };
    encodeMessage(writer, { body: Buffer.from(`job ${sequence}`), origin }, 1, sequence);
    const message = new MessageView(writer.buffer.subarray(start, writer.length), new Map());
    expect(message.origin?.protocol).toBe('test');
    return { sequence, message } as unknown as Delivery;
  });
}

it('copies a few deliveries out of their large buffer', () => {
  const deliveries = batchOf(2);
  unpinDeliveries(deliveries);
  for (const { sequence, message } of deliveries) {
    expect(String(message.body)).toBe(`job ${sequence}`);
    expect(message.body.buffer.byteLength).toBeLessThan(100);
    expect(message.origin?.bytes.buffer).toBe(message.body.buffer);
  }
});

it('leaves a batch alone that takes up a good part of its buffer', () => {
  const deliveries = batchOf(16);
  unpinDeliveries(deliveries);
  expect(deliveries.every(({ message }) => message.body.buffer.byteLength === BUFFER_BYTES)).toBe(true);
});
