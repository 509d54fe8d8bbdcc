/** A page's origin, normalized as browsers send it. */
export interface PageOrigin {
  /** `scheme://host[:port]`, or `null` for a page without an origin of its own: a local file or a sandboxed frame. */
  readonly text: string;
  /** Host name and port, the port only if it is not the scheme's default. */
  readonly host: string;
  readonly hostname: string;
}

const OPAQUE: PageOrigin = { text: 'null', host: '', hostname: '' };

/** The origin of an Origin or Referer header. Whatever cannot be parsed is the opaque origin. */
export function originOf(url: string): PageOrigin {
  if (!URL.canParse(url)) return OPAQUE;
  const { protocol, host, hostname } = new URL(url.toLowerCase());
  return host === '' ? OPAQUE : { text: `${protocol}//${host}`, host, hostname };
}

/** An entry of a list: an origin, whose host may begin with `*.`, and at most a trailing slash. */
const ENTRY = /^[a-z][a-z0-9+.-]*:\/\/(\*\.)?[^\s*/?#@\\]+\/?$/i;

/** Whether the text is a valid comma-separated list of origins. */
export function isOriginList(text: string): boolean {
  return entriesOf(text).every(
    (entry) => entry === '*' || entry === 'null' || (ENTRY.test(entry) && originOf(entry) !== OPAQUE),
  );
}

/** Origins from a setting: `https://app.example.com`, `https://*.example.com`, `null`, or `*` for all. */
export class OriginList {
  readonly hasAll: boolean;
  readonly #origins: readonly PageOrigin[];

  /** Ignores entries that are not origins. */
  constructor(text: string) {
    const entries = entriesOf(text);
    this.hasAll = entries.includes('*');
    this.#origins = entries.filter((entry) => entry !== '*' && isOriginList(entry)).map(originOf);
  }

  has({ text }: PageOrigin): boolean {
    return this.hasAll || this.#origins.some((entry) => matches(entry.text, text));
  }

  /** Whether an entry has this host name, with any scheme and port. */
  hasHostname(hostname: string): boolean {
    return this.#origins.some((entry) => entry !== OPAQUE && matches(entry.hostname, hostname));
  }
}

function entriesOf(text: string): readonly string[] {
  return text
    .split(',')
    .map((entry) => entry.trim())
    .filter((entry) => entry !== '');
}

function matches(pattern: string, text: string): boolean {
  const [before = '', after] = pattern.split('*');
  return after === undefined ? text === pattern : text.startsWith(before) && text.endsWith(after);
}
