import { BoundedRegex } from '../../base/regex/bounded-regex.ts';
import { ACCESSES, RESOURCE_KINDS, type Access, type ResourceKind } from './resource.ts';

/** Grants `accesses` on `kinds` to every client that matches `clientId`, for every channel that matches `channel`. */
export interface AccessRule {
  /** Patterns, see `compilePattern`. */
  readonly clientId: string;
  readonly channel: string;
  readonly kinds: readonly ResourceKind[];
  readonly accesses: readonly Access[];
}

/** Number of channels whose grants are cached for one client. A full cache is cleared. */
const CACHED_CHANNELS_MAX = 10_000;
/** Number of clients whose grants are cached. The oldest entry is evicted first. */
const CACHED_CLIENTS_MAX = 10_000;

interface CompiledRule {
  readonly client: BoundedRegex;
  readonly channel: BoundedRegex;
  readonly grants: number;
  /** Every channel that the rule matches starts with one of these. */
  readonly starts: readonly string[];
}

/** The bit of one access to one kind. */
export function grantBit(kind: ResourceKind, access: Access): number {
  return 1 << (RESOURCE_KINDS.indexOf(kind) * ACCESSES.length + ACCESSES.indexOf(access));
}

/** Every access to every kind. */
export const ALL_GRANTS = 2 ** (RESOURCE_KINDS.length * ACCESSES.length) - 1;

/** One client's grants, as a cached bit mask for each channel. */
export class ClientGrants {
  readonly #rules: readonly CompiledRule[];
  readonly #byChannel = new Map<string, number>();

  constructor(rules: readonly CompiledRule[]) {
    this.#rules = rules;
  }

  of(channel: string): number {
    return this.#byChannel.get(channel) ?? this.#compute(channel);
  }

  /** False if the client certainly has no right to any channel with this prefix. */
  reaches(prefix: string): boolean {
    return this.#rules.some(
      ({ grants, starts }) =>
        grants !== 0 && starts.some((start) => start.startsWith(prefix) || prefix.startsWith(start)),
    );
  }

  #compute(channel: string): number {
    let grants = 0;
    for (const rule of this.#rules) if (rule.channel.test(channel)) grants |= rule.grants;
    if (this.#byChannel.size >= CACHED_CHANNELS_MAX) this.#byChannel.clear();
    this.#byChannel.set(channel, grants);
    return grants;
  }
}

/** Answers which rights a client has. An instance never changes its answers. */
export interface Policy {
  grantsOf(clientId: string): Pick<ClientGrants, 'of' | 'reaches'>;
  /** Whether the name stands for somebody even if it has no right. Absent: no name does. */
  knows?(clientId: string): boolean;
  /** See `Client.generation`. Absent: every name has its first user. */
  generationOf?(name: string): number;
}

/** A compiled set of rules. Anything that no rule allows is refused. */
export class AccessPolicy implements Policy {
  readonly rules: readonly AccessRule[];
  readonly #rules: readonly CompiledRule[];
  readonly #byClient = new Map<string, ClientGrants>();

  /** Throws SyntaxError if a pattern is not a valid regular expression. */
  constructor(rules: readonly AccessRule[]) {
    this.rules = rules;
    this.#rules = rules.map(({ clientId, channel, kinds, accesses }) => ({
      client: compilePattern(clientId),
      channel: compilePattern(channel),
      starts: splitAlternatives(channel).map(literalStart),
      grants: kinds
        .flatMap((kind) => accesses.map((access) => grantBit(kind, access)))
        .reduce((all, bit) => all | bit, 0),
    }));
  }

  get ruleCount(): number {
    return this.#rules.length;
  }

  /** Rules alone have no list of users from which a name could be removed. */
  knows(): boolean {
    return true;
  }

  grantsOf(clientId: string): ClientGrants {
    const known = this.#byClient.get(clientId);
    if (known !== undefined) return known;
    if (this.#byClient.size >= CACHED_CLIENTS_MAX) {
      const [oldest] = this.#byClient.keys();
      if (oldest !== undefined) this.#byClient.delete(oldest);
    }
    const grants = new ClientGrants(this.#rules.filter(({ client }) => client.test(clientId)));
    this.#byClient.set(clientId, grants);
    return grants;
  }
}

/**
 * Compiles a regular expression that must match a whole name. A `*` directly after a letter, a digit, `_` or `-`
 * matches any text, as KubeMQ documents it: `client*` matches every name that starts with `client`. Clients choose the
 * names, so matching is bounded, and a name that exceeds the bound does not match. Throws SyntaxError.
 */
export function compilePattern(pattern: string): BoundedRegex {
  return new BoundedRegex(`^(?:${pattern.replace(/(?<=[\p{L}\p{N}_-])\*/gu, '.*')})$`, 'su');
}

/** Splits a valid regular expression at each `|` outside its groups and classes. */
function splitAlternatives(pattern: string): readonly string[] {
  const alternatives: string[] = [];
  let depth = 0;
  let from = 0;
  for (const { 0: token, index } of pattern.matchAll(/\\.|\[(?:\\.|[^\\\]])*\]|[()|]/gs)) {
    if (token === '(') depth++;
    else if (token === ')') depth--;
    // Such a pattern closes the group that `compilePattern` puts around it, and so can match in the middle of a name.
    if (depth < 0) return [''];
    if (token !== '|' || depth > 0) continue;
    alternatives.push(pattern.slice(from, index));
    from = index + 1;
  }
  return [...alternatives, pattern.slice(from)];
}

function literalStart(pattern: string): string {
  return /^\^?((?:(?:[\w/-]|\\\.)(?![?*{]))*)/.exec(pattern)?.[1]?.replaceAll('\\', '') ?? '';
}
