import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { BULK_LIMITS, BulkInput } from '../../base/memory/bulk-input.ts';
import { paceInput } from './paced-input.ts';
import { inputOf } from './connection-input.ts';

const LARGE = randomBytes(2 << 20);
let now = 0;
let unwrittenBytes = 0;
let bulk: BulkInput;

beforeEach(() => {
  now = performance.now();
  vi.spyOn(performance, 'now').mockImplementation(() => now);
  unwrittenBytes = BULK_LIMITS.unwrittenBytesMax;
  bulk = new BulkInput(() => unwrittenBytes);
  return () => void (unwrittenBytes = 0);
});

async function open() {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1').on('error', () => undefined);
  const [socket] = (await once(server, 'connection')) as [Socket];
  server.close();
  paceInput(socket, bulk);
  onTestFinished(() => [client, socket].forEach((one) => one.destroy()));
  return { client, socket };
}

describe('while the journal is behind', () => {
  it('a flood waits in its socket, a small request passes, and the flood then arrives whole', async () => {
    const wait = vi.spyOn(bulk, 'wait');
    const [flood, bystander] = [await open(), await open()];
    const flooded = buffer(flood.socket.pipe(new PassThrough({ highWaterMark: 2 * LARGE.length })));
    flood.client.end(LARGE);
    await expect.poll(() => wait).toHaveBeenCalled();
    bystander.client.end('small');
    expect(String(await buffer(bystander.socket))).toBe('small');
    expect(flood.socket.bytesRead).toBeLessThan(LARGE.length / 8);
    unwrittenBytes = 0;
    expect((await flooded).equals(LARGE)).toBe(true);
  });

  it('a steady sender can catch up after a delay, and a flood loses that right', async () => {
    const { socket } = await open();
    const push = (bytes: number) => {
      socket.emit('data', LARGE.subarray(0, bytes));
      return !socket.isPaused();
    };
    for (let i = 0; i < 100; i++, now += 20) push(10_000);
    now += 1000;
    expect(push(500_000)).toBe(true);
    unwrittenBytes = 0;
    push(LARGE.length);
    unwrittenBytes = BULK_LIMITS.unwrittenBytesMax;
    now += 1000;
    expect(push(500_000)).toBe(false);
  });

  it('a flood of small reads waits too', async () => {
    const { socket } = await open();
    for (let i = 0; i < 1000; i++) socket.emit('data', LARGE.subarray(0, 100));
    expect(inputOf(socket).reasons).toEqual(['bulk-input']);
  });

  it("a socket keeps its order when Node's HTTP server takes it over", async () => {
    const { client, socket } = await open();
    const head = Buffer.from(`PUT / HTTP/1.1\r\nhost: a\r\ncontent-length: ${2 * LARGE.length}\r\n\r\n`);
    socket.emit('data', LARGE);
    expect(inputOf(socket).reasons).toEqual(['bulk-input']);
    inputOf(socket).stopPausing();
    inputOf(socket).putBack(Buffer.concat([head, LARGE]));
    client.write(LARGE);
    const body = await new Promise<Buffer>((resolve) =>
      createHttpServer((request) => resolve(buffer(request))).emit('connection', socket),
    );
    expect(body.equals(Buffer.concat([LARGE, LARGE]))).toBe(true);
  });

  it('a client with many connections gets no more turns than one with few', async () => {
    const order: string[] = [];
    for (const name of ['a1', 'a2', 'a3', 'b1', 'b2']) bulk.wait(name.charAt(0), () => order.push(name));
    unwrittenBytes = 0;
    await expect.poll(() => order).toEqual(['a1', 'b1', 'a2', 'b2', 'a3']);
  });

  it('input still trickles if the store is stuck', async () => {
    const order: string[] = [];
    for (const name of ['first', 'second']) bulk.wait('', () => order.push(name));
    now += BULK_LIMITS.stuckMs + 1;
    await expect.poll(() => order).toEqual(['first']);
  });
});
