import type { Socket } from 'node:net';
import { logRefusal } from '../../../base/refusal-log.ts';
import type { HttpExchange } from '../../../transport/http1/exchange.ts';
import { originOfSocket } from '../../../transport/net/consumer-connection.ts';
import type { Secret } from '../../kit/access/secrets.ts';
import { COMMON_ERRORS } from '../shared/errors.ts';
import type { Exchange } from './request-call.ts';
import { AwsError } from '../wire/error.ts';
import { accessKeyOf, type QueryRequest } from '../wire/request.ts';
import { checkSignatureHead, isSmallForm } from './early-authentication.ts';
import { mayComeUnsigned } from './query-operation.ts';
import type { EndpointContext } from './context.ts';
import { eventsOf } from '../../../transport/net/connection-scope.ts';

/** Verifies the signatures of requests, and remembers which access key has signed each. */
export class Signers {
  readonly #services: EndpointContext;
  readonly #verified = new WeakMap<Exchange, string>();
  /** The secret that has signed each connection's latest request. */
  readonly #watches = new WeakMap<Socket, { readonly secret: Secret; readonly stop: () => void }>();

  constructor(services: EndpointContext) {
    this.#services = services;
  }

  /** Checks a request before its body is read. If the body has already arrived, it is left to `verify`, which also runs before parsing. */
  checkHead(exchange: HttpExchange, refuse: (error: AwsError) => void): void {
    const { authentication, lazy } = this.#services;
    if (!authentication.required || exchange.hasBodyArrived) return;
    const reportAndRefuse = (error: AwsError): void => {
      logRefusal(this.#services, 'CONNECTORS_AWS_CREDENTIALS', error.message);
      void authentication.reportFailure(exchange, originOfSocket(exchange.socket));
      refuse(error);
    };
    checkSignatureHead(authentication, exchange, reportAndRefuse, lazy.serviceFor(exchange)?.api.name);
  }

  /** Whether a request's signature must be verified. A forwarded request was checked by the node that received it. */
  #isChecked(exchange: Exchange): exchange is HttpExchange {
    return this.#services.authentication.required && !('forwarded' in exchange);
  }

  /** Rejects with AWS's errors if the request's signature is invalid. Undefined if it needs none. */
  verify(exchange: Exchange, service: string | undefined): Promise<void> | undefined {
    return this.#isChecked(exchange) ? this.#verify(exchange, service) : undefined;
  }

  /** Like `verify`, for a Query request, whose form names its service. It calls `parse` once, as soon as that is safe. */
  verifyForm(exchange: Exchange, parse: () => QueryRequest): Promise<void> | undefined {
    if (this.#isChecked(exchange)) return this.#verifyForm(exchange, parse);
    parse();
    return undefined;
  }

  async #verifyForm(exchange: HttpExchange, parse: () => QueryRequest): Promise<void> {
    const isVerifiedFirst = !isSmallForm(exchange);
    if (isVerifiedFirst) await this.#verify(exchange, undefined);
    const form = parse();
    // A request without an operation gets the public signing certificate or an error.
    if (form.operation === '') return;
    if (isVerifiedFirst || !mayComeUnsigned(form, exchange))
      await this.#verify(exchange, form.service, isVerifiedFirst);
  }

  async #verify(exchange: HttpExchange, service: string | undefined, isHeadOnly = false): Promise<void> {
    const { authentication } = this.#services;
    const origin = originOfSocket(exchange.socket);
    try {
      if (isHeadOnly) authentication.checkHead(exchange, service);
      else {
        const { accessKey, secret } = authentication.check(exchange, service, origin);
        this.#verified.set(exchange, accessKey);
        this.#closeWith(exchange.socket, secret);
      }
    } catch (caught) {
      if (!(caught instanceof AwsError)) throw caught;
      logRefusal(this.#services, 'CONNECTORS_AWS_CREDENTIALS', caught.message);
      await authentication.reportFailure(exchange, origin);
      throw caught;
    }
  }

  /** A receive that waits must not get a message after its key has been removed. */
  #closeWith(socket: Socket, secret: Secret): void {
    const last = this.#watches.get(socket);
    if (last?.secret === secret || socket.destroyed) return;
    if (last === undefined) eventsOf(socket).once('close', () => this.#watches.get(socket)?.stop());
    last?.stop();
    this.#watches.set(socket, { secret, stop: secret.watch(() => socket.destroy()) });
  }

  /** The access key that a request names. It selects the caller's rights, so it must be the one whose signature was verified. */
  accessKeyOf(exchange: Exchange, parameters?: ReadonlyMap<string, string>): string {
    const accessKey = accessKeyOf(exchange.header('authorization'), parameters);
    if (accessKey === '' || !this.#isChecked(exchange) || this.#verified.get(exchange) === accessKey)
      return accessKey;
    throw new AwsError(
      COMMON_ERRORS.incompleteSignature,
      'The request names an access key that has not signed it.',
    );
  }
}
