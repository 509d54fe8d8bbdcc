import { serviceToRefuse } from '../early-authentication.ts';
import { COMMON_ERRORS, missingParameter, type Service } from '../../shared/errors.ts';
import { AwsError } from '../../wire/error.ts';
import { acceptsJson, writeQueryJsonAnswer, writeQueryJsonError } from '../../wire/query-json.ts';
import { readQuery } from '../../wire/query.ts';
import { pathOf, queryRequest, type QueryRequest } from '../../wire/request.ts';
import { writeXmlAnswer, writeXmlError } from '../../wire/xml.ts';
import { findOperation, headOf } from '../query-operation.ts';
import type { SendRequest } from '../refused-sends.ts';
import { refuseIfUnserved } from '../unserved.ts';
import {
  requestError,
  type Invocation,
  type ProtocolRequest,
  type RequestContext,
} from './protocol-request.ts';

const NAMESPACE: Readonly<Record<Service, string>> = {
  sqs: 'http://queue.amazonaws.com/doc/2012-11-05/',
  sns: 'http://sns.amazonaws.com/doc/2010-03-31/',
  sts: 'https://sts.amazonaws.com/doc/2011-06-15/',
};

/** The content type of Query responses to clients that accept JSON. */
const PLAIN_JSON_TYPE = 'application/json';
const XML_TYPE = 'text/xml';
const PEM_TYPE = 'application/x-pem-file';

/** A request in the Query protocol of SQS, SNS and STS. */
export class FormRequest implements ProtocolRequest {
  send: SendRequest | undefined;
  readonly #context: RequestContext;
  #form: QueryRequest | undefined;
  /** The service in whose format errors are written. Undefined until the form has been parsed. */
  #service: Service | undefined;

  constructor(context: RequestContext) {
    this.#context = context;
  }

  authenticate(): Promise<void> | undefined {
    return this.#context.signers.verifyForm(this.#context.exchange, () => this.#parse());
  }

  #parse(): QueryRequest {
    const { exchange } = this.#context;
    this.#form ??= queryRequest(headOf(exchange), exchange.body);
    this.#service = this.#form?.service ?? 'sqs';
    if (this.#form === undefined)
      throw new AwsError(COMMON_ERRORS.serialization, 'The request parameters are malformed.');
    return this.#form;
  }

  read(): Invocation | undefined {
    const { exchange, calls, services, requestId } = this.#context;
    const form = this.#parse();
    const { service, operation: name, parameters } = form;
    if (name === '') {
      const certificate = services.signing.certificateAt(pathOf(exchange.url));
      if (certificate !== undefined) exchange.reply(200, ['Content-Type', PEM_TYPE], certificate);
      else if (exchange.method === 'POST') throw missingParameter('Action');
      else if (!refuseIfUnserved(exchange))
        exchange.reply(
          404,
          ['Content-Type', XML_TYPE, 'x-amzn-ErrorType', 'UnknownOperationException'],
          '<UnknownOperationException/>',
        );
      return undefined;
    }
    const operation = findOperation(form, exchange);
    this.send = calls.observedSend(exchange, service, name, parameters);
    const input = readQuery(parameters, operation.input);
    this.send &&= { ...this.send, input };
    return {
      service,
      routedAs: service,
      operation,
      authorize: () => calls.of(exchange, { service, operation }, { input }, parameters),
      reply(result) {
        const answer = { operation: name, requestId, output: operation.output, result };
        const isJson = acceptsJson(exchange.header('accept'));
        const text = isJson
          ? writeQueryJsonAnswer(answer)
          : writeXmlAnswer({ ...answer, namespace: NAMESPACE[service] });
        const type = isJson ? PLAIN_JSON_TYPE : XML_TYPE;
        exchange.reply(200, ['Content-Type', type, 'x-amzn-RequestId', requestId], text);
      },
    };
  }

  refuse(caught: unknown): void {
    const context = this.#context;
    const service = this.#service ?? serviceToRefuse(context.exchange);
    replyQueryError(context, requestError(context, service, this.#form?.operation ?? '', caught), service);
  }
}

export function replyQueryError(
  { exchange, requestId }: RequestContext,
  error: AwsError,
  service: Service,
): void {
  const isJson = acceptsJson(exchange.header('accept'));
  const text = isJson
    ? writeQueryJsonError(error, requestId)
    : writeXmlError(error, { namespace: NAMESPACE[service], requestId, detailed: service === 'sqs' });
  const type = isJson ? PLAIN_JSON_TYPE : XML_TYPE;
  exchange.reply(error.kind.status, ['Content-Type', type, 'x-amzn-RequestId', requestId], text);
}
