import { deepEqual, equal, ok } from 'node:assert/strict';
import { HpackDecoder } from '../../src/transport/http2/hpack-decoder.ts';
import { integer } from '../../src/transport/http2/hpack-encoder.ts';
import { HUFFMAN_CODES, huffmanCodeLength } from '../../src/transport/http2/huffman.ts';
import { ConnectionError, ErrorCode } from '../../src/transport/http2/protocol.ts';
import { attempt, type FuzzCase, type Mutator } from './mutator.ts';

export type Field = readonly [name: string, value: string];

const LIMITS = { tableBytesMax: 4096, listBytesMax: 700 };
const FIRST_DYNAMIC_INDEX = 62;

const sizeOf = (fields: readonly Field[]): number =>
  fields.reduce((sum, [name, value]) => sum + name.length + value.length + 32, 0);

function huffman(bytes: Buffer): Buffer {
  const bits = [...bytes].map((byte) =>
    (HUFFMAN_CODES[byte] ?? 0).toString(2).padStart(huffmanCodeLength(byte), '0'),
  );
  const octets = bits.join('').match(/.{1,8}/g) ?? [];
  return Buffer.from(octets.map((octet) => Number.parseInt(octet.padEnd(8, '1'), 2)));
}

/** An encoder with a dynamic table of its own, which picks among all the representations of RFC 7541. */
export class RandomEncoder {
  /** Newest first. */
  readonly table: Field[] = [];
  readonly #m: Mutator;
  #tableBytes = LIMITS.tableBytesMax;

  constructor(mutator: Mutator) {
    this.#m = mutator;
  }

  encode(fields: readonly Field[]): Buffer {
    const update = this.#m.chance(0.2) ? [this.#resize()] : [];
    return this.#m.damageOrder([...update, ...fields.map((field) => this.#field(field))]);
  }

  #resize(): Buffer {
    this.#tableBytes = this.#m.pick([0, 100, 300, sizeOf(this.table), LIMITS.tableBytesMax]);
    this.#evict();
    return this.#integer(this.#tableBytes, 5, 0x20);
  }

  #evict(): void {
    while (sizeOf(this.table) > this.#tableBytes) this.table.pop();
  }

  #field(field: Field): Buffer {
    const [name, value] = field;
    const at = this.table.findLastIndex((entry) => entry[0] === name);
    if (this.table[at]?.[1] === value && this.#m.chance(0.7))
      return this.#integer(FIRST_DYNAMIC_INDEX + at, 7, 0x80);
    const first = this.#m.pick([0x40, 0x40, 0x10, 0]);
    const index = this.#integer(at < 0 ? 0 : FIRST_DYNAMIC_INDEX + at, first === 0x40 ? 6 : 4, first);
    if (first === 0x40) this.table.unshift(field);
    this.#evict();
    return Buffer.concat([index, ...(at < 0 ? [name, value] : [value]).map((text) => this.#string(text))]);
  }

  #string(text: string): Buffer {
    const isHuffman = this.#m.chance(0.5);
    const plain = Buffer.from(text, 'latin1');
    const bytes = this.#m.damageBytes(isHuffman ? huffman(plain) : plain);
    return Buffer.concat([this.#integer(bytes.length, 7, isHuffman ? 0x80 : 0), bytes]);
  }

  #integer(value: number, prefixBits: number, first: number): Buffer {
    return integer(this.#m.damageNumber(value, 32), prefixBits, first);
  }
}

export const hpackBlocks: FuzzCase = (m) => {
  const encoder = new RandomEncoder(m);
  const decoder = new HpackDecoder(LIMITS);
  const field = (): Field =>
    encoder.table.length > 0 && m.chance(0.5)
      ? m.pick(encoder.table)
      : [m.word(8), m.bytes(m.pick([4, 20, 140])).toString('latin1')];
  for (let blocks = m.pick([1, 3, 3, 25]); blocks > 0; blocks--) {
    const fields = m.some(10, field);
    const block = encoder.encode(fields);
    const list = attempt(ConnectionError, () => decoder.decode(block));
    if (list instanceof ConnectionError) {
      ok(m.isDamaged, list);
      equal(list.code, ErrorCode.compressionError);
      return false;
    }
    ok(list.fields.join('').length + list.fields.length * 16 <= LIMITS.listBytesMax);
    if (m.isDamaged) continue;
    const kept = fields.filter((_, at) => sizeOf(fields.slice(0, at + 1)) <= LIMITS.listBytesMax);
    deepEqual(list, { fields: kept.flat(), isTooLarge: kept.length < fields.length });
  }
  const evicted = integer(FIRST_DYNAMIC_INDEX + encoder.table.length, 7, 0x80);
  if (!m.isDamaged)
    ok(
      attempt(ConnectionError, () => decoder.decode(evicted)) instanceof ConnectionError,
      'an evicted entry is readable',
    );
  return true;
};
