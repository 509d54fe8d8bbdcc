import { crc32 as byZlib } from 'node:zlib';
import { ADD_NUMBERS, IS_BELOW, XOR, ZEROS } from './wasm.js';
import { constant, flat, get, instantiate, loadUnaligned, repeat, store, tee } from './wasm.js';
import type { Code, Instance } from './wasm.js';

/*
 * The polynomial of CRC-32 divides x^300 + x^155 + x^117 + x^89 + 1, and so its eighth power, which is the same with bytes for bits. A byte
 * may therefore be left out when it is added to the four bytes that stand 145, 183, 211 and 300 behind it. That folds any length into the last
 * 300 bytes by exclusive ors alone, sixteen bytes a step; only those go through tables.
 */
const DISTANCES = [145, 183, 211, 300];
const STEP_BYTES = 16;
/** What is left: the longest distance, in whole steps. */
const REST_BYTES = 304;
/** Below it zlib is as quick. */
const FOLDED_BYTES_MIN = 640;
/** Folded at once: it stays in the processor's first cache. */
const PIECE_BYTES = 16 * 1024;
/** The memory: zeros, a piece that ends here, then its rest. */
const END = REST_BYTES + PIECE_BYTES;
const POLYNOMIAL = 0xedb88320;

/** By n * 256 + byte: the register after that byte and n zeros ("slicing by eight"). A call of zlib costs more than the rest does here. */
const TABLES = new Int32Array(8 * 256);

function fillTables(): void {
  for (let index = 0; index < TABLES.length; index++) {
    let register = index < 256 ? index : (TABLES[index - 256] as number);
    for (let bit = 0; bit < 8; bit++) register = (register >>> 1) ^ (-(register & 1) & POLYNOMIAL);
    TABLES[index] = register;
  }
}

// The parameter: REST_BYTES in front of the step at hand.
const AT = 0;

function code(): Code {
  const sum = flat([
    get(AT),
    loadUnaligned(REST_BYTES),
    ...DISTANCES.flatMap((distance) => [get(AT), loadUnaligned(REST_BYTES - distance), XOR]),
  ]);
  const until = (end: number): number[] =>
    flat([get(AT), constant(STEP_BYTES), ADD_NUMBERS, tee(AT), constant(end - REST_BYTES), IS_BELOW]);
  const clear = (offset: number): number[] => flat([get(AT), ZEROS, store(offset)]);
  return [
    ...Array.from({ length: REST_BYTES / STEP_BYTES }, (_, step) => clear(step * STEP_BYTES)),
    repeat([get(AT), sum, store(REST_BYTES), until(END - REST_BYTES)]),
    // Bytes of the rest are not left out, so they must not be added to those behind them.
    repeat([get(AT), sum, store(2 * REST_BYTES), clear(REST_BYTES), until(END)]),
  ];
}

interface Folder extends Instance {
  readonly view: DataView;
}

/** Made at its first use; null: there can be none. */
let folder: Folder | null | undefined;

function start(): Folder | null {
  const instance = instantiate({ parameters: 1, vectors: 0, pages: 1, code: code() });
  if (instance === undefined) return null;
  fillTables();
  return { ...instance, view: new DataView(instance.memory.buffer) };
}

/** What `zlib.crc32` gives, about twice as fast. `before`: the checksum of what came before these bytes. */
export function crc32(bytes: Uint8Array, before = 0): number {
  const { length } = bytes;
  if (length < FOLDED_BYTES_MIN) return byZlib(bytes, before);
  if (folder === undefined) folder = start();
  if (folder === null) return byZlib(bytes, before);
  if (length <= PIECE_BYTES) return fold(folder, bytes, before);
  let checksum = before;
  for (let at = 0; at < length; at += PIECE_BYTES)
    checksum = crc32(bytes.subarray(at, at + PIECE_BYTES), checksum);
  return checksum;
}

function fold({ memory, view, run }: Folder, piece: Uint8Array, before: number): number {
  const from = END - piece.length;
  const firstStep = from - (from % STEP_BYTES);
  view.setFloat64(firstStep, 0);
  view.setFloat64(firstStep + 8, 0);
  memory.set(piece, from);
  // To begin with a register is to add it to the first four bytes.
  view.setInt32(from, view.getInt32(from, true) ^ ~before, true);
  run(firstStep - REST_BYTES);
  let register = 0;
  for (let at = END; at < END + REST_BYTES; at += 8)
    register = shifted(register ^ view.getInt32(at, true), 4 * 256) ^ shifted(view.getInt32(at + 4, true), 0);
  return ~register >>> 0;
}

/** The register after four bytes, and the zeros of the table that begins at `table`. */
function shifted(four: number, table: number): number {
  return (
    (TABLES[table + 768 + (four & 0xff)] as number) ^
    (TABLES[table + 512 + ((four >>> 8) & 0xff)] as number) ^
    (TABLES[table + 256 + ((four >>> 16) & 0xff)] as number) ^
    (TABLES[table + (four >>> 24)] as number)
  );
}
