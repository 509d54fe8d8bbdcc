import { unescape } from 'node:querystring';
import { authorize, nothing, type Declaration } from '../../kit/access/declarations.ts';
import { queueNeed, topicIn, topicNeed } from '../shared/access/requirements.ts';
import { COMMON_ERRORS } from '../shared/errors.ts';
import type { Call } from '../shared/calls/operation.ts';
import { headOf } from '../requests/query-operation.ts';
import type { Exchange } from '../requests/request-call.ts';
import { AwsError } from '../wire/error.ts';
import { pathOf, queryRequest } from '../wire/request.ts';
import { unservedPath } from '../requests/reserved-paths.ts';
import type { InspectionRequest } from './request.ts';
import { optOut, showCaptures, showToken } from './sns-routes.ts';
import { showMessages, shownQueue } from './sqs-messages.ts';
import type { PublishContext } from '../sns/publishing/context.ts';

const JSON_START = '{'.charCodeAt(0);
const NO_BODY = Buffer.alloc(0);

interface Route {
  /** Matches the method and the path. Its groups are the request's `parts`. */
  readonly pattern: RegExp;
  readonly access: Declaration<InspectionRequest>;
  readonly serve: (request: InspectionRequest) => void | Promise<void>;
}

const OWN_CAPTURES = nothing('It covers only the messages of topics that the caller may read.');

/** By their names in the audit log. */
export const INSPECTION_ROUTES: Readonly<Record<string, Route>> = {
  ShowMessages: {
    pattern: /^(?:GET|POST) \/_aws\/sqs\/messages(?:\/([^/]+)\/([^/]+)\/([^/]+))?$/,
    access: { needs: (request) => [queueNeed('read', shownQueue(request))], audit: 'read' },
    serve: showMessages,
  },
  ShowCaptures: {
    pattern: /^GET \/_aws\/sns\/(sms|platform-endpoint)-messages$/,
    access: { needs: OWN_CAPTURES, audit: 'read', detail: ({ parts }) => parts[0] },
    serve: showCaptures,
  },
  DeleteCaptures: {
    pattern: /^DELETE \/_aws\/sns\/(sms|platform-endpoint)-messages$/,
    access: { needs: OWN_CAPTURES, audit: 'change', detail: ({ parts }) => parts[0] },
    serve: showCaptures,
  },
  ShowSubscriptionToken: {
    pattern: /^GET \/_aws\/sns\/subscription-tokens\/(.+)$/,
    access: {
      needs: ({ call: { services }, parts: [arn = ''] }) => [
        topicNeed('manage', topicIn({ services, input: { arn: unescape(arn) } }, 'arn')),
      ],
      audit: 'read',
    },
    serve: showToken,
  },
  OptOutPhoneNumber: {
    pattern: /^POST \/_aws\/sns\/phone-opt-outs$/,
    access: { needs: () => [topicNeed('manage', '')], audit: 'effects' },
    serve: optOut,
  },
};

/** Serves an authenticated request for one of LocalStack's routes under `/_aws/`. `callOf` checks no access rules. */
export async function serveInspectionRoute(
  exchange: Exchange,
  requestId: string,
  callOf: (parameters: ReadonlyMap<string, string>) => Call<PublishContext>,
): Promise<void> {
  const { method, url, body } = exchange;
  const line = `${method} ${pathOf(url).replace(/^\/+/, '/').replace(/\/$/, '')}`;
  for (const [name, { pattern, access, serve }] of Object.entries(INSPECTION_ROUTES)) {
    const match = pattern.exec(line);
    if (match === null) continue;
    // Clients post JSON without saying so, and it is no form.
    const parameters = queryRequest(headOf(exchange), body[0] === JSON_START ? NO_BODY : body)?.parameters;
    if (parameters === undefined)
      throw new AwsError(COMMON_ERRORS.serialization, 'The request parameters are malformed.');
    const request = { exchange, requestId, parameters, call: callOf(parameters), parts: match.slice(1) };
    const noteSuccess = authorize(request.call.client, name, access, request);
    await serve(request);
    noteSuccess?.();
    return;
  }
  throw unservedPath(method, url, true);
}
