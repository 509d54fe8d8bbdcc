import { BrokerError } from '../../../core/errors.ts';
import { TOKEN_CHARS_MAX } from '../../../transport/net/credentials.ts';
import type { ProtocolClient } from '../../kit/access/clients.ts';
import { tokenOf } from '../../kit/access/identity.ts';
import type { SessionContext } from '../../kit/hosting/protocol.ts';
import { RIGHTS } from '../entities/definitions.ts';
import { ServiceBusError } from '../errors.ts';
import {
  allows,
  isSignature,
  parseSignature,
  unauthorized,
  type Keys,
  type Permit,
  type Right,
} from './keys.ts';
import { scopeOfPath, scopeOfUri } from './scopes.ts';

/** The scopes and keys for which one connection may hold a token at a time. */
export const GRANTS_MAX = 10_000;

type LogIn = SessionContext['logIn'];

export interface Grant {
  readonly client: ProtocolClient;
  readonly permit: Permit;
}

const EVERYTHING: Permit = { signer: '', scope: '', rights: RIGHTS, watch: () => () => undefined };

/** Checks a shared access signature or a JSON Web Token, and logs its user in. */
export async function grantOf(keys: Keys, logIn: LogIn, token: string): Promise<Grant> {
  if (token.length > TOKEN_CHARS_MAX)
    throw unauthorized(`The token is longer than ${TOKEN_CHARS_MAX} characters.`);
  if (!keys.isTokenRequired)
    return { client: await logIn({ claimedId: parseSignature(token)?.keyName }), permit: EVERYTHING };
  if (isSignature(token)) {
    const permit = await keys.checkSignature(token).catch(async (error: unknown) => {
      if (error instanceof ServiceBusError) await reportFailure(logIn, parseSignature(token)?.keyName ?? '');
      throw error;
    });
    return { client: await logIn({ verifiedUser: permit.user, secret: permit.secret }), permit };
  }
  const bare = tokenOf(token);
  if (bare === '')
    throw unauthorized('MissingToken: A shared access signature or a JSON Web Token is required.');
  if (!keys.acceptsWebTokens) {
    await reportFailure(logIn, '');
    throw unauthorized(
      'The token is not a shared access signature. JSON Web Tokens need AUTHENTICATION_ENABLE.',
    );
  }
  const client = await logIn({ token: bare, needsProof: true }).catch((error: unknown) => {
    const isRefused = error instanceof BrokerError && error.kind === 'unauthenticated';
    throw isRefused ? unauthorized('InvalidToken: The token is not valid, or it has expired.') : error;
  });
  return { client, permit: keys.permitOfUser(client.clientId, bare) };
}

/** Lets the login service record and slow a failure, whose error the caller words. */
async function reportFailure(logIn: LogIn, refusedUser: string): Promise<void> {
  await logIn({ refusedUser }).catch(() => undefined);
}

export function claimRequired(path: string, right: Right | 'Any'): ServiceBusError {
  const claims = right === 'Any' ? RIGHTS.join(',') : right;
  return unauthorized(
    `Unauthorized access. '${claims}' claim(s) are required to perform this operation. Resource: '${path.slice(0, 300)}'.`,
  );
}

interface Holder {
  readonly path: string;
  readonly right: Right | 'Any';
  readonly end: (error: ServiceBusError) => void;
  entry: Entry;
}

interface Entry extends Grant {
  readonly holders: Set<Holder>;
  unwatch?: () => void;
}

/**
 * The tokens of one AMQP connection. A `path` is an address without scheme and host, in any case. It includes `/$DeadLetterQueue`
 * if that is what the client uses, and may end in `/$management`.
 */
export class Grants {
  readonly #keys: Keys;
  readonly #logIn: LogIn;
  /** By scope and signer. */
  readonly #entries = new Map<string, Map<string, Entry>>();
  #size = 0;
  #isClosed = false;

  constructor(keys: Keys, logIn: LogIn) {
    this.#keys = keys;
    this.#logIn = logIn;
  }

  /** Whether the client holds a valid token or needs none. */
  get hasAny(): boolean {
    return this.#size > 0;
  }

  /** Call it when the connection opens. If no token is required, it lets the client in without one. */
  async open(): Promise<void> {
    if (!this.#keys.isTokenRequired && !this.hasAny) this.#add(await grantOf(this.#keys, this.#logIn, ''));
  }

  /** For `put-token`. `audience` is the URI of the entity that the client is going to use. */
  async put(audience: string, token: string): Promise<ProtocolClient> {
    const grant = await grantOf(this.#keys, this.#logIn, token);
    if (!allows(grant.permit, scopeOfUri(audience), 'Any'))
      throw unauthorized(`InvalidAudience: The token is not valid for '${audience.slice(0, 300)}'.`);
    this.#add(grant);
    return grant.client;
  }

  /** For SASL PLAIN. The password is the key of that name, a shared access signature or a JSON Web Token. */
  async putPassword(name: string, password: string): Promise<void> {
    const permit = await this.#keys.checkKey(name, password);
    if (permit !== undefined)
      this.#add({ client: await this.#logIn({ verifiedUser: permit.user, secret: permit.secret }), permit });
    else if (this.#keys.isTokenRequired)
      this.#add(await grantOf(this.#keys, this.#logIn, this.#keys.tokenFor(name, password)));
    else this.#add({ client: await this.#logIn({ claimedId: name }), permit: EVERYTHING });
  }

  /** The client whose token has that right. Its broker checks the access rules. Throws `amqp:unauthorized-access`. */
  require(path: string, right: Right | 'Any'): ProtocolClient {
    return this.#require(path, right).client;
  }

  /**
   * Like `require`, for a link. `end` is called once when no token of the same user allows the link any longer, because it has
   * expired without being renewed, or its key was changed. Call `release` when the link ends.
   */
  hold(
    path: string,
    right: Right | 'Any',
    end: (error: ServiceBusError) => void,
  ): { readonly client: ProtocolClient; readonly release: () => void } {
    const holder: Holder = { path, right, end, entry: this.#require(path, right) };
    holder.entry.holders.add(holder);
    return { client: holder.entry.client, release: () => void holder.entry.holders.delete(holder) };
  }

  /** Call it when the connection ends. */
  close(): void {
    this.#isClosed = true;
    for (const signers of this.#entries.values()) for (const entry of signers.values()) entry.unwatch?.();
    this.#entries.clear();
    this.#size = 0;
  }

  #require(path: string, right: Right | 'Any'): Entry {
    const entry = this.#find(path, right);
    if (entry === undefined) throw claimRequired(path, right);
    return entry;
  }

  /** The narrowest scope wins. */
  #find(path: string, right: Right | 'Any', user?: string): Entry | undefined {
    const wanted = scopeOfPath(path);
    for (let scope = wanted; ; scope = scope.slice(0, Math.max(0, scope.lastIndexOf('/')))) {
      for (const entry of this.#entries.get(scope)?.values() ?? [])
        if (
          allows(entry.permit, wanted, right) &&
          (user ?? entry.client.principal) === entry.client.principal
        )
          return entry;
      if (scope === '') return undefined;
    }
  }

  #add(grant: Grant): void {
    if (this.#isClosed) return;
    const { scope, signer } = grant.permit;
    const signers = this.#entries.get(scope) ?? new Map<string, Entry>();
    const replaced = signers.get(signer);
    if (replaced === undefined && this.#size >= GRANTS_MAX)
      throw new ServiceBusError(
        'amqp:resource-limit-exceeded',
        `A connection can hold ${GRANTS_MAX} tokens.`,
      );
    // Where no token is required, links keep their user when the client names another one.
    const isKept = replaced !== undefined && !this.#keys.isTokenRequired;
    const entry: Entry = { ...grant, holders: isKept ? replaced.holders : new Set() };
    this.#entries.set(scope, signers.set(signer, entry));
    if (replaced === undefined) this.#size++;
    else if (!isKept) this.#retire(replaced);
    entry.unwatch = grant.permit.watch(() => this.#remove(entry));
    if (signers.get(signer) !== entry) entry.unwatch();
  }

  #remove(entry: Entry): void {
    const { scope, signer } = entry.permit;
    const signers = this.#entries.get(scope);
    if (signers?.get(signer) !== entry) return;
    signers.delete(signer);
    if (signers.size === 0) this.#entries.delete(scope);
    this.#size--;
    this.#retire(entry);
  }

  /** Moves each link to another token, or ends it. */
  #retire(entry: Entry): void {
    entry.unwatch?.();
    for (const holder of entry.holders) {
      entry.holders.delete(holder);
      const next = this.#find(holder.path, holder.right, entry.client.principal);
      if (next !== undefined) (holder.entry = next).holders.add(holder);
      else
        holder.end(
          unauthorized(`The token for '${holder.path.slice(0, 300)}' has expired or is no longer valid.`),
        );
    }
  }
}
