import type { StepBudget } from '../step-budget.ts';
import { Op, type Instruction, type Program } from './program.ts';

/** Entries of the table of visited states. A match that would need more runs without the table. */
const VISITED_MAX = 1 << 20;
/** Extra steps for the operations that take longer than a comparison. */
const NON_ASCII_STEPS = 4;
const LOOK_STEPS = 4;
const FAILED = -1;

/** For each split and position, the last run that has been there. Runs are numbered, so the table needs no clearing. */
let visited = new Float64Array(0);
let runs = 0;

/**
 * Whether the program matches anywhere in the text. It backtracks, but never tries a split twice at the same position, so
 * the cost is at most the program's size times the text's length. Look-arounds, atomic groups and back-references can cost more.
 * Throws `StepLimitError`.
 */
export function matches(program: Program, text: string, budget: StepBudget): boolean {
  budget.spend(
    text.length > program.textLengthMax ? Infinity : 1 + (text.length >> 4) + program.registerCount,
  );
  return new Match(program, text, budget).search();
}

class Match {
  readonly #program: Program;
  readonly #text: string;
  readonly #budget: StepBudget;
  readonly #registers: number[];
  readonly #remembers: boolean;
  /** Pairs to backtrack to: an instruction and a position, or a complemented register number and its earlier value. */
  readonly #stack: number[] = [];

  constructor(program: Program, text: string, budget: StepBudget) {
    this.#program = program;
    this.#text = text;
    this.#budget = budget;
    this.#registers = new Array<number>(program.registerCount).fill(FAILED);
    const states = program.splitCount * (text.length + 1);
    // With back-references, the outcome at a position also depends on what was captured.
    this.#remembers = !program.hasReferences && states <= VISITED_MAX;
    if (this.#remembers && visited.length < states)
      visited = new Float64Array(Math.min(2 * states, VISITED_MAX));
  }

  search(): boolean {
    const run = ++runs;
    const last = this.#program.code[0]?.op === Op.start ? 0 : this.#text.length;
    for (let at = 0; at <= last; at += this.#codeAt(at, 1) > 0xffff ? 2 : 1) {
      if (this.#run(0, at, run) !== FAILED) return true;
    }
    return false;
  }

  /** Returns the position at which the match ends, or `FAILED`. */
  #run(first: number, from: number, run: number): number {
    const { code } = this.#program;
    const stack = this.#stack;
    const base = stack.length;
    let next = first;
    let at = from;
    for (;;) {
      this.#budget.spend(1);
      const instruction = code[next++] as Instruction;
      if (instruction.op === Op.match) {
        stack.length = base;
        return at;
      }
      if (instruction.op === Op.jump) next = instruction.a;
      else if (instruction.op === Op.split) {
        if (this.#isFirstVisit(instruction.row, at, run)) stack.push(instruction.b, at);
        else at = FAILED;
        next = instruction.a;
      } else if (instruction.op === Op.look || instruction.op === Op.atomic) {
        at = this.#nested(instruction, next, at);
        next = instruction.a;
      } else at = this.#advance(instruction, at);
      if (at !== FAILED) continue;
      this.#restoreRegisters(base);
      if (stack.length === base) return FAILED;
      at = stack.pop() as number;
      next = stack.pop() as number;
    }
  }

  #isFirstVisit(row: number, at: number, run: number): boolean {
    if (!this.#remembers) return true;
    const state = row * (this.#text.length + 1) + at;
    if (visited[state] === run) return false;
    visited[state] = run;
    return true;
  }

  #restoreRegisters(base: number): void {
    const stack = this.#stack;
    while (stack.length > base && (stack[stack.length - 2] as number) < 0) {
      const value = stack.pop() as number;
      this.#registers[~(stack.pop() as number)] = value;
    }
  }

  #nested({ op, b: negated }: Instruction, body: number, at: number): number {
    this.#budget.spend(LOOK_STEPS);
    if (this.#program.hasReferences) {
      // A body that matches keeps its captures, so backtracking past it has to undo them.
      this.#budget.spend(this.#registers.length);
      for (const [register, value] of this.#registers.entries()) this.#stack.push(~register, value);
    }
    const end = this.#run(body, at, ++runs);
    if (op === Op.atomic) return end;
    return (end === FAILED) === (negated === 1) ? at : FAILED;
  }

  /** Runs an instruction that does not branch. Returns the new position, or `FAILED`. */
  #advance({ op, a, b }: Instruction, at: number): number {
    if (op === Op.char || op === Op.set) {
      const code = this.#codeAt(at, b);
      if (op === Op.char ? code !== a : !this.#inSet(a, code)) return FAILED;
      return at + (code > 0xffff ? 2 * b : b);
    }
    if (op === Op.reference || op === Op.foldedReference)
      return this.#reference(a, at, b, op === Op.foldedReference);
    if (op === Op.save) {
      this.#stack.push(~a, this.#registers[a] as number);
      return (this.#registers[a] = at);
    }
    return this.#holds(op, a, at) ? at : FAILED;
  }

  #inSet(index: number, code: number): boolean {
    if (code > 0x7f) this.#budget.spend(NON_ASCII_STEPS);
    return code !== FAILED && this.#program.sets[index]?.has(code) === true;
  }

  #holds(op: Instruction['op'], operand: number, at: number): boolean {
    if (op === Op.start) return at === 0;
    if (op === Op.end) return at === this.#text.length;
    if (op === Op.progress) return at !== this.#registers[operand];
    return (isWordChar(this.#codeAt(at, -1)) !== isWordChar(this.#codeAt(at, 1))) === (operand === 1);
  }

  /** The character after the position, or before it if `direction` is -1. `FAILED` at the ends of the text. */
  #codeAt(at: number, direction: number): number {
    const text = this.#text;
    const index = direction > 0 ? at : at - 1;
    if (index < 0 || index >= text.length) return FAILED;
    const unit = text.charCodeAt(index);
    if (unit < 0xd800 || !this.#program.unicode) return unit;
    const pair = text.codePointAt(direction > 0 ? at : at - 2) ?? 0;
    return pair > 0xffff ? pair : unit;
  }

  #reference(register: number, at: number, direction: number, ignoreCase: boolean): number {
    const from = this.#registers[register] as number;
    const length = (this.#registers[register + 1] as number) - from;
    if (from === FAILED || length <= 0) return at;
    this.#budget.spend(LOOK_STEPS + length);
    const start = direction > 0 ? at : at - length;
    if (start < 0) return FAILED;
    const [wanted, found] = [this.#text.slice(from, from + length), this.#text.slice(start, start + length)];
    const same = ignoreCase ? wanted.toUpperCase() === found.toUpperCase() : wanted === found;
    return same ? at + direction * length : FAILED;
  }
}

/** Digits, ASCII letters and `_`. */
function isWordChar(code: number): boolean {
  const lower = code | 0x20;
  return (code >= 0x30 && code <= 0x39) || (lower >= 0x61 && lower <= 0x7a) || code === 0x5f;
}
