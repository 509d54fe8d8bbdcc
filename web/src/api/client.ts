import type { WatchLine } from './types.ts';

/** An error response of the admin API. */
export class ApiError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.name = 'ApiError';
    this.status = status;
  }
}

export function hasStatus(error: unknown, status: number): boolean {
  return error instanceof ApiError && error.status === status;
}

const TOKEN_KEY = 'polymq-token';

/** Kept until the tab is closed. */
export const token = {
  get: (): string => sessionStorage.getItem(TOKEN_KEY) ?? '',
  set: (value: string): void => sessionStorage.setItem(TOKEN_KEY, value),
};

let renewal: Promise<unknown> = Promise.resolve();

/** Runs a request that ends the console's own token and returns its successor. Requests that are refused meanwhile are repeated. */
export function renewToken<T>(request: Promise<T>, tokenOf: (answer: T) => string): Promise<T> {
  renewal = request.then((answer) => token.set(tokenOf(answer))).catch(() => undefined);
  return request;
}

interface Request {
  readonly method?: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  readonly body?: unknown;
  readonly signal?: AbortSignal;
}

async function call(path: string, request: Request): Promise<Response> {
  const { body, method, signal } = request;
  const sent = token.get();
  const headers = new Headers();
  if (sent !== '') headers.set('authorization', `Bearer ${sent}`);
  if (body !== undefined) headers.set('content-type', 'application/json');
  const response = await fetch(`/api/v1/${path}`, {
    method: method ?? (body === undefined ? 'GET' : 'POST'),
    headers,
    ...(body !== undefined && { body: JSON.stringify(body) }),
    ...(signal && { signal }),
  }).catch((cause: unknown) => {
    throw new Error('The broker is not responding.', { cause });
  });
  if (response.ok) return response;
  // The request that renews the token is a POST, and must not wait for itself.
  if (response.status === 401 && body === undefined) {
    await renewal;
    if (![sent, ''].includes(token.get())) return call(path, request);
  }
  const { message } = (await response.json().catch(() => ({}))) as { message?: string };
  throw new ApiError(response.status, message ?? `The broker returned HTTP ${response.status}.`);
}

/** Calls the admin API. The default method is GET, or POST if there is a body. */
export async function api<T>(path: string, request: Request = {}): Promise<T> {
  const response = await call(path, request);
  return (response.status === 204 ? undefined : await response.json()) as T;
}

export function resourcePath({ kind, id }: { readonly kind: string; readonly id: string }): string {
  return `resources/${encodeURIComponent(kind)}/${encodeURIComponent(id)}`;
}

export function queuePath(channel: string): string {
  return `queues/${encodeURIComponent(channel)}`;
}

/** The lines of a live watch, until `signal` or the broker ends the stream. */
export async function* watchLines(pattern: string, signal: AbortSignal): AsyncGenerator<WatchLine> {
  const { body } = await call(`watch?channel=${encodeURIComponent(pattern)}`, { signal });
  if (body === null) return;
  let rest = '';
  for await (const text of body.pipeThrough(new TextDecoderStream())) {
    // Splitting the whole line again for each piece of a large event would take quadratic time.
    const lines = text.split('\n');
    lines[0] = rest + (lines[0] ?? '');
    rest = lines.pop() ?? '';
    for (const line of lines) {
      if (line === '') continue;
      const event = JSON.parse(line) as WatchLine | { readonly error: string; readonly message: string };
      if ('error' in event) throw new ApiError(503, event.message);
      yield event;
    }
  }
}
