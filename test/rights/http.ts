import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { keep, step, type Step } from './sample.ts';
import type { Caller } from './scene.ts';

interface HttpRequest {
  /** The method and the path. */
  readonly line: string;
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Rejects with `HTTP STATUS BODY` for an error. A stream of events is closed as soon as it has opened. */
export async function callHttp(
  caller: Caller,
  listener: string,
  { line, body, headers }: HttpRequest,
): Promise<unknown> {
  const [method, path] = line.split(' ');
  const authorization =
    listener === 'amqp-management'
      ? `Basic ${btoa(`${caller.user}:${caller.password}`)}`
      : `Bearer ${caller.token}`;
  const sent = request({
    host: '127.0.0.1',
    port: caller.port(listener),
    method,
    path,
    headers: { authorization, ...(body !== undefined && { 'content-type': 'application/json' }), ...headers },
  });
  const [answer] = (await once(sent.end(JSON.stringify(body)), 'response')) as [IncomingMessage];
  const type = answer.headers['content-type'] ?? '';
  if (/event-stream|ndjson/.test(type)) {
    answer.destroy();
    return undefined;
  }
  const said = await text(answer);
  if (answer.statusCode! >= 300) throw new Error(`HTTP ${answer.statusCode} ${said}`);
  return type.includes('json') && said !== '' ? JSON.parse(said) : said;
}

/** The requests of an API whose table leaves `base` out of its paths. */
export const httpApi =
  (listener: string, base: string) =>
  (line: string, body?: unknown): Step =>
    step(line, { line: line.replace(' ', ` ${base}`), body }, (caller, input) =>
      callHttp(caller, listener, input),
    );

/** A request of the admin API. */
export const api = (line: string, body?: unknown): Step =>
  httpApi('api', '')(line.replace(/ (?!\/)/, ' /api/v1/'), body);

/** Creates a resource, and defines `$id`. */
export function create(kind: string, definition: object): Step {
  return keep({ id: 'id' }, api(`POST resources/${kind}`, definition));
}
