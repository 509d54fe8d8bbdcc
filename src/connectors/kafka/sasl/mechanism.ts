import { ErrorCode, KafkaError } from '../wire/errors.ts';
import type { Credentials, Logins } from '../../kit/access/logins.ts';

/** The answer to one message of the client. The last one also says who the client is. */
export interface Step {
  readonly reply: string;
  readonly credentials?: Credentials;
  /** It proves nothing, but says when the client should log in again. */
  readonly uncheckedToken?: string;
  /** The identity that the client asks to act as. It must be its own. */
  readonly actsAs?: string | undefined;
}

/** One login. It is called with each message of the client, and throws SASL_AUTHENTICATION_FAILED. */
export type Exchange = (message: string) => Step | Promise<Step>;

export interface Checks {
  readonly users: Logins;
  /** Whether the broker's authentication is on. */
  readonly verifiesTokens: boolean;
  /** Whether an admin client can create users. */
  readonly storesUsers: boolean;
}

export function loginFailed(reason: string): KafkaError {
  return new KafkaError(ErrorCode.SASL_AUTHENTICATION_FAILED, `Authentication failed: ${reason}.`);
}

/** The same for an unknown user, a wrong password and a bad token. */
export function wrongCredentials(): KafkaError {
  return loginFailed('invalid user name, password or token');
}

/** In SCRAM and OAUTHBEARER, a name has its commas and equals signs escaped. */
export function unescapedName(name: string): string {
  return name.replace(/=2C|=3D/g, (escape) => (escape === '=2C' ? ',' : '='));
}
