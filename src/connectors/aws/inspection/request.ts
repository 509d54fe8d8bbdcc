import type { Call } from '../shared/calls/operation.ts';
import type { Exchange } from '../requests/request-call.ts';
import type { PublishContext } from '../sns/publishing/context.ts';

/** A request for one of the routes under `/_aws/`. It is authenticated. */
export interface InspectionRequest {
  readonly exchange: Exchange;
  readonly requestId: string;
  /** The variable parts of the path. */
  readonly parts: readonly string[];
  /** From the URL and from a form body. */
  readonly parameters: ReadonlyMap<string, string>;
  /** The caller and its services. Its `input` is empty. */
  readonly call: Call<PublishContext>;
}

export function replyJson({ exchange }: InspectionRequest, status: number, json: object): void {
  exchange.reply(status, ['Content-Type', 'application/json'], JSON.stringify(json));
}
