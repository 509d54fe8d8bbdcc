import type { Node, Parsed } from './parse.ts';

/** Instructions of the matcher. `a` and `b` are the operands. */
export const Op = {
  /** Consume the character `a`, moving by `b` (1, or -1 in a look-behind). */
  char: 0,
  /** Consume a character of the set with index `a`, moving by `b`. */
  set: 1,
  /** Continue at `a`, and at `b` if that fails. */
  split: 2,
  jump: 3,
  start: 4,
  end: 5,
  /** Require a word boundary if `a` is 1, and none if it is 0. */
  boundary: 6,
  /** Run the following instructions as a look-around, negated if `b` is 1, and continue at `a`. */
  look: 7,
  /** Store the position in register `a`. */
  save: 8,
  /** Fail if the position equals register `a`: the loop's body matched nothing. */
  progress: 9,
  /** Consume the text between registers `a` and `a + 1` again, moving in direction `b`. */
  reference: 10,
  /** Like `reference`, ignoring letter case. */
  foldedReference: 11,
  /** Run the following instructions, and continue at `a` from where their first match ends. */
  atomic: 12,
  match: 13,
} as const;

export interface Instruction {
  readonly op: (typeof Op)[keyof typeof Op];
  a: number;
  b: number;
  /** For a split, its row in the table of visited states. */
  readonly row: number;
}

export interface Program {
  readonly code: readonly Instruction[];
  readonly sets: readonly CharSet[];
  readonly splitCount: number;
  readonly registerCount: number;
  readonly hasReferences: boolean;
  readonly unicode: boolean;
  /** The longest text for which the program is exact. */
  readonly textLengthMax: number;
}

/** An upper bound of this size is compiled as a loop. That is exact for texts up to that length, and no name is longer. */
const UNBOUNDED_FROM = 1024;
const ASCII_END = 128;

/** A set of characters. JavaScript's engine tests one character at a time, which cannot backtrack. */
class CharSet {
  readonly #regexp: RegExp;
  /** Results for ASCII: 0 is unknown, 1 is outside the set and 2 is inside. */
  readonly #ascii = new Uint8Array(ASCII_END);

  constructor(source: string, flags: string) {
    this.#regexp = new RegExp(source, flags);
  }

  has(code: number): boolean {
    if (code >= ASCII_END) return this.#regexp.test(String.fromCodePoint(code));
    return (this.#ascii[code] ||= this.#regexp.test(String.fromCharCode(code)) ? 2 : 1) === 2;
  }
}

/** An upper bound on the instructions that `compile` emits for a node, and on its work. */
export function sizeOf(node: Node): number {
  switch (node.kind) {
    case 'sequence':
      return node.parts.reduce((sum, part) => sum + sizeOf(part), 1);
    case 'choice':
      return node.parts.reduce((sum, part) => sum + sizeOf(part) + 2, 0);
    case 'group':
    case 'look':
    case 'atomic':
      return sizeOf(node.body) + 2;
    case 'repeat':
      return (sizeOf(node.body) + 1) * Math.max(node.max >= UNBOUNDED_FROM ? node.min + 1 : node.max, 1) + 3;
    default:
      return 1;
  }
}

export function compile(parsed: Parsed, flags: string): Program {
  return new Compiler(parsed, flags).program();
}

class Compiler {
  readonly #parsed: Parsed;
  readonly #flags: string;
  readonly #code: Instruction[] = [];
  readonly #sets: CharSet[] = [];
  readonly #setIndexes = new Map<string, number>();
  #splitCount = 0;
  #registerCount: number;
  #textLengthMax = Infinity;

  constructor(parsed: Parsed, flags: string) {
    this.#parsed = parsed;
    this.#flags = flags;
    this.#registerCount = parsed.hasReferences ? 2 * (parsed.groupCount + 1) : 0;
  }

  program(): Program {
    this.#node(this.#parsed.root, 1);
    this.#emit(Op.match);
    return {
      code: this.#code,
      sets: this.#sets,
      splitCount: this.#splitCount,
      registerCount: this.#registerCount,
      hasReferences: this.#parsed.hasReferences,
      unicode: this.#flags.includes('u'),
      textLengthMax: this.#textLengthMax,
    };
  }

  #emit(op: Instruction['op'], a = 0, b = 0): Instruction {
    const instruction = { op, a, b, row: op === Op.split ? this.#splitCount++ : 0 };
    this.#code.push(instruction);
    return instruction;
  }

  #node(node: Node, direction: number): void {
    switch (node.kind) {
      case 'char':
        this.#emit(Op.char, node.code, direction);
        break;
      case 'set':
        this.#emit(Op.set, this.#setIndex(node), direction);
        break;
      case 'anchor':
        this.#anchor(node.anchor);
        break;
      case 'sequence':
        for (const part of direction > 0 ? node.parts : [...node.parts].reverse())
          this.#node(part, direction);
        break;
      case 'choice':
        this.#choice(node.parts, direction);
        break;
      case 'group':
        this.#group(node, direction);
        break;
      case 'look':
        this.#nested(this.#emit(Op.look, 0, node.negated ? 1 : 0), node.body, node.behind ? -1 : 1);
        break;
      case 'atomic':
        this.#nested(this.#emit(Op.atomic), node.body, direction);
        break;
      case 'reference':
        this.#reference(node, direction);
        break;
      case 'repeat':
        this.#repeat(node, direction);
    }
  }

  #anchor(anchor: string): void {
    if (anchor === '^') this.#emit(Op.start);
    else if (anchor === '$') this.#emit(Op.end);
    else this.#emit(Op.boundary, anchor === '\\b' ? 1 : 0);
  }

  #setIndex({ source, flags }: Extract<Node, { kind: 'set' }>): number {
    const key = `${flags} ${source}`;
    return this.#setIndexes.getOrInsertComputed(key, () => this.#sets.push(new CharSet(source, flags)) - 1);
  }

  #reference({ group, ignoreCase }: Extract<Node, { kind: 'reference' }>, direction: number): void {
    const index = typeof group === 'number' ? group : (this.#parsed.groupNames.get(group) ?? 0);
    this.#emit(ignoreCase ? Op.foldedReference : Op.reference, 2 * index, direction);
  }

  /** Emits a body that the instruction `head` runs as a match of its own. */
  #nested(head: Instruction, body: Node, direction: number): void {
    this.#node(body, direction);
    this.#emit(Op.match);
    head.a = this.#code.length;
  }

  #group({ index, body }: Extract<Node, { kind: 'group' }>, direction: number): void {
    const { hasReferences } = this.#parsed;
    if (hasReferences) this.#emit(Op.save, 2 * index + (direction > 0 ? 0 : 1));
    this.#node(body, direction);
    if (hasReferences) this.#emit(Op.save, 2 * index + (direction > 0 ? 1 : 0));
  }

  #choice(parts: readonly Node[], direction: number): void {
    const jumps: Instruction[] = [];
    for (const [index, part] of parts.entries()) {
      const split = index < parts.length - 1 ? this.#emit(Op.split, this.#code.length + 1) : undefined;
      this.#node(part, direction);
      if (split === undefined) break;
      jumps.push(this.#emit(Op.jump));
      split.b = this.#code.length;
    }
    for (const jump of jumps) jump.a = this.#code.length;
  }

  #repeat({ min, max, lazy, body }: Extract<Node, { kind: 'repeat' }>, direction: number): void {
    for (let i = 0; i < min; i++) this.#node(body, direction);
    const splits: Instruction[] = [];
    if (max >= UNBOUNDED_FROM) {
      this.#textLengthMax = Math.min(this.#textLengthMax, max);
      const head = this.#code.length;
      splits.push(this.#emit(Op.split, head + 1));
      const register = body.kind === 'char' || body.kind === 'set' ? undefined : this.#registerCount++;
      if (register !== undefined) this.#emit(Op.save, register);
      this.#node(body, direction);
      if (register !== undefined) this.#emit(Op.progress, register);
      this.#emit(Op.jump, head);
    } else {
      for (let i = min; i < max; i++) {
        splits.push(this.#emit(Op.split, this.#code.length + 1));
        this.#node(body, direction);
      }
    }
    for (const split of splits) {
      split.b = this.#code.length;
      if (lazy) [split.a, split.b] = [split.b, split.a];
    }
  }
}
