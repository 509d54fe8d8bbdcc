const BYTES_PER_LINE = 16;

/** Lines of an offset, the bytes in hex and their printable characters, as `xxd` prints them. */
export function hexDump(bytes: Uint8Array): string {
  const lines: string[] = [];
  for (let at = 0; at < bytes.length; at += BYTES_PER_LINE) {
    const line = [...bytes.subarray(at, at + BYTES_PER_LINE)];
    const digits = line.map(
      (byte, index) => byte.toString(16).padStart(2, '0') + (index % 2 === 1 ? ' ' : ''),
    );
    const text = line.map((byte) => (byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : '.'));
    lines.push(
      `${at.toString(16).padStart(4, '0')}  ${digits.join('').padEnd(2.5 * BYTES_PER_LINE)} ${text.join('')}`,
    );
  }
  return lines.join('\n');
}
