import {
  LineCounter,
  isAlias,
  isMap,
  isNode,
  isScalar,
  isSeq,
  parseAllDocuments,
  type Document,
  type ErrorCode,
  type Scalar,
  type YAMLMap,
} from 'yaml';
import { isJsonTooDeep } from '../../base/json-depth.ts';
import { isTable, type Table } from '../schemas/read.ts';
import { checkNesting, nestingError } from './expansion.ts';
import { tryJson, withoutJsonComments } from './json.ts';
import { withStrictIndentation } from './loose-yaml.ts';
import { ContentError, lineAt, pastingError, type Path } from './problem.ts';
import { Unquoted } from './scalars.ts';

/** Values of one document, with every alias counted as a copy. */
const VALUES_MAX = 2_000_000;
/** Characters that aliases may add to a document. */
const ALIASED_CHARS_MAX = 32 * 1024 * 1024;

/** The extent of a value with its aliases expanded. */
interface Extent {
  readonly size: number;
  readonly chars: number;
  /** Levels of maps and lists. */
  readonly height: number;
}

/** A YAML or JSON file with its aliases and merge keys resolved. */
export interface YamlDocument {
  /** Maps, lists, quoted text, `Unquoted` scalars and null. Undefined when the file has no content. */
  readonly value: unknown;
  /** The line of a position, or of the nearest position around it that exists. */
  lineOf(path: Path): number | undefined;
  /** Top-level keys under which an anchor is defined. */
  readonly anchorHolders: ReadonlySet<string>;
}

const QUOTE_IT = 'Put the value in single quotes';
const ALIAS_HINT = `A value that begins with * is an alias and needs an anchor (&name) above it. If it is text: ${QUOTE_IT.toLowerCase()}`;
const INDENTATION =
  'the indentation is inconsistent, or a bracket is not closed. Align the keys of a map and the dashes of a list';
const NESTED = `unexpected ": ". Check the indentation of this line and the next. If the colon is part of a value: ${QUOTE_IT.toLowerCase()}`;

/** The parser's own messages are not used because some of them quote the file, which may hold secrets. */
const CAUSES: Partial<Record<ErrorCode, string>> = {
  TAB_AS_INDENT: 'the line is indented with a tab. Indent with spaces',
  BAD_INDENT: INDENTATION,
  BAD_ALIAS: ALIAS_HINT,
  BAD_DQ_ESCAPE: `a backslash inside double quotes begins an escape sequence. ${QUOTE_IT}`,
  BAD_SCALAR_START: `the value begins with a character that YAML reserves. ${QUOTE_IT}`,
  BLOCK_AS_IMPLICIT_KEY: NESTED,
  MULTILINE_IMPLICIT_KEY: 'expected "name: value". Check for a missing colon, or a missing space after it',
  MISSING_CHAR:
    'a closing quote, a bracket, a comma, a dash or a colon is missing. Check the indentation too',
  TAG_RESOLVE_FAILED: `a value that begins with ! is a YAML tag, which is not supported. ${QUOTE_IT}, or use \${NAME} for an environment variable`,
};
const OTHER_CAUSE =
  'unexpected text. Check the indentation, and put values with special characters in single quotes';

/** Unicode noncharacters that stand in for the braces of `${NAME}`, which would otherwise be syntax inside `{ … }` and `[ … ]`. */
const [OPEN, CLOSE] = ['\ufdd0', '\ufdd1'];
const REFERENCE = /\$\{([A-Za-z_]\w*(?::[-?][^{}\n"']*)?)\}/g;

interface YamlOptions {
  readonly keepTags?: boolean;
  readonly aliasedValuesMax?: number;
  /** Accepts what PyYAML accepts: loose indentation inside brackets and quotes, and a repeated key, which is reported here. */
  readonly onLeniency?: ((warning: string, line: number | undefined) => void) | undefined;
}

/**
 * Parses YAML, or JSON with or without comments. With `keepTags`, `!Ref x` is no error, and gives `{ '!Ref': x }`. Throws
 * ContentError with the line.
 */
export function parseYaml(
  text: string,
  { keepTags = false, aliasedValuesMax = VALUES_MAX, onLeniency }: YamlOptions = {},
): YamlDocument {
  const lineCounter = new LineCounter();
  const isLenient = onLeniency !== undefined;
  const source = isLenient ? withStrictIndentation(prepared(text)) : prepared(text);
  const documents = documentsOf(source, lineCounter);
  const lineOfOffset = (offset: number): number => lineCounter.linePos(offset).line;
  for (const { errors, warnings } of documents) {
    const error =
      errors.find(({ message }) => !isLenient || !message.startsWith('Comments must be separated')) ??
      warnings.find(({ code }) => code === 'TAG_RESOLVE_FAILED' && !keepTags);
    if (error === undefined) continue;
    const line = lineOfOffset(Math.min(error.pos[0], (isLenient ? source : text).trimEnd().length));
    // The parser reports a stack overflow with this code.
    if (errors.some(({ code }) => code === 'RESOURCE_EXHAUSTION')) throw nestingError(line);
    throw (
      pastingError(text, line) ??
      tabError(text, line) ??
      new ContentError(`not valid YAML: ${CAUSES[error.code] ?? OTHER_CAUSE}`, line)
    );
  }
  const [document, second] = documents.filter(
    ({ contents }) => contents !== null && !(isScalar(contents) && contents.value === null),
  );
  if (second !== undefined) {
    const line = lineOfOffset(second.range[0]);
    throw new ContentError(
      'a second YAML document begins here. Remove the "---" line and merge the two',
      line,
    );
  }
  const converter = new Converter(lineOfOffset, aliasedValuesMax, onLeniency);
  const value = document === undefined ? undefined : converter.convert(document.contents, 0);
  return { value, lineOf: (path) => converter.lineOf(value, path), anchorHolders: converter.anchorHolders };
}

function documentsOf(text: string, lineCounter: LineCounter): readonly Document.Parsed[] {
  try {
    return parseAllDocuments(text, { lineCounter, uniqueKeys: false, prettyErrors: false });
  } catch (error) {
    // The parser's stack has overflowed.
    throw error instanceof RangeError ? nestingError() : error;
  }
}

function prepared(text: string): string {
  const json = /^\s*[[{/]/.test(text) ? withoutJsonComments(text) : '';
  if (isJsonTooDeep(json)) throw nestingError();
  if (tryJson(json) !== undefined) return json.replaceAll('\t', ' ');
  const mask = (part: string): string =>
    part.replace(REFERENCE, (_, inner: string) => `$${OPEN}${inner}${CLOSE}`);
  // Twice, for a reference in the default of another.
  return mask(mask(text));
}

/** The parser often reports a tab as something else, or on the neighbouring line. */
function tabError(text: string, near: number): ContentError | undefined {
  const offset = text.search(/^ *\t[ \t]*[^\s#]/m);
  if (offset < 0 || Math.abs(lineAt(text, offset) - near) > 1) return undefined;
  return new ContentError(`not valid YAML: ${CAUSES.TAB_AS_INDENT}`, lineAt(text, offset));
}

/** Turns the parser's nodes into values, in document order, and remembers their lines. */
class Converter {
  readonly anchorHolders = new Set<string>();
  readonly #lineOfOffset: (offset: number) => number;
  readonly #aliasedValuesMax: number;
  readonly #onLeniency: YamlOptions['onLeniency'];
  readonly #anchors = new Map<string, Extent & { readonly value: unknown }>();
  readonly #lines = new WeakMap<object, ReadonlyMap<string | number, number | undefined>>();
  #anchorCount = 0;
  #size = 0;
  #chars = 0;
  #aliasedValues = 0;
  #aliasedChars = 0;
  /** The greatest depth inside the node that is being converted. */
  #deepest = 0;

  constructor(
    lineOfOffset: (offset: number) => number,
    aliasedValuesMax: number,
    onLeniency: YamlOptions['onLeniency'],
  ) {
    this.#onLeniency = onLeniency;
    this.#lineOfOffset = lineOfOffset;
    this.#aliasedValuesMax = aliasedValuesMax;
  }

  lineOf(root: unknown, path: Path): number | undefined {
    let at = root;
    let line: number | undefined;
    for (const step of path) {
      const found = typeof at === 'object' && at !== null ? this.#lines.get(at)?.get(step) : undefined;
      if (found === undefined) break;
      line = found;
      at = (at as Table)[step];
    }
    return line;
  }

  convert(node: unknown, depth: number): unknown {
    if (isAlias(node)) {
      const anchor = this.#anchors.get(node.source);
      if (anchor === undefined) throw new ContentError(`unknown alias. ${ALIAS_HINT}`, this.#line(node));
      this.#aliasedValues += anchor.size;
      this.#aliasedChars += anchor.chars;
      this.#count(anchor, depth, node);
      return anchor.value;
    }
    const [size, chars, deepest] = [this.#size, this.#chars, this.#deepest];
    this.#deepest = depth;
    this.#count({ size: 1, chars: isScalar(node) ? (node.source?.length ?? 0) : 0, height: 0 }, depth, node);
    const content = this.#valueOf(node, depth);
    const height = this.#deepest - depth;
    this.#deepest = Math.max(this.#deepest, deepest);
    const tag = isNode(node) ? (node.tag ?? '') : '';
    const value = /^!\w/.test(tag) ? { [tag]: content } : content;
    if (isNode(node) && node.anchor !== undefined) {
      this.#anchors.set(node.anchor, { value, size: this.#size - size, chars: this.#chars - chars, height });
      this.#anchorCount++;
    }
    return value;
  }

  #count({ size, chars, height }: Extent, depth: number, node: unknown): void {
    checkNesting(depth + height, () => this.#line(node));
    this.#deepest = Math.max(this.#deepest, depth + height);
    this.#size += size;
    this.#chars += chars;
    const refuse = (limit: string): never => {
      throw new ContentError(`the file expands to more than ${limit}. Use fewer aliases`, this.#line(node));
    };
    if (this.#size > VALUES_MAX) refuse(`${VALUES_MAX} values`);
    if (this.#aliasedValues > this.#aliasedValuesMax) refuse(`${this.#aliasedValuesMax} values`);
    if (this.#aliasedChars > ALIASED_CHARS_MAX) refuse(`${ALIASED_CHARS_MAX} characters`);
  }

  #line(node: unknown): number | undefined {
    const offset = isNode(node) ? node.range?.[0] : undefined;
    return offset === undefined ? undefined : this.#lineOfOffset(offset);
  }

  #valueOf(node: unknown, depth: number): unknown {
    if (isMap(node)) return this.#map(node, depth);
    if (!isSeq(node)) return isScalar(node) ? this.#scalar(node) : null;
    const list = node.items.map((item) => this.convert(item, depth + 1));
    this.#lines.set(list, new Map(node.items.map((item, index) => [index, this.#line(item)])));
    return list;
  }

  #scalar(node: Scalar): unknown {
    const { value, type, anchor } = node;
    if (value === null && anchor !== undefined && node.source === '')
      throw new ContentError(`a value that begins with & is a YAML anchor. ${QUOTE_IT}`, this.#line(node));
    if (value === null) return null;
    const text = restoreBraces(node);
    if (typeof value === 'number' || typeof value === 'boolean') return new Unquoted(text, value);
    return type === 'PLAIN' ? new Unquoted(text, text) : text;
  }

  #map(node: YAMLMap, depth: number): Table {
    const values = new Map<string, unknown>();
    const lines = new Map<string, number | undefined>();
    const merged: Table[] = [];
    for (const pair of node.items) {
      const line = this.#line(pair.key);
      const key = this.#key(pair.key, depth);
      const anchorsBefore = this.#anchorCount;
      const value = this.convert(pair.value, depth + 1);
      if (depth === 0 && this.#anchorCount > anchorsBefore) this.anchorHolders.add(key);
      if (key === '<<' && isScalar(pair.key) && pair.key.type === 'PLAIN') {
        const maps: readonly unknown[] = Array.isArray(value) ? value : [value];
        if (!maps.every(isTable))
          throw new ContentError('the merge key << needs a map, such as <<: *defaults', line);
        merged.push(...maps);
      } else {
        if (values.has(key)) this.#repeated(key, lines.get(key), line);
        values.set(key, value);
        lines.set(key, line);
      }
    }
    // A map's own keys win over merged ones, and an earlier merged map wins over a later one.
    for (const source of merged) {
      for (const [key, value] of Object.entries(source)) {
        if (values.has(key)) continue;
        values.set(key, value);
        lines.set(key, this.#lines.get(source)?.get(key));
      }
    }
    const table = Object.fromEntries(values);
    this.#lines.set(table, lines);
    return table;
  }

  #repeated(key: string, earlier: number | undefined, line: number | undefined): void {
    const problem = `${/^[\w.-]{1,64}$/.test(key) ? `the key ${key}` : 'this key'} is already set on line ${earlier}`;
    if (this.#onLeniency === undefined)
      throw new ContentError(`${problem}. Keys must be unique: merge the two`, line);
    this.#onLeniency(`${problem}. The later value is used`, line);
  }

  #key(node: unknown, depth: number): string {
    const key = this.convert(node, depth + 1);
    const text = isScalar(node) ? restoreBraces(node) : key instanceof Unquoted ? key.text : key;
    if (typeof text !== 'string') {
      const cause =
        'a map or a list is used as a key. If this is a {{ template }}, render it first or put it in quotes';
      throw new ContentError(cause, this.#line(node));
    }
    if (!text.startsWith('\u00a0')) return text;
    throw new ContentError(
      'the line is indented with no-break spaces. Indent with ordinary spaces',
      this.#line(node),
    );
  }
}

function restoreBraces({ source = '' }: Scalar): string {
  return source.replaceAll(OPEN, '{').replaceAll(CLOSE, '}');
}
