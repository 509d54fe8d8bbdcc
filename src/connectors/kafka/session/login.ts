import { realTime } from '../../../base/clock.ts';
import { logRefusal } from '../../../base/refusal-log.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { ProtocolClient } from '../../kit/access/clients.ts';
import type { SessionContext } from '../../kit/hosting/protocol.ts';
import { cut } from '../../kit/refusals/excerpt.ts';
import { loginFailed, wrongCredentials, type Checks, type Exchange } from '../sasl/mechanism.ts';
import { claimsOf, oauthBearer } from '../sasl/oauth-bearer.ts';
import { plain } from '../sasl/plain.ts';
import { scram } from '../sasl/scram.ts';
import { ErrorCode, KafkaError, MalformedRequest, quoted } from '../wire/errors.ts';
import { NO_LOGINS, type Logins } from '../../kit/access/logins.ts';
import { originOfSocket } from '../../../transport/net/consumer-connection.ts';
import type { Authorizer } from '../access/authorizer.ts';
import { ClientAccess } from '../access/client-access.ts';
import type { KafkaConfig } from '../config.ts';
import { listenersOf } from '../network/listeners.ts';

export const MECHANISMS = new Map<string, (checks: Checks) => Exchange>([
  ['PLAIN', plain],
  ['SCRAM-SHA-256', (checks) => scram('sha256', checks)],
  ['SCRAM-SHA-512', (checks) => scram('sha512', checks)],
  ['OAUTHBEARER', oauthBearer],
]);

/** The range of the lifetime that a client with a token is told. */
const LIFETIME_MS_MIN = 1_000;
const LIFETIME_MS_MAX = 24 * 3_600_000;

interface Answer {
  readonly authBytes: Buffer;
  /** When the client must log in again to keep its connection. 0: never. */
  readonly sessionLifetimeMs: number;
}

export interface LoginParts {
  readonly config: KafkaConfig;
  readonly users: Logins;
  readonly authorizer: Authorizer;
  readonly current: () => Promise<void> | undefined;
}

/** Who is behind one connection. After any error from its methods, the connection must be closed. */
export class Login {
  /** Configured users close the port to all others, whether the broker's authentication is on or not. */
  readonly isRequired: boolean;
  readonly #context: SessionContext;
  readonly #users: Logins;
  readonly #parts: LoginParts;
  #access: ClientAccess | undefined;
  /** Real time. */
  #expiresAt = Infinity;
  #client: ProtocolClient | undefined;
  #mechanism: string | undefined;
  #exchange: Exchange | undefined;
  #isUnframed = false;

  constructor(context: SessionContext, parts: LoginParts) {
    this.#context = context;
    this.#parts = parts;
    const listener = listenersOf(parts.config).find(({ name }) => name === context.listener);
    const hasSasl = listener?.protocol?.startsWith('SASL');
    const checksLogins = parts.authorizer.standsAlone || listener?.knownUsersOnly === true;
    // As in Kafka, a listener whose protocol has no SASL asks for no login. The broker's own authentication has no such exception.
    this.#users = !context.isLoginRequired && hasSasl === false ? NO_LOGINS : parts.users;
    this.isRequired = context.isLoginRequired || !this.#users.isEmpty || (hasSasl === true && checksLogins);
    if (this.isRequired) this.#context.loginDeadline.start();
  }

  /** Undefined before the login, and during a SASL exchange. */
  get client(): ProtocolClient | undefined {
    return this.#exchange === undefined ? this.#client : undefined;
  }

  /** What the ACLs allow the client, once it has logged in. */
  get access(): ClientAccess {
    if (this.#access === undefined) throw new Error('The Kafka client has not logged in');
    return this.#access;
  }

  /** As in Kafka, an idle connection may outlast its login, but must renew it before its next request. */
  requireUnexpired(): void {
    if (this.#expiresAt === Infinity || realTime(this.#context.clock).now() <= this.#expiresAt) return;
    const reason = 'a Kafka client did not renew its SASL login in time';
    const { log, clock } = this.#context;
    logRefusal({ log, clock: realTime(clock) }, 'CONNECTORS_KAFKA_CONNECTIONS_MAX_REAUTH_MS', reason);
    throw new BrokerError('unauthenticated', reason);
  }

  /** Whether the next request is read before anything is known of its sender, or is a SASL message. */
  get isPending(): boolean {
    return this.#exchange !== undefined || (this.isRequired && this.#client === undefined);
  }

  /** After version 0 of the handshake, SASL messages come without a request header. */
  get expectsBareMessage(): boolean {
    return this.#exchange !== undefined && this.#isUnframed;
  }

  /** Logs in a client that sends requests without SASL: by its certificate or, if no login is required, by its `client.id`. */
  async withoutSasl(clientId: string): Promise<ProtocolClient> {
    if (this.#exchange !== undefined) throw new MalformedRequest('A request arrived during a SASL exchange');
    try {
      return this.#accept(
        await this.#context.logIn({ claimedId: cut(clientId), needsProof: this.isRequired }),
      );
    } catch (caught) {
      if (isRefusal(caught)) this.#logRefusal('a Kafka client sent a request without a SASL login');
      throw caught;
    }
  }

  /** Begins a login or, as in KIP-368, a renewal of one. Rejects with KafkaError, or during an outage. */
  async begin(mechanism: string, isUnframed: boolean): Promise<void> {
    const exchangeOf = MECHANISMS.get(mechanism);
    if (exchangeOf === undefined)
      throw new KafkaError(
        ErrorCode.UNSUPPORTED_SASL_MECHANISM,
        `The mechanism ${quoted(mechanism)} is not supported.`,
      );
    if (this.#exchange !== undefined || (this.#client !== undefined && mechanism !== this.#mechanism))
      throw new KafkaError(ErrorCode.ILLEGAL_SASL_STATE, 'The connection has already begun another login.');
    this.#mechanism = mechanism;
    this.#isUnframed = isUnframed;
    const storesUsers = this.#parts.authorizer.scram !== undefined;
    this.#exchange = exchangeOf({
      users: this.#users,
      verifiesTokens: this.#context.isLoginRequired,
      storesUsers,
    });
    this.#context.loginDeadline.start();
    // SCRAM's last answer proves that the broker knows the password, so an outage must end the connection before the exchange.
    if (mechanism.startsWith('SCRAM-'))
      await (this.#users.current() ?? (storesUsers ? this.#parts.current() : undefined));
  }

  /** Takes the client's next SASL message. Throws KafkaError. */
  async answer(message: Uint8Array): Promise<Answer> {
    if (this.#exchange === undefined)
      throw new KafkaError(ErrorCode.ILLEGAL_SASL_STATE, 'SaslAuthenticate must follow SaslHandshake.');
    try {
      const { reply, credentials, actsAs, uncheckedToken } = await this.#exchange(
        Buffer.from(message).toString(),
      );
      const authBytes = Buffer.from(reply);
      if (credentials === undefined) return { authBytes, sessionLifetimeMs: 0 };
      const claimedId = cut(credentials.claimedId ?? '');
      // A name that is only claimed would get the rights of a client without a login, which its user would not expect.
      const needsProof = this.isRequired || this.#parts.authorizer.standsAlone;
      const client = await this.#context.logIn({ ...credentials, claimedId, needsProof });
      if (needsProof && actsAs !== undefined && actsAs !== client.clientId)
        throw loginFailed('the authorization id differs from the authenticated one');
      if (this.#client !== undefined && this.#client.clientId !== client.clientId)
        throw loginFailed('a connection cannot change its identity');
      this.#accept(client, credentials.token !== undefined);
      return { authBytes, sessionLifetimeMs: this.#beginLifetime(credentials.token ?? uncheckedToken) };
    } catch (caught) {
      const error = isRefusal(caught) ? wrongCredentials() : caught;
      if (error instanceof KafkaError)
        this.#logRefusal(`${this.#mechanism ?? ''} login of a Kafka client: ${error.message}`);
      throw error;
    }
  }

  #accept(client: ProtocolClient, hasToken = false): ProtocolClient {
    this.#context.loginDeadline.end();
    this.#exchange = undefined;
    this.#access = new ClientAccess(
      this.#parts.authorizer,
      client,
      originOfSocket(this.#context.socket),
      hasToken,
    );
    return (this.#client = client);
  }

  #beginLifetime(token: string | undefined): number {
    const ofToken = this.#lifetimeOf(token);
    const { connectionsMaxReauthMs } = this.#parts.config;
    if (connectionsMaxReauthMs === 0) return ofToken;
    const lifetimeMs = Math.min(ofToken || Infinity, connectionsMaxReauthMs);
    this.#expiresAt = realTime(this.#context.clock).now() + lifetimeMs;
    return lifetimeMs;
  }

  /** The kit closes the connection when a verified token expires. */
  #lifetimeOf(token: string | undefined): number {
    const { exp } = claimsOf(token ?? '');
    if (typeof exp !== 'number') return 0;
    const leftMs = Math.floor(exp * 1000 - realTime(this.#context.clock).now());
    // Where tokens are not checked, a client may have a fixed one that expired long ago.
    if (leftMs <= 0 && !this.#context.isLoginRequired) return 0;
    return Math.min(Math.max(leftMs, LIFETIME_MS_MIN), LIFETIME_MS_MAX);
  }

  #logRefusal(reason: string): void {
    const { log, clock } = this.#context;
    logRefusal({ log, clock: realTime(clock) }, this.#refusingSetting(), reason);
  }

  #refusingSetting(): string {
    const { config } = this.#parts;
    if (config.users.length > 0) return 'CONNECTORS_KAFKA_USERS';
    if (this.#context.isLoginRequired)
      return this.#users.isEmpty ? 'AUTHENTICATION_ENABLE' : 'AUTHENTICATION_USERS';
    return config.authorizer ? 'CONNECTORS_KAFKA_AUTHORIZER' : 'CONNECTORS_KAFKA_USERS';
  }
}

function isRefusal(caught: unknown): boolean {
  return caught instanceof BrokerError && caught.kind === 'unauthenticated';
}
