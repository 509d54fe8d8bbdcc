import type { IncomingMessage, ServerResponse } from 'node:http';
import type { HeadRequest } from '../http/head-step.ts';

/** A request of Node's HTTP server, as the browser guard sees it. */
export function headRequestOf(request: IncomingMessage, response: ServerResponse): HeadRequest {
  const addHeaders = (headers: readonly string[]): void => {
    for (let at = 0; at < headers.length; at += 2)
      response.setHeader(headers[at] ?? '', headers[at + 1] ?? '');
  };
  return {
    method: request.method ?? '',
    url: request.url ?? '',
    socket: request.socket,
    get answered() {
      return response.headersSent;
    },
    header: (name) => request.headers[name]?.toString(),
    addHeaders,
    reply: (status, headers, body) => {
      addHeaders(headers);
      response.statusCode = status;
      response.end(body);
    },
  };
}
