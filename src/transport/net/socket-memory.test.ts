import { Duplex } from 'node:stream';
import { expect, it } from 'vitest';
import { writeOutput } from './socket-memory.ts';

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
