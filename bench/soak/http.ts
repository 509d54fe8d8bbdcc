import { request as plainRequest, type IncomingMessage } from 'node:http';
import { request as tlsRequest } from 'node:https';
import { text } from 'node:stream/consumers';
import type { Endpoint } from '../../test/support/uniform-clients/client.ts';

const ERROR_CHARS_MAX = 300;

interface HttpCall {
  readonly listener: string;
  readonly path: string;
  /** Present: post it as JSON. */
  readonly body?: object;
  readonly contentType?: string;
}

/** Resolves with a successful response. It does not use `fetch`, which has no option for a certificate authority. */
export async function openHttp(endpoint: Endpoint, call: HttpCall): Promise<IncomingMessage> {
  const { listener, path, body, contentType = 'application/json' } = call;
  const { authority: ca, login } = endpoint;
  const options = {
    host: '127.0.0.1',
    port: endpoint.port(listener),
    path,
    method: body === undefined ? 'GET' : 'POST',
    headers: {
      ...(body !== undefined && { 'content-type': contentType }),
      ...(login !== undefined && { authorization: `Bearer ${login.bearer ?? login.token}` }),
    },
  };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const request =
      ca === undefined ? plainRequest(options, resolve) : tlsRequest({ ...options, ca }, resolve);
    request.on('error', reject).end(body && JSON.stringify(body));
  });
  const { statusCode = 0 } = response;
  if (statusCode >= 200 && statusCode < 300) return response;
  const reason = (await text(response)).slice(0, ERROR_CHARS_MAX);
  throw new Error(`${options.method} ${path} failed with HTTP ${statusCode}: ${reason}`);
}

/** Returns the text of a successful response. */
export async function askHttp(endpoint: Endpoint, call: HttpCall): Promise<string> {
  return text(await openHttp(endpoint, call));
}
