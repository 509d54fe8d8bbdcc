import { randomBytes, timingSafeEqual } from 'node:crypto';
import { TOKEN_SEPARATOR } from '../../../connectors/kit/access/identity.ts';
import { deriveScramKeys, digestOf, type Secret } from '../../../connectors/kit/access/secrets.ts';
import { BrokerError } from '../../../core/errors.ts';
import { secretProblem } from '../../config/users.ts';

/** What a user's clients need. It is shown once. */
export interface IssuedSecret {
  readonly name: string;
  readonly password: string;
  readonly token: string;
  readonly signingKey: string;
}

/**
 * Creates a secret, and the verifier that the broker keeps: `v1`, the password's SHA-256, the signing key, and the stored key and server
 * key for SCRAM-SHA-256 and SCRAM-SHA-512. The password has 192 random bits, so a slow hash would add nothing.
 */
export async function issueSecret(
  name: string,
): Promise<{ readonly issued: IssuedSecret; readonly verifier: string }> {
  const problem = secretProblem(name);
  if (problem !== undefined) throw new BrokerError('invalid-argument', `${problem}.`);
  const password = randomBytes(24).toString('hex');
  const signingKey = randomBytes(32);
  const parts = [digestOf('sha256', password), signingKey];
  for (const hash of ['sha256', 'sha512'] as const) {
    const { storedKey, serverKey } = await deriveScramKeys(hash, name, password);
    parts.push(storedKey, serverKey);
  }
  return {
    issued: {
      name,
      password,
      token: name + TOKEN_SEPARATOR + password,
      signingKey: signingKey.toString('hex'),
    },
    verifier: ['v1', ...parts.map((part) => part.toString('base64url'))].join('.'),
  };
}

export function readVerifier(verifier: string, watch: Secret['watch'] = () => () => undefined): Secret {
  const parts = verifier.split('.');
  const part = (index: number): Buffer => Buffer.from(parts[index] ?? '', 'base64url');
  const scram = {
    sha256: { storedKey: part(3), serverKey: part(4) },
    sha512: { storedKey: part(5), serverKey: part(6) },
  };
  return {
    signingKey: part(2).toString('hex'),
    isPassword: (password) => timingSafeEqual(digestOf('sha256', password), part(1)),
    scramKeys: async (hash) => scram[hash],
    watch,
  };
}
