/* As much of the binary format of WebAssembly (core specification 2.0, section 5) as one function over 128-bit vectors needs. */

export type Code = readonly (number | readonly number[])[];

function unsigned(value: number): number[] {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...unsigned(value >>> 7)];
}

/** Signed LEB128 of a number that is not negative. */
function signed(value: number): number[] {
  return value < 0x40 ? [value] : [(value & 0x7f) | 0x80, ...signed(value >>> 7)];
}

export const constant = (value: number): number[] => [0x41, ...signed(value)];
export const get = (local: number): number[] => [0x20, local];
export const set = (local: number): number[] => [0x21, local];
export const tee = (local: number): number[] => [0x22, local];
export const load = (offset: number): number[] => [0xfd, 0x00, 4, ...unsigned(offset)];
export const store = (offset: number): number[] => [0xfd, 0x0b, 4, ...unsigned(offset)];
/** Where bytes may stand anywhere. */
export const loadUnaligned = (offset: number): number[] => [0xfd, 0x00, 0, ...unsigned(offset)];
export const shuffle = (words: readonly number[]): number[] => [
  0xfd,
  0x0d,
  ...words.flatMap((word) => [word * 4, word * 4 + 1, word * 4 + 2, word * 4 + 3]),
];
export const NOT = [0xfd, 0x4d];
export const AND = [0xfd, 0x4e];
/** The first without the bits of the second. */
export const AND_NOT = [0xfd, 0x4f];
export const OR = [0xfd, 0x50];
export const XOR = [0xfd, 0x51];
export const SHIFT_LEFT = [0xfd, 0xab, 0x01];
export const SHIFT_RIGHT = [0xfd, 0xad, 0x01];
export const ADD = [0xfd, 0xae, 0x01];

export const flat = (code: Code): number[] => code.flat();

export const ZEROS = [0xfd, 0x0c, ...new Array<number>(16).fill(0)];
export const ADD_NUMBERS = [0x6a];
export const SUBTRACT_NUMBERS = [0x6b];
export const IS_BELOW = [0x49];

/** Runs `code`, and again while it leaves a number other than zero. */
export const repeat = (code: Code): number[] => flat([[0x03, 0x40], ...code, [0x0d, 0x00, 0x0b]]);

function section(id: number, content: readonly number[]): number[] {
  return [id, ...unsigned(content.length), ...content];
}

const name = (text: string): number[] => [text.length, ...Buffer.from(text, 'latin1')];

/** One function. Its locals are its parameters, all 32-bit numbers, then its vectors. */
export interface Program {
  readonly parameters: number;
  readonly vectors: number;
  /** Of memory, 64 KiB each. */
  readonly pages: number;
  readonly code: Code;
}

export interface Instance {
  readonly memory: Buffer;
  readonly run: (...parameters: number[]) => void;
}

/** What is used of it here: the language's own library does not name it. */
declare const WebAssembly: {
  readonly Module: new (bytes: Uint8Array) => object;
  readonly Instance: new (module: object) => { readonly exports: Readonly<Record<string, unknown>> };
};

/** Undefined where the process cannot have one: under `--jitless`, a limit of virtual memory, a processor without vectors. */
export function instantiate({ parameters, vectors, pages, code }: Program): Instance | undefined {
  const body = flat([[1, vectors, 0x7b], ...code, [0x0b]]);
  const bytes = Uint8Array.from([
    ...[0x00, 0x61, 0x73, 0x6d, 1, 0, 0, 0],
    ...section(1, [1, 0x60, parameters, ...new Array<number>(parameters).fill(0x7f), 0]),
    ...section(3, [1, 0]),
    ...section(5, [1, 0x01, pages, pages]),
    ...section(7, [2, ...name('memory'), 2, 0, ...name('run'), 0, 0]),
    ...section(10, [1, ...unsigned(body.length), ...body]),
  ]);
  try {
    const { exports } = new WebAssembly.Instance(new WebAssembly.Module(bytes));
    const { buffer } = exports['memory'] as { buffer: ArrayBuffer };
    return { memory: Buffer.from(buffer), run: exports['run'] as Instance['run'] };
  } catch {
    return undefined;
  }
}
