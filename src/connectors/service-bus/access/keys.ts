import { createHash, createHmac, timingSafeEqual } from 'node:crypto';
import { realTime, type Timer } from '../../../base/clock.ts';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import { RIGHTS } from '../entities/definitions.ts';
import { findEntity } from '../entities/entity.ts';
import { ENTITY_KIND } from '../entities/names.ts';
import { ServiceBusError } from '../errors.ts';
import { isWithin, ownerOf, scopeOfUri } from './scopes.ts';
import type { ListedLogin } from '../../kit/access/credential-list.ts';
import type { Secret } from '../../kit/access/secrets.ts';
import { passwordToken } from '../../kit/access/identity.ts';

export type Right = (typeof RIGHTS)[number];

const SAS_PREFIX = /^SharedAccessSignature +/i;

/** What a token or a key allows, before Polymq's access rules are applied. */
export interface Permit {
  /** Tells the keys and users of one scope apart, so that a renewed token replaces the one before it. */
  readonly signer: string;
  readonly scope: string;
  /** The queue or topic whose own key has signed. */
  readonly entity?: string;
  readonly rights: readonly Right[];
  /** Calls `end` when the permit expires or its key is changed. Returns the function that stops watching. */
  watch(end: () => void): () => void;
}

interface KeyPermit extends Permit {
  /** The user in Polymq's access rules. */
  readonly user: string;
  readonly secret?: Secret;
}

interface Signature {
  readonly keyName: string;
  readonly signedText: string;
  readonly signature: string;
  readonly scope: string;
  readonly expiresAt: number;
}

export function unauthorized(message: string): ServiceBusError {
  return new ServiceBusError('amqp:unauthorized-access', message);
}

export function isSignature(token: string): boolean {
  return SAS_PREFIX.test(token);
}

/** `path` is a scope. */
export function allows({ scope, entity, rights }: Permit, path: string, right: Right | 'Any'): boolean {
  if (!isWithin(path, scope) || (entity !== undefined && ownerOf(path) !== entity)) return false;
  return right === 'Any' ? rights.length > 0 : rights.includes(right) || rights.includes('Manage');
}

/** Undefined if the token is malformed. */
export function parseSignature(token: string): Signature | undefined {
  const fields = new Map(
    token
      .replace(SAS_PREFIX, '')
      .split('&')
      .map((field) => [field.slice(0, field.indexOf('=')), field.slice(field.indexOf('=') + 1)]),
  );
  const [sr, sig, se, skn] = ['sr', 'sig', 'se', 'skn'].map((name) => fields.get(name));
  if (sr === undefined || sig === undefined || skn === undefined || !/^\d{1,13}$/.test(se ?? ''))
    return undefined;
  try {
    return {
      keyName: decodeURIComponent(skn),
      // SDKs differ in how they encode the resource, so it is signed as it was sent.
      signedText: `${sr}\n${String(se)}`,
      signature: decodeURIComponent(sig),
      scope: scopeOfUri(decodeURIComponent(sr)),
      expiresAt: Number(se) * 1000,
    };
  } catch {
    return undefined;
  }
}

function isSameSecret(shown: string, known: string): boolean {
  const digest = (text: string): Buffer => createHash('sha256').update(text).digest();
  return timingSafeEqual(digest(shown), digest(known));
}

function isSignedWith({ signedText, signature }: Signature, key: string): boolean {
  return isSameSecret(signature, createHmac('sha256', key).update(signedText).digest('base64'));
}

const isSameName = (one: string, other: string): boolean => one.toLowerCase() === other.toLowerCase();

/** The shared access keys of the namespace and of its entities. */
export class Keys {
  /** Whether clients must show a valid token. Otherwise every token is accepted, and none is needed. */
  readonly isTokenRequired: boolean;
  readonly acceptsWebTokens: boolean;
  readonly #keys: () => readonly ListedLogin[];
  readonly #context: ServerContext;

  /** `ofPort` replaces the namespace's keys. */
  constructor(context: ServerContext, ofPort?: () => readonly ListedLogin[]) {
    this.#keys = ofPort ?? (() => context.credentials.logins);
    this.#context = context;
    this.acceptsWebTokens = context.identity.required;
    this.isTokenRequired = ofPort !== undefined || context.credentials.isInUse || context.identity.required;
  }

  /** The keys for one connection. A port that asks another dialect for a login asks for a token too, and that dialect's users are keys. */
  on(socket: object): Keys {
    const port = this.#context.identity.sharedPort;
    if (this.isTokenRequired || port?.sockets.has(socket) !== true || !port.isRequired()) return this;
    return new Keys(this.#context, () => port.logins());
  }

  /** The token that a name and a password stand for. */
  tokenFor(name: string, password: string): string {
    return isSignature(password) ? password : passwordToken(this.#context.identity, name, password);
  }

  /** The permit of a key of the namespace, which a client has shown itself. */
  async checkKey(name: string, key: string): Promise<KeyPermit | undefined> {
    await this.#context.identity.users?.current(name);
    return this.#namespacePermit(name, (known) => isSameSecret(key, known));
  }

  /** Throws unless the shared access signature is valid now. */
  async checkSignature(token: string): Promise<KeyPermit> {
    const signature = parseSignature(token);
    if (signature === undefined)
      throw unauthorized('MalformedToken: A shared access signature needs the fields sr, sig, se and skn.');
    const { keyName, scope, expiresAt } = signature;
    await this.#context.identity.users?.current(keyName);
    let permit = this.#namespacePermit(keyName, (key) => isSignedWith(signature, key));
    if (permit === undefined) {
      await this.#context.placement.current();
      permit = this.#entityPermit(signature);
    }
    if (permit === undefined) throw unauthorized('InvalidSignature: The token has an invalid signature.');
    if (expiresAt <= realTime(this.#context.clock).now())
      throw unauthorized(
        `ExpiredToken: The token is expired. Expiration time: ${new Date(expiresAt).toISOString()}.`,
      );
    const key = permit;
    return {
      ...key,
      scope,
      watch: (end) => {
        const stops = [key.watch(end), this.#watchTime(expiresAt, end)];
        return () => stops.forEach((stop) => stop());
      },
    };
  }

  /** The permit of a JSON Web Token that `logIn` has accepted. Only the access rules limit it. */
  permitOfUser(user: string, token: string): Permit {
    const { identity } = this.#context;
    return { signer: `user ${user}`, scope: '', rights: RIGHTS, watch: (end) => identity.watch(token, end) };
  }

  /** Two keys may have the same name, so that one can replace the other. */
  #namespacePermit(name: string, isShown: (key: string) => boolean): KeyPermit | undefined {
    const key = this.#keys().find(({ entry }) => isSameName(entry.name, name) && isShown(entry.password));
    if (key === undefined) return this.#userPermit(name, isShown);
    const { entry, secret } = key;
    const rights = RIGHTS.filter((right) => entry.rights?.includes(right) ?? true);
    return {
      signer: `key ${entry.name}`,
      user: entry.name,
      secret,
      scope: '',
      rights,
      watch: (end) => secret.watch(end),
    };
  }

  #userPermit(user: string, isShown: (key: string) => boolean): KeyPermit | undefined {
    const secret = this.#context.identity.users
      ?.secretsOf(user)
      .find(({ signingKey }) => isShown(signingKey));
    return (
      secret && {
        signer: `user ${user}`,
        user,
        secret,
        scope: '',
        rights: RIGHTS,
        watch: (end) => secret.watch(end),
      }
    );
  }

  #entityPermit(signature: Signature): KeyPermit | undefined {
    const { registry } = this.#context.ownBroker;
    const entity = findEntity(registry, ownerOf(signature.scope));
    if (entity === undefined) return undefined;
    const rightsNow = (): readonly Right[] | undefined =>
      findEntity(registry, entity.key)?.settings.authorizationRules.find(
        ({ keyName, primaryKey, secondaryKey }) =>
          isSameName(keyName, signature.keyName) &&
          [primaryKey, secondaryKey].some((key) => isSignedWith(signature, key)),
      )?.rights;
    const rights = rightsNow();
    if (rights === undefined) return undefined;
    const isIntact = (): boolean => rights.every((right) => rightsNow()?.includes(right));
    return {
      signer: `entity key ${signature.keyName.toLowerCase()}`,
      // Whoever manages the entity chooses the key's name, so that name must not select access rules.
      user: `${entity.channel}/$key`,
      scope: entity.key,
      entity: entity.key,
      rights,
      watch: (end) => {
        if (!isIntact()) end();
        return registry.watch(ENTITY_KIND, (key) => {
          if (key === entity.key && !isIntact()) end();
        });
      },
    };
  }

  #watchTime(expiresAt: number, end: () => void): () => void {
    const clock = realTime(this.#context.clock);
    let timer: Timer | undefined;
    // A timer with a very long delay may fire early.
    const check = (): void => {
      if (clock.now() >= expiresAt) end();
      else timer = clock.after(expiresAt - clock.now(), check);
    };
    check();
    return () => timer?.cancel();
  }
}
