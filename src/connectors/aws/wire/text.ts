// SQS accepts tab, line feed, carriage return and every Unicode character except the other control characters, lone
// surrogates, U+FFFE and U+FFFF.
const ILLEGAL = /[^\t\n\r\u0020-\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/u;

// A much cheaper check for text that is known to be ASCII.
// eslint-disable-next-line no-control-regex -- control characters are exactly what is refused
const ILLEGAL_ASCII = /[\u0000-\u0008\u000b\u000c\u000e-\u001f]/;

// Skips printable ASCII, which is all that most bodies have, in half the time of a search.
const PRINTABLE = /[ -~]*/y;

/** Whether SQS accepts the text as a message body or attribute value. `byteLength` is its length in UTF-8, if known. */
export function isLegalText(text: string, byteLength?: number): boolean {
  PRINTABLE.lastIndex = 0;
  PRINTABLE.test(text);
  return !(byteLength === text.length ? ILLEGAL_ASCII : ILLEGAL).test(text.slice(PRINTABLE.lastIndex));
}

const ID = /^[A-Za-z0-9!-/:-@[-`{-~]{1,128}$/;

/** Group, deduplication and receive-attempt ids: 1–128 ASCII letters, digits and punctuation. */
export function isLegalId(text: string): boolean {
  return ID.test(text);
}
