import { errorSide, type AwsError } from './error.ts';
import type { ListShape, MapShape, Shape, StructureShape } from './shape.ts';

// The characters that XML 1.0 cannot represent: control characters, lone surrogates, U+FFFE and U+FFFF.
const NOT_XML = /[^\t\n\r\u0020-\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/gu;
const ESCAPED = /[&<>"\r]/g;
const ENTITY: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
  // A parser would turn a raw carriage return into a line feed, and the checksum would no longer match.
  '\r': '&#xD;',
};
const ENTITY_BYTES_MAX = 6;
/** What each byte becomes, in a row of 8 bytes whose last one is the length. A row is copied as two words. */
const ROW_BYTES = 8;
const ROWS = Buffer.alloc(256 * ROW_BYTES);
for (let byte = 0; byte < 256; byte++) {
  const character = String.fromCharCode(byte);
  ROWS[(byte + 1) * ROW_BYTES - 1] = ROWS.write(ENTITY[character] ?? character, byte * ROW_BYTES, 'latin1');
}
/** Longer texts are escaped byte by byte, because `replace` takes over 100 ns for each match. */
const REPLACED_CHARS_MAX = 4096;

/** The length limit of the fast path, which covers ids, numbers, names and URLs. */
const PLAIN_CHARS_MAX = 256;
const PLAIN = /^[\w.:/ -]*$/;

/**
 * Escapes the text of an element or attribute. A character that XML cannot represent becomes U+FFFD. Message bodies
 * never contain one.
 */
export function escapeXml(text: string): string {
  if (text.length <= PLAIN_CHARS_MAX && PLAIN.test(text)) return text;
  const valid = text.replace(NOT_XML, '\ufffd');
  if (valid.length > REPLACED_CHARS_MAX && valid.search(ESCAPED) >= 0) return escapeBytes(Buffer.from(valid));
  return valid.replace(ESCAPED, (character) => ENTITY[character] ?? character);
}

function escapeBytes(bytes: Buffer): string {
  const out = Buffer.allocUnsafe(bytes.length * ENTITY_BYTES_MAX + ROW_BYTES);
  const target = new DataView(out.buffer, out.byteOffset, out.length);
  const rows = new DataView(ROWS.buffer, ROWS.byteOffset, ROWS.length);
  let end = 0;
  for (let at = 0; at < bytes.length;) {
    const row = (bytes[at++] as number) * ROW_BYTES;
    target.setInt32(end, rows.getInt32(row, true), true);
    target.setInt32(end + 4, rows.getInt32(row + 4, true), true);
    end += rows.getUint8(row + ROW_BYTES - 1);
  }
  return out.toString('utf8', 0, end);
}

export interface XmlAnswer {
  readonly operation: string;
  readonly namespace: string;
  readonly requestId: string;
  /** Undefined if the operation returns nothing, so that its response has no result element. */
  readonly output: StructureShape | undefined;
  readonly result: unknown;
}

/** Writes a response of the Query protocol. */
export function writeXmlAnswer(answer: XmlAnswer): string {
  const { operation, output } = answer;
  const result =
    output === undefined
      ? ''
      : element(`${operation}Result`, writeStructure(asObject(answer.result), output));
  return (
    `<?xml version="1.0"?><${operation}Response xmlns="${answer.namespace}">${result}` +
    `<ResponseMetadata><RequestId>${answer.requestId}</RequestId></ResponseMetadata></${operation}Response>`
  );
}

/** Writes an error of the Query protocol. Only SQS's errors have a `Detail` element, which is always empty. */
export function writeXmlError(
  error: AwsError,
  {
    namespace,
    requestId,
    detailed,
  }: Pick<XmlAnswer, 'namespace' | 'requestId'> & { readonly detailed: boolean },
): string {
  return (
    `<?xml version="1.0"?><ErrorResponse xmlns="${namespace}"><Error><Type>${errorSide(error)}</Type>` +
    `<Code>${escapeXml(error.kind.code)}</Code><Message>${escapeXml(error.queryMessage)}</Message>${detailed ? '<Detail/>' : ''}</Error>` +
    `<RequestId>${requestId}</RequestId></ErrorResponse>`
  );
}

function asObject(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : {};
}

/** AWS writes an empty element as a self-closing tag. */
function element(name: string, content: string): string {
  return content === '' ? `<${name}/>` : `<${name}>${content}</${name}>`;
}

function writeStructure(value: Readonly<Record<string, unknown>>, shape: StructureShape): string {
  let out = '';
  for (const [name, field] of shape.entries) {
    const part = value[name];
    if (part !== undefined) out += writeField(name, part, field);
  }
  return out;
}

function writeField(name: string, value: unknown, shape: Shape): string {
  switch (shape.kind) {
    case 'scalar':
      return element(name, escapeXml(String(value)));
    case 'structure':
      return element(name, writeStructure(asObject(value), shape));
    case 'list':
      return writeList(name, value as readonly unknown[], shape);
    case 'map':
      return writeMap(name, asObject(value), shape);
  }
}

function writeList(name: string, items: readonly unknown[], shape: ListShape): string {
  let out = '';
  for (const item of items) out += writeField(shape.flat ?? 'member', item, shape.item);
  return shape.flat === undefined ? element(name, out) : out;
}

function writeMap(name: string, map: Readonly<Record<string, unknown>>, shape: MapShape): string {
  const entryName = shape.flat ?? 'entry';
  let out = '';
  for (const [key, value] of Object.entries(map)) {
    out +=
      `<${entryName}><${shape.keyName}>${escapeXml(key)}</${shape.keyName}>` +
      `${writeField(shape.valueName, value, shape.value)}</${entryName}>`;
  }
  return shape.flat === undefined ? element(name, out) : out;
}
