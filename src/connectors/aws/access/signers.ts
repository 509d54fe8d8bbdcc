import { logRefusal } from '../../../base/refusal-log.js';
import type { HttpExchange } from '../../../transport/http1/exchange.js';
import { originOfSocket } from '../../../transport/net/consumer-connection.js';
import { COMMON_ERRORS } from '../errors.js';
import type { AwsServices } from '../operation.js';
import type { Exchange } from '../requests/request-call.js';
import { AwsError } from '../wire/error.js';
import { accessKeyOf } from '../wire/request.js';
import { checkSignatureHead } from './early-authentication.js';

/** Verifies the signatures of requests, and remembers which access key has signed each. */
export class Signers {
  readonly #services: AwsServices;
  readonly #verified = new WeakMap<Exchange, string>();

  constructor(services: AwsServices) {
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
    checkSignatureHead(authentication, exchange, reportAndRefuse, lazy.claimOf(exchange)?.api.name);
  }

  /** Whether a request's signature must be verified. A forwarded request was checked by the node that received it. */
  isChecked(exchange: Exchange): exchange is HttpExchange {
    return this.#services.authentication.required && !('forwarded' in exchange);
  }

  /** Rejects with AWS's errors if the request's signature is invalid. */
  async verify(exchange: HttpExchange, service: string | undefined, isHeadOnly = false): Promise<void> {
    const { authentication } = this.#services;
    const origin = originOfSocket(exchange.socket);
    try {
      if (isHeadOnly) authentication.checkHead(exchange, service);
      else this.#verified.set(exchange, authentication.check(exchange, service, origin));
    } catch (caught) {
      if (!(caught instanceof AwsError)) throw caught;
      logRefusal(this.#services, 'CONNECTORS_AWS_CREDENTIALS', caught.message);
      await authentication.reportFailure(exchange, origin);
      throw caught;
    }
  }

  /** The access key that a request names. It selects the caller's rights, so it must be the one whose signature was verified. */
  accessKeyOf(exchange: Exchange, parameters?: ReadonlyMap<string, string>): string {
    const accessKey = accessKeyOf(exchange.header('authorization'), parameters);
    if (accessKey === '' || !this.isChecked(exchange) || this.#verified.get(exchange) === accessKey)
      return accessKey;
    throw new AwsError(
      COMMON_ERRORS.incompleteSignature,
      'The request names an access key that has not signed it.',
    );
  }
}
