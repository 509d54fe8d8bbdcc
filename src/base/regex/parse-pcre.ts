import type { Node, Parsed } from './parse.ts';
import { ESCAPE, memberOf, POSIX_CLASSES, setOf, UnsupportedSyntaxError } from './pcre-escapes.ts';
import type { Member } from './pcre-escapes.ts';

const QUANTIFIER = /(?:([*+?])|\{(\d+)(,(\d*))?\})([?+])?/y;
const COMMENT = /\(\?#[^)]*\)|\\Q\\E|\\E/y;
const EXTENDED_SPACE = /\s+|#.*/y;
const QUOTED = /\\Q([^]*?)(?:\\E|$)/y;
const ASSERTION = /[$^]|\\[AzZbBGKR]|\[\[:[<>]:\]\]/y;
const OPTIONS = /\(\?(\^?[imsxUJ]*)(?:-([imsxUJ]*))?([:)])/y;
const GROUP_START = /\((?:\?(<?[=!]|>)|\?P?<(\w+)>|\?'(\w+)')?/y;
const REFERENCE = /\\g(-?\d+)|\\[gk]\{(-?\w+)\}|\\k<(\w+)>|\\k'(\w+)'|\(\?P=(\w+)\)|\\([1-9])(?!\d)/y;
const LONG_REFERENCE = /\\([1-9]\d+)/y;
const POSIX_CLASS = /\[:(\^?)(\w+):\]/y;
const CHARACTER = /[^]/uy;

const UNSUPPORTED: readonly (readonly [what: string, syntax: RegExp])[] = [
  ['recursion or subroutine call', /\(\?(?:R|[+-]?\d+|&\w+|P>\w+)\)|\\g[<']/y],
  ['conditional group', /\(\?\(/y],
  ['branch reset group', /\(\?\|/y],
  ['callout', /\(\?C\d*/y],
  ['backtracking verb or setting', /\(\*\w*/y],
  ['POSIX class outside brackets', /\[:\^?[a-z]{4,6}:\]/y],
  ['repetition without a minimum', /\{,\d+\}/y],
];

/** Escapes and anchors that can be written with other syntax. `\K` changes only which text is reported as the match. */
const SHORTHANDS: Readonly<Record<string, string>> = {
  '\\Z': String.raw`(?=\n?\z)`,
  '\\K': '',
  '\\R': String.raw`(?>\r\n|\v)`,
  '[[:<:]]': String.raw`\b(?=\w)`,
  '[[:>:]]': String.raw`\b(?<=\w)`,
  'multiline ^': String.raw`(?<!\N)`,
  'multiline $': String.raw`(?!\N)`,
};

/** Parses PCRE, the syntax of RabbitMQ's patterns. Undefined if groups are nested deeper than `depthMax`. Throws SyntaxError. */
export function parsePcre(source: string, options: string, depthMax: number): Parsed | undefined {
  return new Parser(source, options, depthMax).parse();
}

class Parser {
  readonly #source: string;
  readonly #groupNames = new Map<string, number>();
  readonly #references: (number | string)[] = [];
  readonly #sets = new Set<string>();
  /** The letters of the options that are on, such as `i`. */
  #options: string;
  #depthLeft: number;
  #tooDeep = false;
  #groupCount = 0;
  #at = 0;

  constructor(source: string, options: string, depthMax: number) {
    this.#source = source;
    this.#options = options;
    this.#depthLeft = depthMax;
  }

  parse(): Parsed | undefined {
    const root = this.#alternatives();
    if (this.#tooDeep) return undefined;
    if (this.#at < this.#source.length) throw this.#invalid("unmatched ')'");
    const groupCount = this.#groupCount;
    for (const group of this.#references) {
      const index = typeof group === 'number' ? group : (this.#groupNames.get(group) ?? 0);
      if (index < 1 || index > groupCount) throw this.#invalid(`there is no group ${group}`);
    }
    const hasReferences = this.#references.length > 0;
    return { root, groupCount, groupNames: this.#groupNames, hasReferences, setCount: this.#sets.size };
  }

  #invalid(why: string): SyntaxError {
    return new SyntaxError(`Invalid regular expression: ${why}, at offset ${this.#at}`);
  }

  #take(token: RegExp): (string | undefined)[] | undefined {
    token.lastIndex = this.#at;
    const match = token.exec(this.#source);
    if (match !== null) this.#at = token.lastIndex;
    return match ?? undefined;
  }

  #skip(char: string): boolean {
    const isNext = this.#source[this.#at] === char;
    if (isNext) this.#at++;
    return isNext;
  }

  /** The next character that is not part of a comment; undefined at the end. */
  #peek(): string | undefined {
    while (this.#take(COMMENT) ?? (this.#options.includes('x') && this.#take(EXTENDED_SPACE)));
    return this.#source[this.#at];
  }

  #alternatives(): Node {
    const choices: Node[] = [];
    do {
      const parts: Node[] = [];
      while (!'|)'.includes(this.#peek() ?? ')')) {
        // A quantifier after quoted text repeats its last character.
        const quoted = this.#take(QUOTED)?.[1];
        if (quoted === undefined) parts.push(this.#atom());
        else for (const char of quoted) parts.push(this.#node(char.codePointAt(0) ?? 0));
        const last = parts.pop();
        if (last !== undefined) parts.push(this.#quantified(last));
      }
      choices.push({ kind: 'sequence', parts });
    } while (this.#skip('|'));
    return { kind: choices.length > 1 ? 'choice' : 'sequence', parts: choices };
  }

  #quantified(body: Node): Node {
    this.#peek();
    const match = this.#take(QUANTIFIER);
    if (match === undefined) return body;
    const [, sign, least = sign === '+' ? '1' : '0', , most = least, suffix] = match;
    const min = Number(least);
    const max = sign === '?' ? 1 : sign !== undefined || most === '' ? Infinity : Number(most);
    if (min > max) throw this.#invalid('the numbers in {} are out of order');
    const lazy = suffix !== '+' && (suffix === '?') !== this.#options.includes('U');
    const repeat: Node = { kind: 'repeat', min, max, lazy, body };
    return suffix === '+' ? { kind: 'atomic', body: repeat } : repeat;
  }

  #atom(): Node {
    for (const [what, syntax] of UNSUPPORTED) {
      const text = this.#take(syntax)?.[0];
      if (text !== undefined) throw new UnsupportedSyntaxError(what, text);
    }
    if (this.#take(QUANTIFIER)) throw this.#invalid('nothing to repeat');
    const special = this.#assertion() ?? this.#reference() ?? this.#group();
    if (special !== undefined) return special;
    if (this.#skip('[')) return this.#node(this.#class());
    if (this.#skip('.')) return this.#node(this.#options.includes('s') ? '[^]' : memberOf('\\N'));
    return this.#node(this.#member());
  }

  #assertion(): Node | undefined {
    const text = this.#take(ASSERTION)?.[0];
    if (text === undefined) return undefined;
    const shorthand =
      SHORTHANDS[text] ?? (this.#options.includes('m') ? SHORTHANDS[`multiline ${text}`] : undefined);
    if (shorthand !== undefined) return new Parser(shorthand, '', Infinity).#alternatives();
    if (text === '\\b' || text === '\\B') return { kind: 'anchor', anchor: text };
    return { kind: 'anchor', anchor: text === '$' || text === '\\z' ? '$' : '^' };
  }

  #reference(): Node | undefined {
    const start = this.#at;
    const long = this.#take(LONG_REFERENCE)?.[1];
    // A number above the count of groups so far is an octal escape.
    if (Number(long) > this.#groupCount) this.#at = start;
    const text = this.#at > start ? long : this.#take(REFERENCE)?.slice(1).join('');
    if (text === undefined) return undefined;
    const number = Number(text);
    const group = Number.isNaN(number) ? text : number < 0 ? this.#groupCount + 1 + number : number;
    this.#references.push(group);
    return { kind: 'reference', group, ignoreCase: this.#options.includes('i') };
  }

  #group(): Node | undefined {
    const outer = this.#options;
    const options = this.#take(OPTIONS);
    if (options !== undefined) {
      const [, on = '', off = '', end] = options;
      this.#options = [...new Set(on.startsWith('^') ? on : outer + on)]
        .filter((one) => !off.includes(one))
        .join('');
      // `(?i)` holds until the end of the enclosing group.
      return end === ')' ? { kind: 'sequence', parts: [] } : this.#groupBody(outer);
    }
    const start = this.#take(GROUP_START);
    if (start === undefined) return undefined;
    const [text, mark, inAngles, name = inAngles] = start;
    if (text === '(' && this.#source[this.#at] === '?')
      throw new UnsupportedSyntaxError('group or option', this.#source.slice(this.#at - 1, this.#at + 2));
    if (mark === '>') return { kind: 'atomic', body: this.#groupBody(outer) };
    if (mark !== undefined)
      return {
        kind: 'look',
        behind: mark.startsWith('<'),
        negated: mark.endsWith('!'),
        body: this.#groupBody(outer),
      };
    const index = ++this.#groupCount;
    if (name !== undefined && !this.#groupNames.has(name)) this.#groupNames.set(name, index);
    return { kind: 'group', index, body: this.#groupBody(outer) };
  }

  #groupBody(outerOptions: string): Node {
    if (--this.#depthLeft < 0) [this.#tooDeep, this.#at] = [true, this.#source.length];
    const body = this.#alternatives();
    if (!this.#skip(')') && !this.#tooDeep) throw this.#invalid("missing ')'");
    this.#depthLeft++;
    this.#options = outerOptions;
    return body;
  }

  /** Reads a class after its `[`. A `]` in the first place is a member. */
  #class(): string {
    const negated = this.#skip('^');
    const sets: string[] = [];
    let chars = '';
    do {
      const quoted = this.#take(QUOTED)?.[1];
      for (const char of quoted ?? '') chars += escaped(char.codePointAt(0) ?? 0);
      if (quoted !== undefined) continue;
      const from = this.#member(true);
      const to = typeof from === 'number' && this.#take(/-(?!\])/y) ? this.#member(true) : from;
      if (typeof to === 'string') sets.push(to);
      if (typeof from === 'string') continue;
      if (typeof to === 'number' && to < from) throw this.#invalid('a range in [] is out of order');
      chars += `${escaped(from)}${typeof to === 'number' ? `-${escaped(to)}` : '\\-'}`;
    } while (!this.#skip(']'));
    const anyOf = [setOf(chars, false), ...new Set(sets)].join('|');
    return negated ? `^(?!${anyOf})` : anyOf;
  }

  #member(inClass = false): Member {
    const [text, not, name = ''] = (inClass ? this.#take(POSIX_CLASS) : undefined) ?? [];
    if (text !== undefined) {
      const members = POSIX_CLASSES.get(name);
      if (members === undefined) throw new UnsupportedSyntaxError('unknown POSIX class', text);
      return setOf(members, not === '^');
    }
    const escape = this.#take(ESCAPE)?.[0];
    if (escape !== undefined) return memberOf(escape);
    const char = this.#take(CHARACTER)?.[0];
    if (char === undefined) throw this.#invalid("missing ']'");
    if (char === '\\') throw this.#invalid('the pattern ends with \\');
    return char.codePointAt(0) ?? 0;
  }

  #node(member: Member): Node {
    const flags = this.#options.includes('i') ? 'iu' : 'u';
    if (typeof member === 'number' && flags === 'u') return { kind: 'char', code: member };
    const source = typeof member === 'number' ? escaped(member) : member;
    this.#sets.add(source);
    return { kind: 'set', source, flags };
  }
}

function escaped(code: number): string {
  return `\\u{${code.toString(16)}}`;
}
