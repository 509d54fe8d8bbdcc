export interface PlainCredentials {
  /** Whom the client wants to act as. It is usually empty. */
  readonly authorizationId: string;
  readonly user: string;
  readonly password: string;
}

/** The response of the mechanism PLAIN (RFC 4616). Undefined if it is malformed. */
export function readPlain(response: Buffer): PlainCredentials | undefined {
  const [authorizationId = '', user, password, extra] = response.toString('utf8').split('\0', 4);
  if (user === undefined || password === undefined || extra !== undefined) return undefined;
  return { authorizationId, user, password };
}
