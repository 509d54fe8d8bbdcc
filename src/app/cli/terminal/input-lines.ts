import { isUtf8 } from 'node:buffer';
import { decodeText } from '../../../input/files/encoding.ts';

const NEWLINE = 0x0a;

/**
 * The non-empty lines of text in UTF-8, UTF-16 or Windows-1252, without line endings or a byte order mark. Input is decoded as it
 * arrives, except for UTF-16, which is read to its end first. `onConverted` is called for input that is not UTF-8. Throws
 * ContentError for input that is not text.
 */
export async function* linesOf(
  input: AsyncIterable<Buffer> | Iterable<Buffer>,
  onConverted?: () => void,
): AsyncGenerator<string> {
  let pending: Buffer[] = [];
  let isUtf16: boolean | undefined;
  for await (const chunk of input) {
    pending.push(chunk);
    if (isUtf16 === true || !chunk.includes(NEWLINE)) continue;
    const bytes = Buffer.concat(pending);
    isUtf16 ??= beginsAsUtf16(bytes);
    if (isUtf16) continue;
    const end = bytes.lastIndexOf(NEWLINE) + 1;
    pending = [bytes.subarray(end)];
    yield* split(bytes.subarray(0, end), false, onConverted);
  }
  const rest = Buffer.concat(pending);
  yield* split(rest, isUtf16 ?? beginsAsUtf16(rest), onConverted);
}

/** Whether the input begins with a UTF-16 byte order mark, or with an ASCII character in UTF-16. */
function beginsAsUtf16(bytes: Buffer): boolean {
  const start = bytes.subarray(0, 2);
  return start.includes(0) || (start.includes(0xff) && start.includes(0xfe));
}

/** Valid UTF-8 is not passed to `decodeText`, so that a body may contain control characters. */
function split(bytes: Buffer, isUtf16: boolean, onConverted?: () => void): readonly string[] {
  const isUnchanged = !isUtf16 && isUtf8(bytes);
  const text = isUnchanged ? bytes.toString('utf8') : decodeText(bytes);
  if (!isUnchanged) onConverted?.();
  return text
    .split('\n')
    .map((line) => line.replace(/^\ufeff|\r$/g, ''))
    .filter((line) => line !== '');
}
