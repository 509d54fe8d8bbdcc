/** Offsets kept of one field: start and end of its name, start and end of its value. */
const OFFSETS_PER_FIELD = 4;

/** A request's line and header fields: the text as received, and the offsets of the fields in it. */
export class RequestHead {
  readonly method: string;
  /** Path and query; `*` for OPTIONS of the whole server. Of an absolute target, what comes after the authority. */
  readonly url: string;
  /** 0 or 1: the x of HTTP/1.x. */
  readonly minorVersion: number;
  readonly #text: string;
  readonly #fields: readonly number[];
  readonly #authority: string | undefined;
  /**
   * Bit sets of the name lengths (modulo 32) that occur, and that occur more than once. They let most lookups skip the
   * search, because a name is usually absent or unique.
   */
  readonly #lengths: number;
  readonly #sharedLengths: number;

  constructor(parts: {
    readonly method: string;
    readonly target: string;
    readonly minorVersion: number;
    /** The whole head, one character a byte. */
    readonly text: string;
    readonly fields: readonly number[];
  }) {
    this.method = parts.method;
    this.minorVersion = parts.minorVersion;
    this.#text = parts.text;
    this.#fields = parts.fields;
    const { target, fields } = parts;
    let lengths = 0;
    let shared = 0;
    for (let i = 0; i < fields.length; i += OFFSETS_PER_FIELD) {
      const bit = 1 << ((fields[i + 1] as number) - (fields[i] as number));
      shared |= lengths & bit;
      lengths |= bit;
    }
    this.#lengths = lengths;
    this.#sharedLengths = shared;
    if (target.charCodeAt(0) === SLASH) {
      this.url = target;
      this.#authority = undefined;
    } else {
      const { authority, path } = splitAbsolute(target);
      this.url = path;
      this.#authority = authority;
    }
  }

  /** The whole head as received, one character a byte. */
  get text(): string {
    return this.#text;
  }

  /** Value of the first field of this name, without white space around it. `name` is in lower case. */
  header(name: string): string | undefined {
    // The authority of an absolute target takes precedence over Host (RFC 9112 section 3.2.2).
    if (this.#authority !== undefined && name === 'host') return this.#authority;
    const at = this.#first(name);
    return at < 0 ? undefined : this.#value(at);
  }

  /** Values of all fields of this name, in order, with commas between them; undefined without any. */
  joined(name: string): string | undefined {
    if (this.#authority !== undefined && name === 'host') return this.#authority;
    const at = this.#first(name);
    if (at < 0) return undefined;
    return this.#next(name, at) < 0 ? this.#value(at) : this.valuesOf(name).join(',');
  }

  /** Values of all fields of this name, in order and as received. */
  valuesOf(name: string): string[] {
    const found: string[] = [];
    for (let at = this.#first(name); at >= 0; at = this.#next(name, at)) found.push(this.#value(at));
    return found;
  }

  /** All fields by name in lower case; values of one name are joined by commas, cookies by semicolons. */
  record(): Record<string, string> {
    const record = Object.create(null) as Record<string, string>;
    const fields = this.#fields;
    for (let i = 0; i < fields.length; i += OFFSETS_PER_FIELD) {
      const name = this.#text.slice(fields[i], fields[i + 1]).toLowerCase();
      const value = this.#text.slice(fields[i + 2], fields[i + 3]);
      const before = record[name];
      record[name] = before === undefined ? value : `${before}${name === 'cookie' ? '; ' : ', '}${value}`;
    }
    if (this.#authority !== undefined) record['host'] = this.#authority;
    return record;
  }

  /** How many fields have this name. */
  count(name: string): number {
    let count = 0;
    for (let at = this.#first(name); at >= 0; at = this.#next(name, at)) count++;
    return count;
  }

  /** The index in `#fields` of the first field with this name, or -1. */
  #first(name: string): number {
    return (this.#lengths & (1 << name.length)) === 0 ? -1 : this.#find(name, 0);
  }

  #next(name: string, after: number): number {
    return (this.#sharedLengths & (1 << name.length)) === 0
      ? -1
      : this.#find(name, after + OFFSETS_PER_FIELD);
  }

  #find(name: string, from: number): number {
    for (let at = from; at < this.#fields.length; at += OFFSETS_PER_FIELD)
      if (this.#isNamed(at, name)) return at;
    return -1;
  }

  #value(at: number): string {
    return this.#text.slice(this.#fields[at + 2], this.#fields[at + 3]);
  }

  #isNamed(at: number, name: string): boolean {
    const start = this.#fields[at] ?? 0;
    const size = (this.#fields[at + 1] ?? 0) - start;
    if (size !== name.length) return false;
    const text = this.#text;
    for (let i = 0; i < size; i++) {
      let code = text.charCodeAt(start + i);
      if (code >= UPPER_A && code <= UPPER_Z) code |= LOWER_BIT;
      if (code !== name.charCodeAt(i)) return false;
    }
    return true;
  }
}

const SLASH = 0x2f;
const UPPER_A = 0x41;
const UPPER_Z = 0x5a;
const LOWER_BIT = 0x20;

/** Splits `http://authority/path?query`. Any other target is returned unchanged, without an authority. */
function splitAbsolute(target: string): { readonly authority: string | undefined; readonly path: string } {
  const match = /^https?:\/\/([^/?#]+)(.*)$/i.exec(target);
  if (match === null) return { authority: undefined, path: target };
  const rest = match[2] ?? '';
  return { authority: match[1], path: rest.startsWith('/') ? rest : `/${rest}` };
}
