import { NOT_UTF8, tryDecodeUtf8 } from '../../../input/files/encoding.ts';
import { ContentError } from '../../../input/files/problem.ts';

const NEWLINE = 0x0a;

/** The non-empty lines of UTF-8 text as they arrive, without their line endings. Throws ContentError at the first line that is not such text. */
export async function* linesOf(input: AsyncIterable<Buffer> | Iterable<Buffer>): AsyncGenerator<string> {
  let number = 0;
  for await (const bytes of splitLines(input)) {
    number++;
    const line = tryDecodeUtf8(bytes)?.replace(/\r$/, '');
    if (line === undefined) throw new ContentError(NOT_UTF8, number);
    if (line !== '') yield line;
  }
}

/** `node:readline` would replace invalid bytes, and would end a line at a lone carriage return. */
async function* splitLines(input: AsyncIterable<Buffer> | Iterable<Buffer>): AsyncGenerator<Buffer> {
  let pending: Buffer[] = [];
  for await (const chunk of input) {
    let start = 0;
    for (let end = chunk.indexOf(NEWLINE); end >= 0; end = chunk.indexOf(NEWLINE, start)) {
      yield Buffer.concat([...pending, chunk.subarray(start, end)]);
      pending = [];
      start = end + 1;
    }
    pending.push(chunk.subarray(start));
  }
  yield Buffer.concat(pending);
}
