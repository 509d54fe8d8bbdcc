import { hash, timingSafeEqual } from 'node:crypto';
import type { SigningKey } from './signing-key.ts';
import { encodeUriStrictly } from '../../../base/percent.ts';

/*
 * AWS Signature Version 4, the server's side: header and presigned forms. Source: "Create a signed AWS API request" of the
 * AWS General Reference. The canonical request is built from the bytes as they were received.
 */

/** The parts of an HTTP request that a signature covers. */
export interface SignedRequest {
  readonly method: string;
  /** Path and query as received. */
  readonly url: string;
  readonly body: Uint8Array;
  /** Returns a header's values, joined with commas. `name` must be in lower case. */
  joined(name: string): string | undefined;
}

/** A signed request whose body has not arrived yet. */
export type SignedHead = Omit<SignedRequest, 'body'>;

/** The signature fields of a request. */
export interface Signature {
  readonly accessKey: string;
  /** `{access key}/{scope}`, which identifies the signing key. */
  readonly credential: string;
  /** `{date}/{region}/{service}/aws4_request`. */
  readonly scope: string;
  /** YYYYMMDD. */
  readonly date: string;
  readonly region: string;
  readonly service: string;
  /** YYYYMMDD'T'HHMMSS'Z'. */
  readonly time: string;
  /** Lower case, in the order signed. */
  readonly signedHeaders: readonly string[];
  /** `signedHeaders` as the request wrote them, separated by semicolons. */
  readonly signedNames: string;
  /** Hexadecimal digits in lower case. */
  readonly signature: string;
  /** How long a presigned URL is valid. Undefined for a signature in a header. */
  readonly expiresSeconds: number | undefined;
}

export type SignatureReading =
  | { readonly kind: 'unsigned' }
  /** The request has only part of a signature. `problem` says what is wrong. */
  | { readonly kind: 'incomplete'; readonly problem: string }
  | { readonly kind: 'signed'; readonly signature: Signature };

const ALGORITHM = 'AWS4-HMAC-SHA256';
const TERMINATOR = 'aws4_request';
const SIGNED_HEADERS_MAX = 100;
const EXPIRES_SECONDS_MAX = 604_800;

/** Reads a request's signature from its Authorization header, or else from its query string. */
export function readSignature(request: SignedHead): SignatureReading {
  const authorization = request.joined('authorization');
  if (authorization !== undefined) return readHeaderForm(request, authorization);
  return request.url.includes('X-Amz-') ? readPresigned(request) : { kind: 'unsigned' };
}

function incomplete(problem: string): SignatureReading {
  return { kind: 'incomplete', problem };
}

/** Caches parsed Authorization headers by the text before the signature, which a client repeats in every request. */
const READ_BEFORE = new Map<string, Omit<Signature, 'time' | 'signature'>>();
const READ_BEFORE_MAX = 1_000;
const READ_BEFORE_CHARS_MAX = 500;
const SIGNATURE_CHARS = 64;
/** The most recent cache entry, because comparing a string is cheaper than hashing it. */
let lastStart = '';
let lastKnown: Omit<Signature, 'time' | 'signature'> | undefined;

function readHeaderForm(request: SignedHead, authorization: string): SignatureReading {
  const time = request.joined('x-amz-date');
  const start = authorization.slice(0, -SIGNATURE_CHARS);
  const signature = authorization.slice(-SIGNATURE_CHARS);
  if (lastKnown === undefined || start !== lastStart) {
    lastKnown = READ_BEFORE.get(start);
    lastStart = start;
  }
  const known = lastKnown;
  if (known !== undefined && time?.startsWith(known.date) === true && isHexadecimal(signature)) {
    if (timeOf(time) !== undefined) return { kind: 'signed', signature: { ...known, time, signature } };
  }
  const reading = readWholeHeader(authorization, time);
  if (
    reading.kind === 'signed' &&
    reading.signature.signature === signature &&
    start.endsWith('Signature=') &&
    start.length <= READ_BEFORE_CHARS_MAX
  ) {
    if (READ_BEFORE.size >= READ_BEFORE_MAX) READ_BEFORE.clear();
    READ_BEFORE.set(start, reading.signature);
  }
  return reading;
}

function isHexadecimal(text: string): boolean {
  return /^[0-9a-f]{64}$/.test(text);
}

function readWholeHeader(authorization: string, time: string | undefined): SignatureReading {
  const space = authorization.indexOf(' ');
  const algorithm = space < 0 ? authorization : authorization.slice(0, space);
  if (algorithm !== ALGORITHM) return incomplete(`Authorization header must begin with ${ALGORITHM}.`);
  const parts = new Map<string, string>();
  for (const part of authorization.slice(space + 1).split(',', 4)) {
    const equals = part.indexOf('=');
    if (equals > 0) parts.set(part.slice(0, equals).trim(), part.slice(equals + 1).trim());
  }
  for (const name of ['Credential', 'SignedHeaders', 'Signature']) {
    if ((parts.get(name) ?? '') === '')
      return incomplete(`Authorization header requires '${name}' parameter.`);
  }
  if (time === undefined)
    return incomplete("Authorization header requires existence of 'X-Amz-Date' header.");
  return assemble({
    credential: parts.get('Credential') ?? '',
    time,
    signedHeaders: parts.get('SignedHeaders') ?? '',
    signature: parts.get('Signature') ?? '',
    expiresSeconds: undefined,
  });
}

function readPresigned(request: SignedHead): SignatureReading {
  const parts = new Map(queryPairs(request.url).map(({ name, value }) => [decoded(name), decoded(value)]));
  const algorithm = parts.get('X-Amz-Algorithm');
  if (algorithm === undefined) return { kind: 'unsigned' };
  if (algorithm !== ALGORITHM) return incomplete(`X-Amz-Algorithm must be ${ALGORITHM}.`);
  for (const name of ['X-Amz-Credential', 'X-Amz-SignedHeaders', 'X-Amz-Signature', 'X-Amz-Date']) {
    if ((parts.get(name) ?? '') === '')
      return incomplete(`AWS query-string parameters must include '${name}'.`);
  }
  const expires = parts.get('X-Amz-Expires') ?? '';
  const expiresSeconds = /^\d{1,6}$/.test(expires) ? Number(expires) : 0;
  if (expiresSeconds < 1 || expiresSeconds > EXPIRES_SECONDS_MAX) {
    return incomplete(`X-Amz-Expires must be between 1 and ${EXPIRES_SECONDS_MAX} seconds.`);
  }
  return assemble({
    credential: parts.get('X-Amz-Credential') ?? '',
    time: parts.get('X-Amz-Date') ?? '',
    signedHeaders: parts.get('X-Amz-SignedHeaders') ?? '',
    signature: parts.get('X-Amz-Signature') ?? '',
    expiresSeconds,
  });
}

function assemble(parts: {
  readonly credential: string;
  readonly time: string;
  readonly signedHeaders: string;
  readonly signature: string;
  readonly expiresSeconds: number | undefined;
}): SignatureReading {
  const { credential, time, signature, expiresSeconds } = parts;
  const [accessKey = '', date = '', region = '', service = '', terminator, ...rest] = credential.split('/');
  if (terminator !== TERMINATOR || rest.length > 0 || accessKey === '' || !/^\d{8}$/.test(date)) {
    return incomplete(`Credential must be {access key}/YYYYMMDD/{region}/{service}/${TERMINATOR}.`);
  }
  if (timeOf(time) === undefined) return incomplete('Date must be in the form YYYYMMDDTHHMMSSZ.');
  if (!time.startsWith(date)) {
    return incomplete('Date in Credential scope does not match YYYYMMDD of the date of the request.');
  }
  const signedHeaders = parts.signedHeaders.split(';', SIGNED_HEADERS_MAX + 1);
  if (signedHeaders.length > SIGNED_HEADERS_MAX) return incomplete('Too many signed headers.');
  if (!signedHeaders.includes('host')) return incomplete("'Host' must be a signed header.");
  const scope = credential.slice(accessKey.length + 1);
  return {
    kind: 'signed',
    signature: {
      accessKey,
      credential,
      scope,
      date,
      region,
      service,
      time,
      signedHeaders,
      signedNames: parts.signedHeaders,
      signature,
      expiresSeconds,
    },
  };
}

let lastText = '';
let lastTime: number | undefined;

/**
 * Parses a signature's time to Unix ms, or returns undefined if it is invalid. The last result is cached, because it
 * changes once a second.
 */
export function timeOf(text: string): number | undefined {
  if (text === lastText) return lastTime;
  if (!/^\d{8}T\d{6}Z$/.test(text)) return undefined;
  const field = (at: number, digits = 2): number => Number(text.slice(at, at + digits));
  lastText = text;
  lastTime = Date.UTC(field(0, 4), field(4) - 1, field(6), field(9), field(11), field(13));
  return lastTime;
}

/** Whether the request has the signature that the key produces. The comparison takes constant time. */
export function isSignedWith(key: SigningKey, request: SignedRequest, signature: Signature): boolean {
  const canonical = hash('sha256', canonicalRequest(request, signature), 'hex');
  const expected = key.sign(`${ALGORITHM}\n${signature.time}\n${signature.scope}\n${canonical}`);
  const given = signature.signature;
  if (given.length !== SIGNATURE_CHARS) return false;
  COMPARED.write(given + expected, 'latin1');
  return timingSafeEqual(GIVEN, EXPECTED);
}

const COMPARED = Buffer.alloc(2 * SIGNATURE_CHARS);
const GIVEN = COMPARED.subarray(0, SIGNATURE_CHARS);
const EXPECTED = COMPARED.subarray(SIGNATURE_CHARS);

/** The text that both sides hash. */
export function canonicalRequest(request: SignedRequest, signature: Signature): string {
  const { method, url, body } = request;
  const queryAt = url.indexOf('?');
  let headers = '';
  for (const name of signature.signedHeaders) {
    headers += `${name}:${canonicalValue(request.joined(name) ?? '')}\n`;
  }
  const names = signature.signedNames;
  const path = canonicalPath(queryAt < 0 ? url : url.slice(0, queryAt));
  return `${method}\n${path}\n${queryAt < 0 ? '' : canonicalQuery(url)}\n${headers}\n${names}\n${hash('sha256', body, 'hex')}`;
}

function canonicalValue(value: string): string {
  const trimmed = value.trim();
  return trimmed.includes('  ') || trimmed.includes('\t') ? trimmed.replace(/\s+/g, ' ') : trimmed;
}

const PLAIN_PATH = /^(?:\/[A-Za-z0-9_~-][A-Za-z0-9_.~-]*)+\/?$/;

/** The path without empty and dot segments, escaped once more than it was sent. */
function canonicalPath(path: string): string {
  if (path === '/' || path === '') return '/';
  if (PLAIN_PATH.test(path)) return path;
  const segments: string[] = [];
  for (const segment of path.split('/')) {
    if (segment === '' || segment === '.') continue;
    if (segment === '..') segments.pop();
    else segments.push(encodeUriStrictly(segment));
  }
  return `/${segments.join('/')}${segments.length > 0 && path.endsWith('/') ? '/' : ''}`;
}

function canonicalQuery(url: string): string {
  const pairs = queryPairs(url)
    .filter(({ name }) => name !== 'X-Amz-Signature')
    .map(({ name, value }) => ({
      name: encodeUriStrictly(decoded(name)),
      value: encodeUriStrictly(decoded(value)),
    }));
  pairs.sort((a, b) => compare(a.name, b.name) || compare(a.value, b.value));
  return pairs.map(({ name, value }) => `${name}=${value}`).join('&');
}

function compare(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}

/** The names and values of a URL's query, still escaped. */
function queryPairs(url: string): { readonly name: string; readonly value: string }[] {
  const queryAt = url.indexOf('?');
  if (queryAt < 0) return [];
  const pairs: { name: string; value: string }[] = [];
  for (const pair of url.slice(queryAt + 1).split('&')) {
    if (pair === '') continue;
    const equals = pair.indexOf('=');
    pairs.push(
      equals < 0 ? { name: pair, value: '' } : { name: pair.slice(0, equals), value: pair.slice(equals + 1) },
    );
  }
  return pairs;
}

/** A malformed escape is left as it is, and signed as literal text. */
function decoded(text: string): string {
  const spaced = text.includes('+') ? text.replaceAll('+', ' ') : text;
  if (!spaced.includes('%')) return spaced;
  try {
    return decodeURIComponent(spaced);
  } catch {
    return spaced;
  }
}
