/** Answers of the broker's admin API (docs/command-line.md), as far as they are shown here. */
export interface Overview {
  readonly version: string;
  readonly uptimeSeconds: number;
  readonly queues: number;
  readonly messages: { readonly ready: number; readonly delayed: number; readonly inFlight: number };
  readonly sinceStart: Counters;
  readonly logs: number;
  readonly connections: Readonly<Record<string, number>>;
  readonly memoryBytes: number;
  readonly store: { readonly usedBytes: number; readonly freeBytes: number };
  readonly refuses?: string;
}

export interface Counters {
  readonly sent: number;
  readonly delivered: number;
  readonly acknowledged: number;
}

export interface QueueStats extends Counters {
  readonly channel: string;
  readonly settings: Readonly<Record<string, unknown>>;
  readonly ready: number;
  readonly delayed: number;
  readonly inFlight: number;
  readonly bytes: number;
  readonly subChannels: number;
  readonly consumers: number;
  readonly waiters: number;
  readonly expired: number;
  readonly deadLettered: number;
}

export interface LogStats {
  readonly channel: string;
  readonly firstSequence: number;
  readonly lastSequence: number;
  readonly events: number;
  readonly bytes: number;
  readonly subscriptions: number;
}

export interface Message {
  readonly id: string;
  readonly clientId: string;
  readonly metadata: string;
  readonly tags: Readonly<Record<string, string>>;
  readonly body: string;
  readonly bodyEncoding: 'text' | 'base64';
  readonly bytes: number;
  readonly sequence?: number;
  readonly receiveCount?: number;
  /** Wall clock, ms: one of them, by where the message was found. */
  readonly enqueuedAt?: number;
  readonly storedAt?: number;
  readonly sentAt?: number;
  readonly channel?: string;
}

export interface ClusterStatus {
  readonly node: string;
  readonly leaseLeftMs?: number;
  readonly members: readonly {
    readonly id: string;
    readonly host: string;
    readonly role: string;
    readonly epoch: number;
    readonly lag: number;
  }[];
  readonly partitions?: readonly {
    readonly partition: number;
    readonly channels: number;
    readonly owner?: string;
    readonly epoch?: number;
    readonly letters?: number;
  }[];
}

/** What the broker answered that is no success. */
export class Refusal extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.name = 'Refusal';
    this.status = status;
  }
}

const TOKEN = 'polymq-token';

/** Kept for as long as the tab is open. */
export const token = {
  get: (): string => sessionStorage.getItem(TOKEN) ?? '',
  set: (value: string): void => sessionStorage.setItem(TOKEN, value),
};

interface Request {
  readonly method?: 'GET' | 'POST' | 'DELETE';
  readonly body?: unknown;
  readonly signal?: AbortSignal;
}

/** Rejects with `Refusal`; with whatever `fetch` throws when the broker does not answer. */
async function call(path: string, { method = 'GET', body, signal }: Request): Promise<Response> {
  const headers = new Headers();
  if (token.get() !== '') headers.set('authorization', `Bearer ${token.get()}`);
  if (body !== undefined) headers.set('content-type', 'application/json');
  const response = await fetch(`/api/v1/${path}`, {
    method,
    headers,
    ...(body !== undefined && { body: JSON.stringify(body) }),
    ...(signal && { signal }),
  });
  if (response.ok) return response;
  const text = await response.text();
  throw new Refusal(response.status, messageOf(text) ?? `The broker returned HTTP ${response.status}.`);
}

function messageOf(text: string): string | undefined {
  try {
    const { message } = JSON.parse(text) as { message?: unknown };
    return typeof message === 'string' ? message : undefined;
  } catch {
    return undefined;
  }
}

/** The JSON of the answer, in the shape that the route has. */
export async function api<T>(path: string, request: Request = {}): Promise<T> {
  const response = await call(path, request);
  return (response.status === 204 ? undefined : await response.json()) as T;
}

/** Live events of a pattern, until `signal` or the broker ends it. */
export async function* liveEvents(pattern: string, signal: AbortSignal): AsyncGenerator<Message> {
  const { body } = await call(`events/${encodeURIComponent(pattern)}`, { signal });
  if (body === null) return;
  let rest = '';
  for await (const text of body.pipeThrough(new TextDecoderStream())) {
    const lines = (rest + text).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) {
      if (line === '') continue;
      const event = JSON.parse(line) as Message | { readonly error: string; readonly message: string };
      if ('error' in event) throw new Refusal(503, event.message);
      yield event;
    }
  }
}
