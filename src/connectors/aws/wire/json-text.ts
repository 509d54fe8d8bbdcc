/* UTF-8 as the content of a JSON string (RFC 8259 section 7), without becoming a string: four bytes a step where nothing is escaped. */

const STEP_BYTES = 16 * 1024;
/** The longest escape of one byte, such as `\u001f`. */
const ESCAPE_BYTES_MAX = 6;
const HIGH_BITS = 0x80808080 | 0;
const BACKSLASH = 0x5c;
const LETTER_U = 0x75;

const IN = Buffer.allocUnsafeSlow(STEP_BYTES);
const IN_WORDS = new Int32Array(IN.buffer);
const OUT = Buffer.allocUnsafeSlow(STEP_BYTES * ESCAPE_BYTES_MAX);
const IN_VIEW = new DataView(IN.buffer);
const OUT_VIEW = new DataView(OUT.buffer);

/** For each byte, the letter after the backslash of its escape, or 0 if it needs no escape. */
const ESCAPES = Uint8Array.from({ length: 256 }, (_, byte) => {
  const written = JSON.stringify(String.fromCharCode(byte));
  return written[1] === '\\' ? written.charCodeAt(2) : 0;
});

/**
 * Sets a high bit if one of four bytes is a control character, a quote or a backslash, because the subtraction borrows
 * at that byte.
 */
function special(four: number): number {
  return (
    ((four - 0x20202020) | ((four ^ 0x22222222) - 0x01010101) | ((four ^ 0x5c5c5c5c) - 0x01010101)) & ~four
  );
}

/** Copies the chunk that starts at `from`, and returns its length. */
function load(text: Uint8Array, from: number): number {
  const step = text.length <= STEP_BYTES ? text : text.subarray(from, from + STEP_BYTES);
  IN.set(step);
  return step.length;
}

/** Whether the text is ASCII that needs no escaping in a JSON string. */
export function isPlainJson(text: Uint8Array): boolean {
  for (let from = 0; from < text.length; from += STEP_BYTES) {
    let length = load(text, from);
    while ((length & 7) !== 0) IN[length++] = LETTER_U;
    let marks = 0;
    for (let at = 0; at < length >> 2; at += 2) {
      const first = IN_WORDS[at] as number;
      const second = IN_WORDS[at + 1] as number;
      marks |= special(first) | first | special(second) | second;
    }
    if ((marks & HIGH_BITS) !== 0) return false;
  }
  return true;
}

/** Escapes the text as `JSON.stringify` does, without the surrounding quotes. */
export function escapeJson(text: Uint8Array): Buffer {
  if (text.length <= STEP_BYTES) return escapeStep(load(text, 0));
  const steps: Buffer[] = [];
  for (let from = 0; from < text.length; from += STEP_BYTES) steps.push(escapeStep(load(text, from)));
  return Buffer.concat(steps);
}

function escapeStep(length: number): Buffer {
  let size = 0;
  for (let at = 0; at < length;) {
    if (at + 4 <= length) {
      const four = IN_VIEW.getInt32(at, true);
      if ((special(four) & HIGH_BITS) === 0) {
        OUT_VIEW.setInt32(size, four, true);
        at += 4;
        size += 4;
        continue;
      }
    }
    for (const end = Math.min(at + 4, length); at < end; at++) {
      const byte = IN[at] as number;
      const letter = ESCAPES[byte] as number;
      if (letter !== 0) OUT[size++] = BACKSLASH;
      OUT[size++] = letter === 0 ? byte : letter;
      if (letter === LETTER_U) size += OUT.write(byte.toString(16).padStart(4, '0'), size, 'latin1');
    }
  }
  const escaped = Buffer.allocUnsafe(size);
  OUT.copy(escaped, 0, 0, size);
  return escaped;
}
