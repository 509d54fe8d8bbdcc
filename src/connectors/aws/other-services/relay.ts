import { once } from 'node:events';
import type { ClientRequest, IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import { finished } from 'node:stream/promises';
import type { Clock } from '../../../base/clock.ts';
import { OTHER_SERVICES_LIMITS } from './limits.ts';
import { endToEnd, readDocument, type Upstream } from './upstream.ts';
import { eventsOf } from '../../../transport/net/connection-scope.ts';

/** A client's request on Node's HTTP server. */
export interface Relayed {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** The browser guard's CORS headers. They are added unless the endpoint sends its own. */
  readonly corsHeaders: readonly string[];
  /** Sends `100 Continue`. Undefined if the client does not wait for it. */
  readonly askForBody: (() => void) | undefined;
}

/** What was seen of a request that the endpoint has not refused. */
export interface Observed {
  /** The start of the request's body, and its whole size. */
  readonly requestStart: Buffer;
  readonly requestBytes: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

/** Learns the result of a request whose response is small, before the client does. */
export interface Observer {
  /** How much of the request's body it needs. */
  readonly requestBytesMax: number;
  /** If it rejects, the client does not get the endpoint's response. */
  succeeded(observed: Observed): Promise<void>;
}

/**
 * Streams a request to the endpoint and its response back, and leaves the response open. Rejects if the endpoint or the observer fails while the client
 * still waits.
 */
export async function relay(
  { upstream, clock }: { readonly upstream: Upstream; readonly clock: Clock },
  { request, response, corsHeaders, askForBody }: Relayed,
  observer?: Observer,
): Promise<void> {
  const { method = 'GET', url = '/', rawHeaders, headers } = request;
  // Node would send a chunked body for these methods, which S3 refuses.
  const needsLength =
    /^(PUT|POST|PATCH)$/.test(method) &&
    (headers['content-length'] ?? headers['transfer-encoding']) === undefined;
  const outgoing = upstream.open({
    method,
    url,
    headers: [...rawHeaders, ...(needsLength ? ['Content-Length', '0'] : [])],
  });
  // An error after the response has begun also ends the response's stream.
  outgoing.on('error', () => undefined);
  outgoing.setTimeout(OTHER_SERVICES_LIMITS.idleTimeoutMs, () =>
    outgoing.destroy(new Error('it did not answer in time')),
  );
  const sent = watchBody(request, observer?.requestBytesMax ?? 0);
  const client = { isGone: false };
  eventsOf(response).once('close', () => {
    client.isGone = true;
    // A change that the endpoint has received in full takes place without the client too.
    if (observer === undefined || !request.complete) outgoing.destroy(new Error('the client has gone'));
  });
  const stopWaiting = passContinue(askForBody, outgoing, clock);
  request.pipe(outgoing);
  try {
    const [answer] = (await once(outgoing, 'response').finally(stopWaiting)) as [IncomingMessage];
    const { statusCode = 502, statusMessage } = answer;
    const isObserved = observer !== undefined && (statusCode < 300 || statusCode === 303);
    const body = isObserved ? await readDocument(answer) : undefined;
    if (body !== undefined) await observer?.succeeded({ ...sent(), headers: answer.headers, body });
    const cors = answer.headers['access-control-allow-origin'] === undefined ? corsHeaders : [];
    const passed = endToEnd(answer.rawHeaders, 'transfer-encoding');
    response.writeHead(statusCode, statusMessage, [...passed, ...cors, 'Connection', 'close']);
    if (body !== undefined) response.write(body);
    else {
      answer.pipe(response, { end: false });
      await finished(answer);
    }
  } catch (error) {
    if (!client.isGone) throw error;
  } finally {
    request.unpipe(outgoing);
    outgoing.destroy();
  }
}

/** Passes the endpoint's `100 Continue` on, so that a refused body is never sent. Returns the function that stops waiting for it. */
function passContinue(askForBody: Relayed['askForBody'], outgoing: ClientRequest, clock: Clock): () => void {
  if (askForBody === undefined) return () => undefined;
  const stop = (): void => {
    timer.cancel();
    outgoing.off('continue', pass);
  };
  const pass = (): void => {
    stop();
    askForBody();
  };
  const timer = clock.after(OTHER_SERVICES_LIMITS.continueWaitMs, pass);
  outgoing.on('continue', pass);
  return stop;
}

/** Counts a body as it passes, and keeps its start. */
function watchBody(
  request: IncomingMessage,
  keptMax: number,
): () => Pick<Observed, 'requestStart' | 'requestBytes'> {
  const chunks: Buffer[] = [];
  let requestBytes = 0;
  request.on('data', (chunk: Buffer) => {
    if (requestBytes < keptMax) chunks.push(chunk);
    requestBytes += chunk.length;
  });
  return () => ({ requestStart: Buffer.concat(chunks), requestBytes });
}
