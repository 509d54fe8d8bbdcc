import { Duplex } from 'node:stream';
import { expect, it } from 'vitest';
import { writeOutput, writePieces } from './socket-memory.ts';

it('copies a small chunk out of its large buffer only if it has to wait for the client', () => {
  const written: Buffer[] = [];
  let finishWrite = (): void => undefined;
  const stream = new Duplex({
    write(chunk: Buffer, _encoding, done) {
      written.push(chunk);
      finishWrite = done;
    },
  });
  const large = Buffer.alloc(64 * 1024, 'ab');
  writeOutput(stream, large.subarray(0, 1));
  writeOutput(stream, large.subarray(1, 2));
  finishWrite();
  expect(written.map((chunk) => [String(chunk), chunk.buffer.byteLength])).toEqual([
    ['a', large.length],
    ['b', 1],
  ]);
});

it('copies the waiting pieces of an answer only if together they are a small part of their buffer', () => {
  const written: Buffer[] = [];
  const stream = new Duplex({
    writableHighWaterMark: 1,
    writev(chunks, done) {
      written.push(...chunks.map(({ chunk }) => chunk as Buffer));
      done();
    },
  });
  const page = Buffer.alloc(64 * 1024, 'page');
  const batches = Array.from({ length: 64 }, (_, i) => page.subarray(i * 1024, (i + 1) * 1024));
  const pieces = [...batches, Buffer.alloc(64 * 1024, 'end').subarray(0, 3)];
  stream.cork();
  writePieces(stream, pieces);
  stream.uncork();
  expect(Buffer.concat(written).equals(Buffer.concat(pieces))).toBe(true);
  expect(written.map(({ buffer }) => buffer.byteLength)).toEqual([...batches.map(() => page.length), 3]);
});

it('reports the write of an answer once, after its last piece', async () => {
  let text = '';
  const stream = new Duplex({
    write(chunk: Buffer, _encoding, done) {
      text += String(chunk);
      setImmediate(done);
    },
  });
  const reports: string[] = [];
  writePieces(stream, [Buffer.from('a'), Buffer.from('b'), Buffer.from('c')], () => reports.push(text));
  await new Promise((ended) => stream.end(ended));
  expect(reports).toEqual(['abc']);
});
