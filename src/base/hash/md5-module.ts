import {
  ADD,
  ADD_NUMBERS,
  AND,
  AND_NOT,
  NOT,
  OR,
  SHIFT_LEFT,
  SHIFT_RIGHT,
  SUBTRACT_NUMBERS,
  XOR,
} from './wasm.js';
import { constant, flat, get, load, loadUnaligned, repeat, set, shuffle, store, tee } from './wasm.js';
import type { Code, Program } from './wasm.js';

/**
 * The code of `md5.ts`: MD5 (RFC 1321) of four messages at once, a lane of 128-bit vectors each, as a WebAssembly module.
 * One step of MD5 waits for the one before, so that a processor is mostly idle within one message; four cost about as much as
 * one. The module is put together here, step by step from the RFC's tables.
 */

/** The memory: the sine table (a vector an entry), the four state vectors, then room for the messages. */
export const TABLE_AT = 0;
export const STATE_AT = 64 * 16;
export const LANES_AT = STATE_AT + 64;

const SHIFTS: readonly (readonly number[])[] = [
  [7, 12, 17, 22],
  [5, 9, 14, 20],
  [4, 11, 16, 23],
  [6, 10, 15, 21],
];

// Locals: four addresses and the blocks left, then vectors.
const LEFT = 4;
const [A, B, C, D, T, U] = [5, 6, 7, 8, 9, 10];
const STATE = [A, B, C, D] as const;
const BEFORE = [11, 12, 13, 14];
const ROWS = [15, 16, 17, 18];
const WORDS = 19;
const VECTORS = 6 + 4 + 4 + 16;

/** Words 4·group to 4·group + 3 of a block: from a row of each lane to a vector of each word. */
function loadWords(group: number): number[] {
  const [r0 = 0, r1 = 0, r2 = 0, r3 = 0] = ROWS;
  const lows = [0, 4, 1, 5];
  const highs = [2, 6, 3, 7];
  const word = WORDS + group * 4;
  const pair = (first: number, second: number, order: readonly number[]): number[] =>
    flat([get(first), get(second), shuffle(order)]);
  return flat([
    ...ROWS.flatMap((row, lane) => [get(lane), loadUnaligned(group * 16), set(row)]),
    // Halves of two lanes each, then of all four.
    pair(r0, r1, lows),
    set(T),
    pair(r2, r3, lows),
    set(U),
    pair(T, U, [0, 1, 4, 5]),
    set(word),
    pair(T, U, [2, 3, 6, 7]),
    set(word + 1),
    pair(r0, r1, highs),
    set(T),
    pair(r2, r3, highs),
    set(U),
    pair(T, U, [0, 1, 4, 5]),
    set(word + 2),
    pair(T, U, [2, 3, 6, 7]),
    set(word + 3),
  ]);
}

/** One of the 64 steps; `a` to `d` are the locals in their roles. */
function step(index: number, roles: readonly [number, number, number, number]): number[] {
  const [a, b, c, d] = roles;
  const round = index >>> 4;
  const word = [index, 5 * index + 1, 3 * index + 5, 7 * index][round] ?? 0;
  const shift = SHIFTS[round]?.[index % 4] ?? 0;
  const functions: readonly Code[] = [
    [get(d), get(b), get(c), get(d), XOR, AND, XOR, ADD],
    // Two parts without a common bit: the first does not wait for the step before.
    [get(c), get(d), AND_NOT, ADD, get(b), get(d), AND, ADD],
    [get(c), get(d), XOR, get(b), XOR, ADD],
    [get(d), NOT, get(b), OR, get(c), XOR, ADD],
  ];
  return flat([
    get(a),
    get(WORDS + (word % 16)),
    ADD,
    constant(0),
    load(TABLE_AT + index * 16),
    ADD,
    ...(functions[round] ?? []),
    tee(T),
    constant(shift),
    SHIFT_LEFT,
    get(T),
    constant(32 - shift),
    SHIFT_RIGHT,
    OR,
    get(b),
    ADD,
    set(a),
  ]);
}

function body(): number[] {
  const states = STATE.map((local, place) => ({
    local,
    before: BEFORE[place] ?? 0,
    at: STATE_AT + place * 16,
  }));
  const steps: number[] = [];
  let roles: readonly [number, number, number, number] = [A, B, C, D];
  for (let index = 0; index < 64; index++) {
    steps.push(...step(index, roles));
    const [a, b, c, d] = roles;
    roles = [d, a, b, c];
  }
  return flat([
    ...states.flatMap(({ local, at }) => [constant(0), load(at), set(local)]),
    repeat([
      ...states.flatMap(({ local, before }) => [get(local), set(before)]),
      ...[0, 1, 2, 3].map(loadWords),
      steps,
      ...states.flatMap(({ local, before }) => [get(local), get(before), ADD, set(local)]),
      ...[0, 1, 2, 3].flatMap((lane) => [get(lane), constant(64), ADD_NUMBERS, set(lane)]),
      get(LEFT),
      constant(1),
      SUBTRACT_NUMBERS,
      tee(LEFT),
    ]),
    ...states.flatMap(({ local, at }) => [constant(0), get(local), store(at)]),
  ]);
}

/** Its parameters: where the next block of each of the four lanes stands, and how many blocks to hash. */
export function md5Program(pages: number): Program {
  return { parameters: LEFT + 1, vectors: VECTORS, pages, code: body() };
}
