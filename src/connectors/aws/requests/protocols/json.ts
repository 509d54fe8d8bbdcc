import { COMMON_ERRORS } from '../../shared/errors.ts';
import { SQS_OPERATIONS } from '../../sqs/operations/index.ts';
import { AwsError } from '../../wire/error.ts';
import { parseJsonInput, queryErrorHeader, writeJsonError } from '../../wire/json.ts';
import { jsonRequest } from '../../wire/request.ts';
import type { SendRequest } from '../refused-sends.ts';
import {
  requestError,
  type Invocation,
  type ProtocolRequest,
  type RequestContext,
} from './protocol-request.ts';

const JSON_TYPE = 'application/x-amz-json-1.0';

/** A request in SQS's JSON protocol. */
export class SqsJsonRequest implements ProtocolRequest {
  send: SendRequest | undefined;
  readonly #context: RequestContext;
  readonly #target: ReturnType<typeof jsonRequest>;

  constructor(context: RequestContext, target: string) {
    this.#context = context;
    this.#target = jsonRequest(target);
  }

  authenticate(): Promise<void> | undefined {
    return this.#context.signers.verify(this.#context.exchange, 'sqs');
  }

  read(): Invocation {
    const { exchange, calls, requestId } = this.#context;
    const { service, operation: name } = this.#target;
    const operation = service === undefined ? undefined : SQS_OPERATIONS.get(name);
    if (operation === undefined)
      throw new AwsError(COMMON_ERRORS.unknownOperation, `The operation ${name.slice(0, 100)} is not known.`);
    this.send = calls.observedSend(exchange, 'sqs', name);
    const body = parseJsonInput(exchange.body);
    if (body === undefined)
      throw new AwsError(COMMON_ERRORS.serialization, 'The request body is not a JSON structure.');
    this.send &&= { ...this.send, input: body.input };
    return {
      service: 'sqs',
      routedAs: 'sqs',
      operation,
      authorize: () => calls.of(exchange, { service: 'sqs', operation }, body),
      reply(result) {
        const text =
          operation.output === undefined ? '' : (operation.toJson?.(result) ?? JSON.stringify(result));
        exchange.reply(200, ['Content-Type', JSON_TYPE, 'x-amzn-RequestId', requestId], text);
      },
    };
  }

  refuse(caught: unknown): void {
    replyJsonError(this.#context, requestError(this.#context, 'sqs', this.#target.operation, caught));
  }
}

export function replyJsonError({ exchange, requestId }: RequestContext, error: AwsError): void {
  const headers = [
    'Content-Type',
    JSON_TYPE,
    'x-amzn-RequestId',
    requestId,
    'x-amzn-query-error',
    queryErrorHeader(error),
  ];
  exchange.reply(error.kind.status, headers, writeJsonError(error));
}
