import { ContentError, lineAt } from './problem.ts';

/** It drops a byte order mark at the start. */
const UTF8 = new TextDecoder('utf-8', { fatal: true });

export const NOT_UTF8 =
  'the file is not UTF-8 text. Save it as UTF-8. In Windows PowerShell, whose > writes UTF-16, run ' +
  '`(Get-Content FILE) | Set-Content -Encoding utf8 FILE`';

/** Undefined unless the bytes are UTF-8 text. Text has no NUL, which is all that sets UTF-16 without a byte order mark apart from UTF-8. */
export function tryDecodeUtf8(bytes: Buffer): string | undefined {
  if (bytes.includes(0)) return undefined;
  try {
    return UTF8.decode(bytes);
  } catch {
    return undefined;
  }
}

/** The text with its line endings as they are. Throws ContentError with the first line that is not UTF-8 text. */
export function decodeUtf8(bytes: Buffer): string {
  const text = tryDecodeUtf8(bytes);
  if (text !== undefined) return text;
  const damaged = bytes.toString();
  throw new ContentError(NOT_UTF8, lineAt(damaged, damaged.search(/[\0\ufffd]/)));
}

/** The text of a UTF-8 file, with `\n` as its line ending. Throws ContentError. */
export function decodeText(bytes: Buffer): string {
  // A ZIP archive has the name of its first entry at byte 30.
  if (bytes.toString('latin1', 0, 2) === 'PK' && bytes.toString('latin1', 30, 36) === 'tfplan')
    throw new ContentError(
      "the file is Terraform's binary plan. Import the output of `terraform show -json FILE`",
    );
  return decodeUtf8(bytes).replace(/\r+\n?/g, (ending) =>
    ending.endsWith('\n') ? '\n' : '\n'.repeat(ending.length),
  );
}
