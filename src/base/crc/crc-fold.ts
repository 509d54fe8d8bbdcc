/*
 * Shortens long input of CRC-32 with WebAssembly's SIMD, which has XOR but no carry-less multiplication. ADR-0033 has what that saves.
 *
 * x^300 + x^155 + x^117 + x^89 + 1 is a multiple of CRC-32's polynomial, and so is its 16th power, in which every exponent counts two
 * bytes. Removing the first byte and XORing it into four later ones therefore leaves the CRC as it was. That is repeated until only the
 * last 600 bytes remain.
 */
import { CRC_FOLD_MODULE } from './gen/crc-fold-module.ts';

const SPAN_BYTES = 600;
const VECTOR_BYTES = 16;

export const FOLDED_BYTES_MAX = 64 * 1024;

// The memory has zeros, then the removed bytes with zeros behind them, and then the remainder.
const INPUT_AT = 1024;
const REMAINDER_AT = 2 * INPUT_AT + FOLDED_BYTES_MAX;

interface Exports {
  readonly fold: (target: number, end: number, source: number) => void;
  readonly memory: { readonly buffer: ArrayBuffer };
}

/** TypeScript declares this global only together with the DOM. */
declare const WebAssembly: {
  Module: new (bytes: Uint8Array) => object;
  Instance: new (code: object) => { readonly exports: Exports };
};

/**
 * Takes 1,536 to `FOLDED_BYTES_MAX` bytes, and the CRC's state before them. Returns fewer bytes that lead from the state 0 to
 * the state after them. They are valid until the next call.
 */
export type Fold = (bytes: Uint8Array, state: number) => Uint8Array;

/** Undefined without WebAssembly or its SIMD, or where a limit on virtual memory leaves no room for an instance. */
export function loadFold(): Fold | undefined {
  let exports: Exports;
  try {
    ({ exports } = new WebAssembly.Instance(new WebAssembly.Module(Buffer.from(CRC_FOLD_MODULE, 'base64'))));
  } catch {
    return undefined;
  }
  const { fold } = exports;
  const memory = new Uint8Array(exports.memory.buffer);
  const view = new DataView(memory.buffer);
  return (bytes, state) => {
    const kept = SPAN_BYTES + ((bytes.length - SPAN_BYTES) % VECTOR_BYTES);
    const end = INPUT_AT + bytes.length - kept;
    memory.set(bytes, INPUT_AT);
    view.setInt32(INPUT_AT, view.getInt32(INPUT_AT, true) ^ state, true);
    memory.copyWithin(REMAINDER_AT, end, end + kept);
    memory.fill(0, end, end + kept);
    fold(INPUT_AT, end, INPUT_AT - SPAN_BYTES);
    fold(REMAINDER_AT, REMAINDER_AT + kept, end - SPAN_BYTES);
    return memory.subarray(REMAINDER_AT, REMAINDER_AT + kept);
  };
}
