import { sharedError } from '../../../base/shared-error.ts';
import { OVER_BUDGET_TEXT, type BodyBudget } from '../../../base/body-budget.ts';
import { inflate, InflateError } from '../../../transport/bodies/inflate.ts';
import { status } from '../../../transport/grpc/status-codes.ts';
import type { HeadRequest } from '../../../transport/http/head-step.ts';
import type { WholeRequest } from '../../../transport/http/whole-request.ts';
import { invalidArgument, StatusError } from '../errors.ts';
import { replyError } from './responses.ts';

const OVER_BUDGET = sharedError(new StatusError(status.UNAVAILABLE, OVER_BUDGET_TEXT));

export interface BodyOptions {
  /** Largest body, decompressed. */
  readonly bodyBytesMax: number;
  readonly bodies: BodyBudget;
}

export function refuseOverBudget(request: HeadRequest): void {
  replyError(request, OVER_BUDGET.status);
}

export function payloadTooLarge(bodyBytesMax: number): Error {
  return invalidArgument(
    `Request payload size exceeds the limit: ${bodyBytesMax} bytes. See CONNECTORS_PUB_SUB_MAX_MESSAGE_BYTES.`,
  );
}

/** Whether the body has to go through `decodedBody`. */
export function isEncoded(request: WholeRequest): boolean {
  return request.body.length > 0 && encodingOf(request) !== 'identity';
}

/** The body without its content encoding. Rejects with the error for the client. */
export async function decodedBody(
  request: WholeRequest,
  { bodyBytesMax, bodies }: BodyOptions,
): Promise<Buffer> {
  const encoding = encodingOf(request);
  if (encoding !== 'gzip') throw invalidArgument(`The content encoding '${encoding}' is not supported.`);
  try {
    return await inflate(request.body, {
      bytesMax: bodyBytesMax,
      bodies,
      isAbandoned: () => request.socket.destroyed,
    });
  } catch (caught) {
    if (!(caught instanceof InflateError)) throw caught;
    if (caught.reason === 'over-budget') throw OVER_BUDGET;
    if (caught.reason === 'too-large') throw payloadTooLarge(bodyBytesMax);
    throw invalidArgument('The request payload is not valid gzip data.');
  }
}

function encodingOf(request: HeadRequest): string {
  return request.header('content-encoding')?.toLowerCase() ?? 'identity';
}
