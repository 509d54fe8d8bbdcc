import { SchemaError } from '../../../../kit/schemas/schema-error.ts';
import { SCHEMA_LIMITS } from '../../../../kit/schemas/limits.ts';
import { FORMAT_LIMITS } from '../limits.ts';

/** Comments and strings, terminated or not, and integers that a double may not hold. */
const TOKENS =
  /\/\/[^\n]*|\/\*[^]*?(?:\*\/|$)|"[^"\\\n]*(?:\\.[^"\\\n]*)*"?|'[^'\\\n]*(?:\\.[^'\\\n]*)*'?|(?<![\w.])(?:0X[\da-fA-F]{1,16}|0x[\da-fA-F]{13,16}|[1-9]\d{15,19})(?![\w.])/g;
const FIRST_PLACEHOLDER = 2 ** 52;
const ESCAPES: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
};

/**
 * A `.proto` file, prepared for protobuf.js. That parser rounds 64-bit integers and drops most escapes in strings, so such literals are
 * replaced with placeholders. Throws `SchemaError` if the file is too large for it, because its time grows faster than the file.
 */
export class ProtoSource {
  readonly code: string;
  readonly #literals: string[] = [];

  constructor(text: string) {
    this.code = text.replace(TOKENS, (token) => {
      // The line breaks stay, for the line numbers in errors.
      if (token.startsWith('/')) return ` ${token.replace(/[^\n]+/g, '')}`;
      if (/^0X.{1,12}$/.test(token)) return token.toLowerCase();
      if (/^\d/.test(token))
        return String(FIRST_PLACEHOLDER + this.#literals.push(BigInt(token).toString()) - 1);
      if (token.length < 2 || !token.endsWith(token.charAt(0)))
        throw new SchemaError('a string has no closing quote');
      const isPlain = /^[\w./ -]{0,200}$/.test(token.slice(1, -1));
      return isPlain ? token : `"@${this.#literals.push(token.slice(1, -1)) - 1}@"`;
    });
    const { protobufStatementsMax, protobufFieldsMax } = FORMAT_LIMITS;
    if (
      Math.max(this.code.split(/[;,{]/).length - 1, this.code.split(/[=:]/).length / 2) >
      protobufStatementsMax
    )
      throw new SchemaError(`it has more than ${protobufStatementsMax} fields, values, types and options`);
    if (sumOfSquaredFields(this.code) > protobufFieldsMax ** 2)
      throw new SchemaError(
        `it has a message with more than ${protobufFieldsMax} fields, or several with nearly as many`,
      );
    if (this.code.split(/[^\w.]+/).some((name) => name.length > SCHEMA_LIMITS.nameCharsMax))
      throw new SchemaError(`it has a name of more than ${SCHEMA_LIMITS.nameCharsMax} characters`);
  }

  /** A parsed string, number or name as it was written, without quotes. */
  written(value: unknown): string {
    if (typeof value !== 'number')
      return String(value).replace(/@(\d+)@/g, (_all, index: string) => this.#literals[Number(index)] ?? '');
    const digits = this.#literals[Math.abs(value) - FIRST_PLACEHOLDER];
    return digits === undefined ? String(value) : (value < 0 ? '-' : '') + digits;
  }

  bytes(value: unknown): Buffer {
    const escaped = Buffer.from(this.written(value)).toString('latin1');
    const plain = escaped.replace(
      /\\([0-7]{1,3}|x[\da-fA-F]{1,2}|u[\da-fA-F]{4}|U[\da-fA-F]{8}|.)/g,
      (_all, code: string) => {
        if (/^[0-7]/.test(code)) return String.fromCharCode(parseInt(code, 8));
        if (code.length === 1) return ESCAPES[code] ?? code;
        const character = String.fromCodePoint(parseInt(code.slice(1), 16));
        return code.startsWith('x') ? character : Buffer.from(character).toString('latin1');
      },
    );
    return Buffer.from(plain, 'latin1');
  }

  text(value: unknown): string {
    return this.bytes(value).toString();
  }
}

/** The fields of a oneof count for its message. The values of an enum are cheap, and do not count. */
function sumOfSquaredFields(code: string): number {
  const blocks: ({ fields: number } | undefined)[] = [];
  let sum = 0;
  for (const [token, keyword] of code.matchAll(/\b(enum|oneof)\s+\w+\s*\{|[{};]/g)) {
    const current = blocks.at(-1);
    if (token === '}') blocks.pop();
    else if (token === '{') blocks.push({ fields: 0 });
    else if (token !== ';') blocks.push(keyword === 'oneof' ? current : undefined);
    else if (current !== undefined) sum += 2 * ++current.fields - 1;
  }
  return sum;
}

/** The inside of a string literal. Text keeps its characters beyond ASCII. */
export function escapeLiteral(value: string | Uint8Array): string {
  const isText = typeof value === 'string';
  const characters = isText ? value : Buffer.from(value).toString('latin1');
  return characters.replace(isText ? /[^ -~\u0080-\uffff]|["\\]/g : /[^ -~]|["\\]/g, (character) =>
    '"\\'.includes(character)
      ? `\\${character}`
      : `\\${character.charCodeAt(0).toString(8).padStart(3, '0')}`,
  );
}
