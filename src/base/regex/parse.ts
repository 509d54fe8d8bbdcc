/** A node of a parsed regular expression. Only whether a text matches is asked, so greediness matters only to captures. */
export type Node =
  | { readonly kind: 'char'; readonly code: number }
  /** One character that JavaScript's own engine decides on: a class, an escape or `.`. */
  | { readonly kind: 'set'; readonly source: string; readonly flags: string }
  | { readonly kind: 'anchor'; readonly anchor: '^' | '$' | '\\b' | '\\B' }
  | { readonly kind: 'sequence' | 'choice'; readonly parts: readonly Node[] }
  | { readonly kind: 'group'; readonly index: number; readonly body: Node }
  | { readonly kind: 'look'; readonly behind: boolean; readonly negated: boolean; readonly body: Node }
  /** Keeps the first way in which its body matches: `(?>…)` and possessive quantifiers. */
  | { readonly kind: 'atomic'; readonly body: Node }
  | { readonly kind: 'reference'; readonly group: number | string; readonly ignoreCase: boolean }
  | {
      readonly kind: 'repeat';
      readonly min: number;
      readonly max: number;
      readonly lazy: boolean;
      readonly body: Node;
    };

export interface Parsed {
  readonly root: Node;
  readonly groupCount: number;
  readonly groupNames: ReadonlyMap<string, number>;
  readonly hasReferences: boolean;
  /** Number of distinct `set` nodes. */
  readonly setCount: number;
}

const QUANTIFIER = /(?:([*+?])|\{(\d+)(,(\d*))?\})(\?)?/y;
const GROUP_START = /\((?:\?(:|<?[=!]|<[^>]+>))?/y;
const ANCHOR = /[$^]|\\[bB]/y;
const CLASS = /\[(?:[^\\\]]|\\[^])*\]|\./y;
const NUMBERED_REFERENCE = /\\([1-9]\d*)/y;
const NAMED_REFERENCE = /\\k<([^>]+)>/y;
const ESCAPE = /\\(?:c[A-Za-z]|x[\da-fA-F]{2}|u[\da-fA-F]{4}|[0-3][0-7]{0,2}|[4-7][0-7]?|[^c])/y;
const UNICODE_ESCAPE = /\\(?:[pPu]\{[^}]*\}|u[dD][89abAB][\da-fA-F]{2}\\u[dD][c-fC-F][\da-fA-F]{2})/y;
/** Finds the capturing groups. Escapes and classes are matched only to skip them. */
const CAPTURES = /\\[^]|\[(?:[^\\\]]|\\[^])*\]|(\((?!\?))|\(\?<(?![=!])([^>]+)>/g;

/** Parses an expression that `new RegExp(source, flags)` accepts. Undefined if its groups are nested deeper than `depthMax`. */
export function parse(source: string, flags: string, depthMax: number): Parsed | undefined {
  return new Parser(source, flags).parse(depthMax);
}

/** A group whose closing parenthesis has not been read yet. */
interface OpenGroup {
  readonly wrap: (body: Node) => Node;
  readonly alternatives: Node[];
  parts: Node[];
}

function bodyOf({ alternatives, parts }: OpenGroup): Node {
  const last: Node = { kind: 'sequence', parts };
  return alternatives.length === 0 ? last : { kind: 'choice', parts: [...alternatives, last] };
}

class Parser {
  readonly #source: string;
  readonly #flags: string;
  readonly #unicode: boolean;
  readonly #ignoreCase: boolean;
  readonly #groupNames = new Map<string, number>();
  readonly #sets = new Set<string>();
  #groupCount = 0;
  #groupsOpened = 0;
  #hasReferences = false;
  #at = 0;

  constructor(source: string, flags: string) {
    this.#source = source;
    this.#flags = flags;
    this.#unicode = flags.includes('u');
    this.#ignoreCase = flags.includes('i');
    for (const [, plain, name] of source.matchAll(CAPTURES)) {
      if (plain !== undefined) this.#groupCount++;
      if (name !== undefined) this.#groupNames.set(name, ++this.#groupCount);
    }
  }

  parse(depthMax: number): Parsed | undefined {
    const outer: OpenGroup[] = [];
    let group: OpenGroup = { wrap: (body) => body, alternatives: [], parts: [] };
    while (this.#at < this.#source.length) {
      const char = this.#source[this.#at];
      if (char === '(') {
        if (outer.push(group) > depthMax) return undefined;
        group = { wrap: this.#groupStart(), alternatives: [], parts: [] };
      } else if (char === ')') {
        this.#at++;
        const closed = group.wrap(bodyOf(group));
        group = outer.pop() ?? group;
        group.parts.push(this.#quantified(closed));
      } else if (char === '|') {
        this.#at++;
        group.alternatives.push({ kind: 'sequence', parts: group.parts });
        group.parts = [];
      } else group.parts.push(this.#quantified(this.#atom()));
    }
    return {
      root: bodyOf(group),
      groupCount: this.#groupCount,
      groupNames: this.#groupNames,
      hasReferences: this.#hasReferences,
      setCount: this.#sets.size,
    };
  }

  #take(token: RegExp): RegExpExecArray | undefined {
    token.lastIndex = this.#at;
    const match = token.exec(this.#source);
    if (match !== null) this.#at = token.lastIndex;
    return match ?? undefined;
  }

  #groupStart(): (body: Node) => Node {
    const mark = this.#take(GROUP_START)?.[1];
    if (mark === ':') return (body) => body;
    if (mark !== undefined && !mark.endsWith('>')) {
      return (body) => ({ kind: 'look', behind: mark.startsWith('<'), negated: mark.endsWith('!'), body });
    }
    const index = ++this.#groupsOpened;
    return (body) => ({ kind: 'group', index, body });
  }

  #quantified(body: Node): Node {
    const match = this.#take(QUANTIFIER);
    if (match === undefined) return body;
    const [, sign, least, , most = least, question] = match;
    const lazy = question !== undefined;
    if (sign !== undefined) {
      return { kind: 'repeat', min: sign === '+' ? 1 : 0, max: sign === '?' ? 1 : Infinity, lazy, body };
    }
    return { kind: 'repeat', min: Number(least), max: most === '' ? Infinity : Number(most), lazy, body };
  }

  #atom(): Node {
    const anchor = this.#take(ANCHOR)?.[0];
    if (anchor === '^' || anchor === '$' || anchor === '\\b' || anchor === '\\B')
      return { kind: 'anchor', anchor };
    const escaped = this.#source[this.#at] === '\\';
    const group = escaped ? this.#reference() : undefined;
    if (group !== undefined) {
      this.#hasReferences = true;
      return { kind: 'reference', group, ignoreCase: this.#ignoreCase };
    }
    const set = escaped
      ? ((this.#unicode ? this.#take(UNICODE_ESCAPE) : undefined) ?? this.#take(ESCAPE))
      : this.#take(CLASS);
    if (set !== undefined) return this.#set(set[0]);
    const code = this.#unicode
      ? (this.#source.codePointAt(this.#at) ?? 0)
      : this.#source.charCodeAt(this.#at);
    this.#at += code > 0xffff ? 2 : 1;
    if (!this.#ignoreCase) return { kind: 'char', code };
    const hex = code.toString(16).padStart(4, '0');
    return this.#set(this.#unicode ? `\\u{${hex}}` : `\\u${hex}`);
  }

  #set(source: string): Node {
    this.#sets.add(source);
    return { kind: 'set', source, flags: this.#flags };
  }

  /** `\k` without named groups is the letter, and a number above the count of groups is an octal escape. */
  #reference(): number | string | undefined {
    const name = this.#groupNames.size > 0 ? this.#take(NAMED_REFERENCE)?.[1] : undefined;
    if (name !== undefined) return name;
    const start = this.#at;
    const number = Number(this.#take(NUMBERED_REFERENCE)?.[1]);
    if (number <= this.#groupCount) return number;
    this.#at = start;
    return undefined;
  }
}
