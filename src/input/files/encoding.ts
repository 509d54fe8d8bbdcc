import { isUtf8 } from 'node:buffer';
import { ContentError, lineAt } from './problem.ts';

/** Bytes that are examined to recognize UTF-16 without a byte order mark. */
const SAMPLE_BYTES = 512;

/**
 * Either a UTF-8 sequence that is too unlikely to be Windows-1252 text, or a single byte above ASCII. Other two-byte sequences
 * are left out because they do occur in such text: `ß“` is valid UTF-8.
 */
const NON_ASCII = /[\xc2\xc3][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[\x80-\xff]/g;

/**
 * The text of a file in UTF-8, UTF-16 or Windows-1252, without a byte order mark and with `\n` as its line ending.
 * Throws ContentError when the bytes are not text in one of these encodings.
 */
export function decodeText(bytes: Buffer): string {
  // A ZIP archive has the name of its first entry at byte 30.
  if (bytes.toString('latin1', 0, 2) === 'PK' && bytes.toString('latin1', 30, 36) === 'tfplan')
    throw new ContentError(
      "the file is Terraform's binary plan. Import the output of `terraform show -json FILE`",
    );
  const text = decode(bytes)
    .replace(/^\ufeff+/, '')
    .replace(/\r+\n?/g, (ending) => (ending.endsWith('\n') ? '\n' : '\n'.repeat(ending.length)));
  const nul = text.indexOf('\0');
  if (nul < 0) return text;
  throw new ContentError(
    "the file contains NUL bytes, so it is binary, UTF-32, or a mix of encodings (PowerShell's >> appends UTF-16). " +
      'Save it as UTF-8',
    lineAt(text, nul),
  );
}

function decode(bytes: Buffer): string {
  const order = utf16OrderOf(bytes);
  if (order !== undefined) return decodeUtf16(bytes, order);
  if (isUtf8(bytes)) return bytes.toString('utf8');
  // Line by line, because a UTF-8 file may have been edited with a program that writes Windows-1252.
  return bytes.toString('latin1').replace(/[^\n]+/g, decodeLine);
}

function decodeLine(latin1: string): string {
  const line = Buffer.from(latin1, 'latin1');
  if (isUtf8(line)) return line.toString('utf8');
  return latin1.replace(NON_ASCII, (found) => {
    const bytes = Buffer.from(found, 'latin1');
    if (isUtf8(bytes)) return bytes.toString('utf8');
    return new TextDecoder('windows-1252').decode(bytes);
  });
}

type ByteOrder = 'little' | 'big';

/** Without a byte order mark, UTF-16 shows in its ASCII characters: every second byte is zero. */
function utf16OrderOf(bytes: Buffer): ByteOrder | undefined {
  if (bytes[0] === 0xff && bytes[1] === 0xfe) return 'little';
  if (bytes[0] === 0xfe && bytes[1] === 0xff) return 'big';
  const units = Math.min(bytes.length, SAMPLE_BYTES) >> 1;
  let little = 0;
  let big = 0;
  for (let unit = 0; unit < units; unit++) {
    const [first, second] = [bytes[2 * unit], bytes[2 * unit + 1]];
    if (first !== 0 && second === 0) little++;
    if (first === 0 && second !== 0) big++;
  }
  // UTF-8 text with an appended UTF-16 part has no zero in its first bytes, and must be reported as a mix.
  const beginsAsUtf8 = bytes.subarray(0, 8).every((byte) => byte !== 0 && byte < 0x80);
  if (beginsAsUtf8 || Math.max(little, big) * 4 <= units) return undefined;
  return little > big ? 'little' : 'big';
}

function decodeUtf16(bytes: Buffer, order: ByteOrder): string {
  // A Unix tool may have added a one-byte line ending.
  const whole = bytes.length % 2 === 1 && bytes.at(-1) === 0x0a ? bytes.subarray(0, -1) : bytes;
  if (whole.length % 2 === 1)
    throw new ContentError('the file begins as UTF-16 but is cut off or mixes encodings. Save it as UTF-8');
  return (order === 'little' ? whole : Buffer.from(whole).swap16()).toString('utf16le');
}
