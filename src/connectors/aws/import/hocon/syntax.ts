import { checkNesting } from '../../../../input/files/expansion.ts';
import { syntaxError, Tokens } from './tokens.ts';

export interface Substitution {
  readonly kind: 'substitution';
  readonly path: readonly KeyPart[];
  readonly isOptional: boolean;
  readonly line: number;
}

export type KeyPart = { readonly kind: 'word' | 'quoted' | 'space'; readonly text: string } | Substitution;

/** A value is one or more parts on a line, which are concatenated. */
export type Part =
  | KeyPart
  | { readonly kind: 'object'; readonly members: readonly Member[] }
  | { readonly kind: 'list'; readonly items: readonly (readonly Part[])[] };

export interface Member {
  /** Undefined for an include, whose value names the file. */
  readonly key: readonly KeyPart[] | undefined;
  /** Empty for a key without a value, which unsets the key. */
  readonly value: readonly Part[];
  /** Written with `+=`. */
  readonly appends: boolean;
  readonly line: number;
}

/** Parses a file, whose outer braces are optional. Throws ContentError. */
export function parseMembers(text: string): readonly Member[] {
  const tokens = new Tokens(text);
  tokens.skipBlanks();
  const members = readMembers(tokens, 0, tokens.isAt('{') ? tokens.take().line : undefined);
  tokens.skipBlanks();
  if (!tokens.isAt('end'))
    throw syntaxError('There is text after the last closing brace', tokens.peek().line);
  return members;
}

/** `openedAt` is the line of the opening brace. Without one, a closing brace too many ends the file. */
function readMembers(tokens: Tokens, depth: number, openedAt: number | undefined): readonly Member[] {
  const members = readUntil(tokens, '}', () => readMember(tokens, depth));
  if (tokens.take().kind === 'end' && openedAt !== undefined)
    throw syntaxError('The object is not closed', openedAt);
  return members;
}

/** Reads items that commas or line breaks separate. */
function readUntil<T>(tokens: Tokens, closing: '}' | ']', read: () => T): readonly T[] {
  const items: T[] = [];
  tokens.skipBlanks();
  while (!tokens.isAt(closing, 'end')) {
    items.push(read());
    // Releases have taken a stray bracket after a field for a separator.
    if (closing === '}' && tokens.isAt(']')) tokens.take();
    tokens.skipBlanks();
    if (tokens.isAt(',')) tokens.take();
    tokens.skipBlanks();
  }
  return items;
}

function isInclude(tokens: Tokens): boolean {
  return tokens.isAt('word') && ['include', 'require'].includes(tokens.peek().text);
}

function readMember(tokens: Tokens, depth: number): Member {
  const { line } = tokens.peek();
  if (isInclude(tokens)) {
    tokens.take();
    return { key: undefined, value: readValue(tokens, depth), appends: false, line };
  }
  const key = readKey(tokens, depth);
  tokens.skipBlanks();
  if (!tokens.isAt('=', '+=', '{')) throw syntaxError("Expected '=' or '{' after the key", line);
  const appends = !tokens.isAt('{') && tokens.take().kind === '+=';
  tokens.skipBlanks();
  if (tokens.isAt(',', '}', ']')) return { key, value: [], appends, line };
  const value: readonly Part[] = isInclude(tokens)
    ? [{ kind: 'object', members: [readMember(tokens, depth + 1)] }]
    : readValue(tokens, depth);
  return { key, value, appends, line };
}

function readKey(tokens: Tokens, depth: number): readonly KeyPart[] {
  return readParts(tokens, 'key', () => readKeyPart(tokens, depth + 1));
}

function readValue(tokens: Tokens, depth: number): readonly Part[] {
  return readParts(tokens, 'value', () => readKeyPart(tokens, depth + 1) ?? readContainer(tokens, depth + 1));
}

function readParts<T extends Part>(tokens: Tokens, what: string, read: () => T | undefined): readonly T[] {
  const parts: T[] = [];
  tokens.skipBlanks();
  for (let part = read(); part !== undefined; part = read()) parts.push(part);
  if (parts.at(-1)?.kind === 'space') parts.pop();
  if (parts.length > 0) return parts;
  const { kind, text, line } = tokens.peek();
  throw syntaxError(kind === 'end' ? `A ${what} is missing at the end` : `Unexpected '${text}'`, line);
}

function readKeyPart(tokens: Tokens, depth: number): KeyPart | undefined {
  const { kind, line } = tokens.peek();
  checkNesting(depth, () => line);
  if (kind === 'word' || kind === 'quoted' || kind === 'space') return { kind, text: tokens.take().text };
  if (kind !== '${' && kind !== '${?') return undefined;
  tokens.take();
  const path = readKey(tokens, depth);
  if (tokens.take().kind !== '}') throw syntaxError('The substitution is not closed', line);
  return { kind: 'substitution', path, isOptional: kind === '${?', line };
}

function readContainer(tokens: Tokens, depth: number): Part | undefined {
  if (!tokens.isAt('{', '[')) return undefined;
  const { kind, line } = tokens.take();
  if (kind === '{') return { kind: 'object', members: readMembers(tokens, depth, line) };
  const items = readUntil(tokens, ']', () => readValue(tokens, depth));
  if (tokens.take().kind === 'end') throw syntaxError('The array is not closed', line);
  return { kind: 'list', items };
}
