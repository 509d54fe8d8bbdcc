import type { Client } from '../../../../core/access/gatekeeper.ts';
import { cut } from '../../../kit/refusals/excerpt.ts';
import { RegistryCode, RegistryError } from '../errors.ts';
import { NUMBER_MAX } from '../store/records.ts';
import type { SchemaStore } from '../store/schema-store.ts';
import type { StoredSchemas } from '../store/stored-schemas.ts';
import { absoluteSubject, ANY_CONTEXT, checkSubject, withoutContext } from '../subject-names.ts';

/** An answer that is sent as it is, and not as a JSON string. */
export class BareText {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** Returns the answer's JSON value, or `BareText`. Throws RegistryError and BrokerError. */
export type Handler = (call: Call) => unknown;

interface CallParts {
  readonly client: Client;
  readonly store: SchemaStore;
  readonly clusterId: string;
  /** The context that the path begins with. */
  readonly context: string | undefined;
  /** The decoded path segments that the route's `*` stand for. */
  readonly segments: readonly string[];
  readonly query: URLSearchParams;
  readonly body: Buffer;
}

/** One request of a client that has logged in. The store checks no access rules: see `REGISTRY_RIGHTS`. */
export class Call {
  readonly client: Client;
  readonly store: SchemaStore;
  readonly schemas: StoredSchemas;
  readonly clusterId: string;
  readonly context: string | undefined;
  readonly segments: readonly string[];
  readonly query: URLSearchParams;
  readonly body: Buffer;

  constructor(parts: CallParts) {
    this.client = parts.client;
    this.store = parts.store;
    this.schemas = parts.store.schemas;
    this.clusterId = parts.clusterId;
    this.context = parts.context;
    this.segments = parts.segments;
    this.query = parts.query;
    this.body = parts.body;
  }

  /** The subject in the path. */
  subject(): string {
    return checkSubject(this.segments[0] ?? '', this.context);
  }

  hasSubject(): boolean {
    return withoutContext(this.segments[0] ?? '') !== '';
  }

  /** The prefix of the subjects to list. `fallback` applies if neither the path nor the query has one. */
  subjectPrefix(fallback = ''): string {
    const prefix = this.query.get('subjectPrefix') ?? this.context ?? fallback;
    return prefix.startsWith(ANY_CONTEXT) ? prefix : absoluteSubject(prefix, this.context);
  }

  /** The version in the path. */
  version(): number | 'latest' {
    const text = this.segments[1] ?? '';
    if (text.toLowerCase() === 'latest' || text === '-1') return 'latest';
    if (/^\d+$/.test(text) && Number(text) >= 1 && Number(text) <= NUMBER_MAX) return Number(text);
    throw new RegistryError(
      RegistryCode.INVALID_VERSION,
      `The specified version '${cut(text)}' is not a valid version id. Allowed values are between [1, 2^31-1] and the string "latest"`,
    );
  }

  /** Python's client writes `True`. */
  flag(name: string): boolean {
    return this.query.get(name)?.toLowerCase() === 'true';
  }

  /** The part of a list that `offset` and `limit` ask for. A negative limit is none. */
  page<T>(items: readonly T[]): readonly T[] {
    const offset = Math.max(0, this.#integer('offset') ?? 0);
    const limit = this.#integer('limit') ?? -1;
    return items.slice(offset, limit < 0 ? undefined : offset + limit);
  }

  #integer(name: string): number | undefined {
    const text = this.query.get(name) ?? '';
    if (text === '') return undefined;
    if (/^-?\d+$/.test(text)) return Number(text);
    throw new RegistryError(RegistryCode.BAD_REQUEST, `The parameter ${name} must be a whole number.`);
  }
}
