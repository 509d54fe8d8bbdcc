import { randomBytes, timingSafeEqual } from 'node:crypto';
import { loginFailed, unescapedName, type Checks, type Exchange, type Step } from './mechanism.ts';
import type { Logins } from '../../kit/access/logins.ts';
import { digestOf, hmacOf, type ScramHash } from '../../kit/access/secrets.ts';

const CLIENT_FIRST = /^([ny],(?:a=([^,]+))?,)(n=([^,]+),r=([^,]+)(?:,.*)?)$/s;
const CLIENT_FINAL = /^(c=([^,]+),r=([^,]+)(?:,.*)?),p=([^,]+)$/s;
const NONCE_BYTES = 24;

/** What the first round has settled. */
interface Challenge {
  readonly header: string;
  readonly name: string;
  readonly actsAs: string | undefined;
  readonly nonce: string;
  /** The messages so far, which both sides sign. */
  readonly transcript: string;
}

/** RFC 5802, as in Kafka: without channel binding, and with passwords as plain UTF-8. */
export function scram(hash: ScramHash, { users, storesUsers }: Checks): Exchange {
  let challenge: Challenge | undefined;
  return (message) => {
    if (challenge !== undefined) return verify(message, challenge, hash, users);
    if (users.isEmpty && !storesUsers)
      throw loginFailed(
        'SCRAM needs a password that the broker knows. Add the user to CONNECTORS_KAFKA_USERS (name=password), or use PLAIN',
      );
    const [, header, actsAs, bare = '', escaped = '', clientNonce = ''] = CLIENT_FIRST.exec(message) ?? [];
    if (header === undefined) throw loginFailed('the first SCRAM message is malformed');
    const name = unescapedName(escaped);
    const nonce = clientNonce + randomBytes(NONCE_BYTES).toString('hex');
    const { salt, iterations } = users.scramLoginOf(hash, name);
    const reply = `r=${nonce},s=${salt.toString('base64')},i=${iterations}`;
    challenge = {
      header,
      name,
      actsAs: actsAs && unescapedName(actsAs),
      nonce,
      transcript: `${bare},${reply}`,
    };
    return { reply };
  };
}

async function verify(message: string, challenge: Challenge, hash: ScramHash, users: Logins): Promise<Step> {
  const { header, name, actsAs } = challenge;
  const [, withoutProof = '', binding, nonce = '', proof = ''] = CLIENT_FINAL.exec(message) ?? [];
  // librdkafka before 2.6.1 puts its own nonce before the combined one.
  if (binding !== Buffer.from(header).toString('base64') || !nonce.endsWith(challenge.nonce))
    throw loginFailed('the final SCRAM message does not continue this exchange');
  const signed = `${challenge.transcript},${withoutProof}`;
  for (const secret of await users.scramSecretsOf(hash, name)) {
    const { storedKey, serverKey } = await secret.scramKeys(hash);
    const signature = hmacOf(hash, storedKey, signed);
    const clientKey = Buffer.from(proof, 'base64').map((byte, i) => byte ^ (signature[i] ?? 0));
    if (!timingSafeEqual(digestOf(hash, clientKey), storedKey)) continue;
    const reply = `v=${hmacOf(hash, serverKey, signed).toString('base64')}`;
    return { reply, credentials: { verifiedUser: name, secret }, actsAs };
  }
  return { reply: '', credentials: { refusedUser: name } };
}
