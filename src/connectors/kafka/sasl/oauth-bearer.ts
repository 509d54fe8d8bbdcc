import { loginFailed, unescapedName, type Checks, type Exchange } from './mechanism.ts';

/** The claims of a JSON Web Token, which is not verified here. Any other token has none. */
export function claimsOf(token: string): Readonly<Record<string, unknown>> {
  try {
    return { ...(JSON.parse(Buffer.from(token.split('.')[1] ?? '', 'base64url').toString()) as object) };
  } catch {
    return {};
  }
}

/** RFC 7628. A bad token gets an error at once, because kafkajs would take the RFC's error challenge for a success. */
export function oauthBearer({ users, verifiesTokens }: Checks): Exchange {
  return (message) => {
    const [header = '', ...pairs] = message.split('\u0001');
    const gs2 = /^[ny],(?:a=([^,]*))?,$/.exec(header);
    const token = /^auth=bearer +(\S+)$/i.exec(pairs.find((pair) => pair.startsWith('auth=')) ?? '')?.[1];
    if (gs2 === null || token === undefined) throw loginFailed('the OAUTHBEARER message has no bearer token');
    const actsAs = unescapedName(gs2[1] ?? '') || undefined;
    if (verifiesTokens) return { reply: '', credentials: { token }, actsAs };
    if (!users.isEmpty)
      throw loginFailed(
        'tokens need AUTHENTICATION_ENABLE=true. Log in as a user of CONNECTORS_KAFKA_USERS with PLAIN or SCRAM',
      );
    const { ClientID, sub } = claimsOf(token);
    const claimedId = [actsAs, ClientID, sub].find((one) => typeof one === 'string');
    return { reply: '', credentials: { claimedId }, uncheckedToken: token };
  };
}
