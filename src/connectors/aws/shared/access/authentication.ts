import { realTime, type Clock } from '../../../../base/clock.ts';
import { COMMON_ERRORS } from '../errors.ts';
import { AwsError } from '../../wire/error.ts';
import { isSignedWith, readSignature, timeOf } from '../../wire/sigv4.ts';
import type { Signature, SignedHead, SignedRequest } from '../../wire/sigv4.ts';
import { signingKey } from '../../wire/signing-key.ts';
import type { SigningKey } from '../../wire/signing-key.ts';
import type { Origin } from '../../../../core/access/resource.ts';
import type { CredentialList } from '../../../kit/access/credential-list.ts';
import { Logins } from '../../../kit/access/logins.ts';
import type { Secret } from '../../../kit/access/secrets.ts';
import { NO_IDENTITY, type Identity } from '../../../kit/access/identity.ts';

/** How far a request's clock may be from ours. */
const CLOCK_SKEW_MS = 15 * 60 * 1000;
/** The limit on cached signing keys. There is one for each credential, day, region and service in use. */
const SIGNING_KEYS_MAX = 1_000;
/** A credential scope is free text, so keys with a longer scope are not cached. */
const SCOPE_CHARS_MAX = 200;

/** Who has signed a request. */
export interface Signer {
  readonly accessKey: string;
  readonly secret: Secret;
}

/** Checks signatures against the access keys and the broker's users. Regions are not enforced. */
export class Authentication {
  readonly #logins: Logins;
  readonly #attempts: Identity['attempts'];
  readonly #clock: Clock;
  readonly #keys = new Map<string, SigningKey>();
  /** Saves building and hashing a name for `#keys` while one client sends. */
  #lastKey: { readonly secret: Secret; readonly credential: string; readonly key: SigningKey } | undefined;

  constructor(credentials: CredentialList, clock: Clock, identity: Identity = NO_IDENTITY) {
    this.#logins = new Logins(identity, credentials);
    this.#attempts = identity.attempts;
    this.#clock = realTime(clock);
  }

  /** False when no credentials are configured, so that every request is accepted. */
  get required(): boolean {
    return !this.#logins.isEmpty;
  }

  /** The number of cached signing keys. */
  get keptKeys(): number {
    return this.#keys.size;
  }

  /**
   * Checks that one of the credentials has signed the request for the service, and throws AWS's errors otherwise.
   * Without a service, the scope is left for `checkHead` to check once the body has shown the service.
   */
  check(request: SignedRequest, service: string | undefined, origin?: Origin): Signer {
    const { signature, secrets } = this.#read(request, service);
    const secret = secrets.find((one) => isSignedWith(this.#keyOf(signature, one), request, signature));
    if (secret === undefined) {
      throw mismatch(
        'The request signature we calculated does not match the signature you provided. Check your AWS Secret Access ' +
          'Key and signing method. Consult the service documentation for details.',
      );
    }
    this.#checkTime(signature);
    this.#attempts?.succeeded(signature.accessKey, origin);
    return { accessKey: signature.accessKey, secret };
  }

  /** Records a request that a check has refused, and resolves when its client may be told. */
  async reportFailure(request: SignedHead, origin: Origin): Promise<void> {
    const reading = readSignature(request);
    if ('signature' in reading) await this.#attempts?.failed(reading.signature.accessKey, origin);
    else this.#attempts?.missing(origin);
  }

  /** Runs the checks that need no body: the signature's format, access key, scope and time. */
  checkHead(request: SignedHead, service: string | undefined): void {
    this.#checkTime(this.#read(request, service).signature);
  }

  #read(
    request: SignedHead,
    service: string | undefined,
  ): { readonly signature: Signature; readonly secrets: readonly Secret[] } {
    const reading = readSignature(request);
    if (reading.kind === 'unsigned') {
      throw new AwsError(COMMON_ERRORS.missingAuthenticationToken, 'Request is missing Authentication Token');
    }
    if (reading.kind === 'incomplete') {
      throw new AwsError(COMMON_ERRORS.incompleteSignature, reading.problem);
    }
    const { signature } = reading;
    const secrets = this.#logins.secretsOf(signature.accessKey);
    if (secrets.length === 0) {
      throw new AwsError(
        COMMON_ERRORS.unrecognizedClient,
        'The security token included in the request is invalid.',
      );
    }
    if (service !== undefined && signature.service !== service) {
      throw mismatch(`Credential should be scoped to correct service: '${service}'.`);
    }
    return { signature, secrets };
  }

  #checkTime({ time, expiresSeconds }: Signature): void {
    const now = this.#clock.now();
    const signedAt = timeOf(time) ?? 0;
    if (signedAt - now > CLOCK_SKEW_MS) {
      throw mismatch(
        `Signature not yet current: ${time} is still later than ${stamp(now)} (15 min. are allowed).`,
      );
    }
    const lifeMs = expiresSeconds === undefined ? CLOCK_SKEW_MS : expiresSeconds * 1000;
    if (now - signedAt > lifeMs) {
      throw mismatch(
        expiresSeconds === undefined
          ? `Signature expired: ${time} is now earlier than ${stamp(now - CLOCK_SKEW_MS)} (${stamp(now)} - 15 min.)`
          : `Signature expired: ${time} and ${expiresSeconds} seconds are before ${stamp(now)}.`,
      );
    }
  }

  #keyOf(signature: Signature, secret: Secret): SigningKey {
    const { credential } = signature;
    const last = this.#lastKey;
    if (last?.secret === secret && last.credential === credential) return last.key;
    const key = this.#findOrDeriveKey(signature, secret.signingKey);
    this.#lastKey = { secret, credential, key };
    return key;
  }

  #findOrDeriveKey(signature: Signature, secret: string): SigningKey {
    const name = `${secret}\n${signature.credential}`;
    const known = this.#keys.get(name);
    if (known !== undefined) return known;
    const key = signingKey(secret, signature);
    if (signature.credential.length <= SCOPE_CHARS_MAX) {
      if (this.#keys.size >= SIGNING_KEYS_MAX) {
        for (const oldest of this.#keys.keys()) {
          this.#keys.delete(oldest);
          break;
        }
      }
      this.#keys.set(name, key);
    }
    return key;
  }
}

/** The JSON protocol calls it InvalidSignatureException. */
function mismatch(message: string): AwsError {
  return new AwsError(COMMON_ERRORS.signatureDoesNotMatch, message);
}

/** Unix ms as YYYYMMDD'T'HHMMSS'Z'. */
function stamp(at: number): string {
  return new Date(at).toISOString().replace(/[-:]|\.\d{3}/g, '');
}
