import type { Socket } from 'node:net';
import { ownedCopy } from '../../../base/memory/owned-bytes.ts';
import { realTime, type Timer } from '../../../base/clock.ts';
import { isOutage } from '../../../core/errors.ts';
import { peerNameOf, type TlsSource } from '../../net/tls-gate.ts';
import { serveConnection, type TransportContext } from '../connection.ts';
import type { Connection, Dialect, Link, OpenAnswer, OpenRequest, Sasl } from '../dialect.ts';
import { LIMITS_BEFORE_LOGIN } from '../limits.ts';
import { refusalOf } from '../refusal.ts';
import { AmqpError, CONDITIONS, type ErrorInfo } from '../types/errors.ts';
import type { NodeName } from './description.ts';
import { openAnswerOf, userAgentOf } from './greeting.ts';
import { Members, type PortDialect } from './members.ts';
import { attachRelay } from './relay.ts';

/** A client that the default dialect has not let in is closed unless it has turned to the dialect with tokens after this long. */
const TOKEN_LINK_MS_MAX = 20_000;

const ANONYMOUS = { mechanism: 'ANONYMOUS', response: Buffer.alloc(0) };

export interface PortContext extends TransportContext {
  readonly tls: TlsSource | undefined;
}

/** Serves a connection on a port with several dialects. The first is the default. The rules are in ADR-0058. */
export function serveDialects(
  socket: Socket,
  context: PortContext,
  dialects: readonly [PortDialect, ...PortDialect[]],
): void {
  const create = (connection: Connection): Dialect => new Choice(socket, context, dialects, connection);
  serveConnection(socket, context, create, LIMITS_BEFORE_LOGIN);
}

class Choice implements Dialect {
  readonly sasl: Sasl;
  readonly #context: PortContext;
  readonly #connection: Connection;
  readonly #members: Members;
  readonly #all: readonly PortDialect[];
  readonly #default: PortDialect;
  readonly #withTokens: PortDialect | undefined;
  /** The dialect that judges the login and the `open`. It has the connection until a link goes to another one. */
  #first: { readonly description: PortDialect; readonly dialect: Promise<Dialect> };
  readonly #opened = new Map<PortDialect, Promise<Dialect>>();
  #login: { readonly mechanism: string; readonly response: Buffer } | undefined;
  #request: OpenRequest | undefined;
  /** Why the default dialect has not let the client in. */
  #refusal: unknown;
  #isChecked = false;
  /** The dialect that has the whole connection. */
  #sole: PortDialect | undefined;
  #latest: PortDialect | undefined;
  #deadline: Timer | undefined;

  constructor(
    socket: Socket,
    context: PortContext,
    dialects: readonly [PortDialect, ...PortDialect[]],
    connection: Connection,
  ) {
    this.#context = context;
    this.#connection = connection;
    this.#members = new Members(socket, connection);
    this.#all = dialects;
    this.#default = dialects[0];
    this.#withTokens = dialects.find(({ tokens }) => tokens !== undefined);
    this.#first = this.#begin(this.#default);
    const hasCertificate = peerNameOf(socket, context.tls) !== undefined;
    this.sasl = {
      // Clients with tokens may take the first mechanism, whatever it is.
      mechanisms: [
        ...dialects.flatMap(({ tokens }) => tokens?.mechanism ?? []),
        ...(hasCertificate ? ['EXTERNAL'] : []),
        'PLAIN',
        'ANONYMOUS',
      ],
      isRequired: false,
      authenticate: (mechanism, response) => this.#authenticate(mechanism, ownedCopy(response)),
    };
  }

  async open(request: OpenRequest): Promise<OpenAnswer> {
    if (this.#login === undefined && !(await this.#authenticate(ANONYMOUS.mechanism, ANONYMOUS.response)))
      throw loginRequired();
    this.#request = request;
    if (this.#withTokens?.tokens?.isClient(userAgentOf(request)) === true)
      return this.#openAlone(this.#withTokens, request);
    const { description, dialect } = this.#first;
    try {
      if (this.#refusal === undefined) await (await dialect).open(request);
      if (this.#refusal === undefined) this.#opened.set(description, dialect);
    } catch (caught) {
      this.#refusal = caught;
    }
    if (this.#refusal !== undefined) this.#awaitToken(request);
    return openAnswerOf(this.#all.find(({ greeting }) => greeting !== undefined)?.greeting);
  }

  async attach(link: Link): Promise<void> {
    const { source, target, coordinator } = link.request;
    const terminus = link.direction === 'incoming' ? target : source;
    const { address = '', dynamic = false, capabilities = [] } = terminus ?? {};
    if (this.#withTokens?.tokens?.isNode(address) === true) this.#sole = this.#withTokens;
    if (this.#sole === undefined && this.#refusal !== undefined) {
      this.#connection.close(refusalOf(this.#refusal) ?? loginRequired());
      return;
    }
    this.#deadline?.cancel();
    const isRelay = link.direction === 'incoming' && address === '' && !dynamic && coordinator === undefined;
    if (isRelay && this.#sole === undefined) {
      this.#latest ??= this.#default;
      const choose = (to: string): PortDialect =>
        this.#choose({ address: to, isDynamic: false, capabilities: [] });
      attachRelay(link, choose, (description) => this.#dialectOf(description));
      return;
    }
    const description = this.#sole ?? this.#choose({ address, isDynamic: dynamic, capabilities });
    if (this.#latest === undefined && description !== this.#first.description) {
      this.#members.release();
      this.#opened.clear();
    }
    this.#latest = description;
    // If the first dialect has been released and this one refuses, no connector would have the connection.
    const isOnly = this.#opened.size === 0;
    const dialect = await this.#dialectOf(description).catch((caught: unknown) => {
      if (isOnly && caught instanceof AmqpError) this.#connection.close(caught);
      throw caught;
    });
    if (!link.isEnded) await dialect.attach(link);
  }

  closed(error: ErrorInfo | undefined): void {
    this.#deadline?.cancel();
    this.#members.closed(error);
  }

  #begin(description: PortDialect): { description: PortDialect; dialect: Promise<Dialect> } {
    const dialect = this.#members.join(description);
    // It rejects only when the connection has ended, perhaps before anything waits for it.
    dialect.catch(() => undefined);
    return { description, dialect };
  }

  async #authenticate(mechanism: string, response: Buffer): Promise<boolean> {
    this.#login = { mechanism, response };
    const withTokens = this.#withTokens;
    const { sasl } = await this.#first.dialect;
    this.#isChecked = sasl.checksCredentials === true;
    if (withTokens !== undefined && mechanism === withTokens.tokens?.mechanism) {
      await this.#turnTo(withTokens);
      return this.#logIn(await this.#first.dialect);
    }
    if (await this.#logIn(await this.#first.dialect)) return true;
    if (withTokens === undefined || withTokens === this.#default) return false;
    if (mechanism === ANONYMOUS.mechanism) {
      this.#refusal = loginRequired();
      return true;
    }
    return withTokens.tokens?.hasKeys === true && this.#logIn(await this.#turnTo(withTokens));
  }

  /** The dialect judges the login itself, whatever the default dialect has made of it. */
  async #openAlone(description: PortDialect, request: OpenRequest): Promise<OpenAnswer> {
    const hasJudged = this.#first.description === description;
    const dialect = await this.#turnTo(description);
    if (!hasJudged && !(await this.#logIn(dialect))) throw loginRequired();
    this.#opened.set(description, this.#first.dialect);
    return dialect.open(request);
  }

  /** Gives a dialect the whole connection, before it has answered `open`. */
  #turnTo(description: PortDialect): Promise<Dialect> {
    this.#sole = description;
    if (description !== this.#first.description) {
      this.#members.release();
      this.#first = this.#begin(description);
    }
    return this.#first.dialect;
  }

  async #logIn({ sasl }: Dialect): Promise<boolean> {
    const login = this.#login ?? ANONYMOUS;
    // A dialect that does not know the client's mechanism takes the client as anonymous.
    const { mechanism, response } = sasl.mechanisms.includes(login.mechanism) ? login : ANONYMOUS;
    return sasl.authenticate(mechanism, response);
  }

  /** Throws the refusal, unless the client may still be one that presents a token. */
  #awaitToken({ hostname = '' }: OpenRequest): void {
    const mayHaveToken =
      this.#withTokens !== undefined &&
      this.#withTokens !== this.#first.description &&
      this.#login?.mechanism === ANONYMOUS.mechanism &&
      this.#default.claimsHostname?.(hostname) !== true;
    if (!mayHaveToken) throw this.#refusal;
    if (this.#connection.isClosed) return;
    this.#deadline = realTime(this.#context.clock).after(TOKEN_LINK_MS_MAX, () =>
      this.#connection.close(loginRequired()),
    );
  }

  /** A node without a name, such as a temporary queue, goes with the link before it. */
  #choose(node: NodeName): PortDialect {
    const claimed = this.#all.find((description) => description.claims(node));
    return claimed ?? (node.address === '' ? this.#latest : undefined) ?? this.#default;
  }

  #dialectOf(description: PortDialect): Promise<Dialect> {
    return this.#opened.getOrInsertComputed(description, () => this.#open(description));
  }

  async #open(description: PortDialect): Promise<Dialect> {
    const dialect = await this.#members.join(description);
    // Otherwise its addresses would be a way around the permissions of the default dialect's users.
    if (this.#isChecked && dialect.sasl.checksCredentials !== true && description.tokens === undefined) {
      throw new AmqpError(
        CONDITIONS.unauthorizedAccess,
        `This port checks the logins of the dialect '${this.#default.name}', which do not apply to '${description.name}'. Turn on AUTHENTICATION_ENABLE, or give that dialect its own port`,
      );
    }
    const isAdmitted = await this.#logIn(dialect).catch((caught: unknown) => {
      // A dialect checks the login only once, so the client needs a new connection to try again.
      if (isOutage(caught)) this.#connection.close(refusalOf(caught));
      throw caught;
    });
    if (!isAdmitted) throw loginRequired();
    await dialect.open(this.#request as OpenRequest);
    return dialect;
  }
}

function loginRequired(): AmqpError {
  return new AmqpError(CONDITIONS.unauthorizedAccess, 'A valid login is required. Connect with SASL PLAIN');
}
