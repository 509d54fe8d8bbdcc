import { setMaxListeners } from 'node:events';
import { periodOf, realTime, type Clock } from '../../../base/clock.ts';
import { tryParseObject } from '../../../base/json.ts';
import type { Log } from '../../../base/log.ts';
import type { OutgoingHttp, PostOutcome, PostResponse } from '../../../transport/outgoing/http-client.ts';
import type { PostResult } from '../../../transport/outgoing/post-events.ts';
import { pause } from '../../kit/delivery/pause.ts';
import { Slots } from '../../kit/delivery/slots.ts';
import { CONCURRENCY_MAX } from '../config/triggers-schema.ts';
import { ClusterSlots } from '../../kit/delivery/cluster-slots.ts';
import type { Placement } from '../../../core/ports/placement.ts';

/** Lambda's limit on the event and on the response of a synchronous invocation. */
export const PAYLOAD_BYTES_MAX = 6 * 1024 * 1024;
/** The wait between attempts to reach a handler is as long as the outage so far, within these bounds. */
const RETRY_MS_MIN = 250;
const RETRY_MS_MAX = 5_000;
const ERROR_CHARS_MAX = 300;
/** An emulator starts a function's timeout only when its container runs, which can take this much longer. */
const COLD_START_MS_MAX = 30_000;

const INVOKE_PATH = /\/2015-03-31\/functions\/([^/]+)\/invocations\/?$/;
/** The runtime interface emulator serves one function, under this name. It fails when two invocations overlap. */
const EMULATOR_FUNCTION = 'function';
const INVOKE_HEADERS = { 'Content-Type': 'application/json', 'X-Amz-Invocation-Type': 'RequestResponse' };

/** The result of one invocation. */
export type Invocation =
  | { readonly kind: 'succeeded'; readonly status: number; readonly response: string }
  /** `failed`: the handler may have run. `unavailable`: it did not, so the attempt does not count. */
  | (PostResult & { readonly kind: 'failed' | 'unavailable'; readonly reason: string })
  | Extract<PostOutcome, { readonly kind: 'aborted' }>;

/** Plain counters of all handlers and triggers, read at scrape time. */
export interface TriggerCounters {
  invocations: number;
  errors: number;
  unavailable: number;
  messagesDeleted: number;
  messagesFailed: number;
  messagesFiltered: number;
}

export interface HandlerContext {
  readonly clock: Clock;
  readonly log: Log;
  readonly placement: Placement;
  readonly http: OutgoingHttp;
  readonly counters: TriggerCounters;
}

/** A URL that takes Lambda events: a function behind an Invoke API, or a plain HTTP handler. */
export class Handler {
  readonly url: URL;
  /** The URL without credentials and query, for logs and message events. */
  readonly label: string;
  /** Seconds. Undefined: the caller chooses. */
  readonly timeout: number | undefined;
  readonly concurrency: number;
  /** Callers hold a slot during each invocation. */
  readonly slots: Slots | ClusterSlots;
  readonly #context: HandlerContext;
  readonly #isInvokeApi: boolean;
  /** Set while the handler is unavailable. `since` is in Unix ms. */
  #outage:
    | { readonly since: number; readonly cause: PostResult; readonly ended: AbortController }
    | undefined;

  constructor(
    context: HandlerContext,
    url: URL,
    limits: {
      readonly name?: string;
      readonly timeout?: number | undefined;
      readonly concurrency?: number | undefined;
    } = {},
  ) {
    const invoked = INVOKE_PATH.exec(url.pathname)?.[1];
    this.#context = context;
    this.#isInvokeApi = invoked !== undefined;
    this.url = url;
    this.label = url.origin + url.pathname;
    this.timeout = limits.timeout;
    this.concurrency = limits.concurrency ?? (invoked === EMULATOR_FUNCTION ? 1 : CONCURRENCY_MAX);
    const { placement, clock } = context;
    // The default limit protects only this node, so it is not worth a call to another.
    this.slots =
      this.concurrency === CONCURRENCY_MAX
        ? new Slots(this.concurrency)
        : new ClusterSlots(placement, clock, limits.name ?? this.label, this.concurrency);
  }

  /** Why the handler is unavailable. Undefined while it is available. */
  get outageCause(): PostResult | undefined {
    return this.#outage?.cause;
  }

  /**
   * How long to wait for a response. Undefined without a timeout. An Invoke API enforces the timeout itself, so it gets time for a
   * cold start too, as far as `availableMs` allows.
   */
  waitMs(availableMs = Infinity): number | undefined {
    if (this.timeout === undefined) return undefined;
    const timeoutMs = this.timeout * 1000;
    if (!this.#isInvokeApi) return timeoutMs;
    return Math.max(timeoutMs, Math.min(timeoutMs + COLD_START_MS_MAX, availableMs));
  }

  /** Posts an event and waits for the response. Never rejects. */
  async invoke(event: string, timeoutMs: number, signal: AbortSignal): Promise<Invocation> {
    const clock = realTime(this.#context.clock);
    const startedAt = clock.now();
    const outcome = await this.#context.http.post({
      url: this.url,
      headers: INVOKE_HEADERS,
      body: event,
      timeoutMs,
      signal,
      responseBytesMax: PAYLOAD_BYTES_MAX,
      reportsUnsent: true,
    });
    const invocation = this.#read(outcome, clock.now() - startedAt);
    this.#record(invocation);
    return invocation;
  }

  /** After an `unavailable` invocation, backs off until the handler accepts connections. Otherwise resolves at once. */
  async untilAvailable(signal: AbortSignal): Promise<void> {
    const { clock, http } = this.#context;
    while (this.#outage !== undefined && !signal.aborted) {
      const { since, ended } = this.#outage;
      const waitMs = Math.min(Math.max(clock.now() - since, RETRY_MS_MIN), RETRY_MS_MAX);
      await pause(clock, periodOf(clock, waitMs), signal, ended.signal);
      if (ended.signal.aborted) continue;
      const probe = http.canConnect(this.url, signal);
      clock.track?.(probe);
      if (await probe) return;
    }
  }

  #read(outcome: PostOutcome, elapsedMs: number): Invocation {
    if (outcome.kind === 'aborted') return outcome;
    if (outcome.kind === 'failed')
      return {
        kind: outcome.unsent === true || !outcome.allowed ? 'unavailable' : 'failed',
        reason: outcome.reason,
        allowed: outcome.allowed,
      };
    const { status, response = { headers: {}, body: '' } } = outcome;
    if (status < 200 || status >= 300) {
      // An Invoke API answers 404 for a function that it does not have, and 429 when it throttles.
      const isRefused = this.#isInvokeApi && (status === 404 || status === 429);
      const detail = response.body.slice(0, ERROR_CHARS_MAX).trim();
      const reason = `status ${status} ${detail}`.trim();
      return { kind: isRefused ? 'unavailable' : 'failed', status, reason, detail };
    }
    const error = functionErrorOf(response, this.#isInvokeApi) ?? this.#silentTimeout(response, elapsedMs);
    if (error === undefined) return { kind: 'succeeded', status, response: response.body };
    const reason = `function error: ${error.slice(0, ERROR_CHARS_MAX)}`;
    return { kind: 'failed', status, reason, detail: reason };
  }

  /** `sam local start-lambda` reports a timeout as 200 with an empty body and no error header. */
  #silentTimeout({ body }: PostResponse, elapsedMs: number): string | undefined {
    const { timeout = Infinity } = this;
    if (!this.#isInvokeApi || elapsedMs < timeout * 1000 || body.trim() !== '') return undefined;
    return `the response is empty and came after the function's timeout of ${timeout} seconds`;
  }

  #record(invocation: Invocation): void {
    const { clock, log, counters } = this.#context;
    if (invocation.kind === 'aborted') return;
    if (invocation.kind === 'unavailable') {
      counters.unavailable++;
      if (this.#outage !== undefined) return;
      this.#outage = { since: clock.now(), cause: invocation, ended: new AbortController() };
      setMaxListeners(0, this.#outage.ended.signal);
      log.warn('A handler is unavailable. Its messages wait until it is back', {
        handler: this.label,
        reason: invocation.reason,
      });
      return;
    }
    counters.invocations++;
    if (invocation.kind === 'failed') counters.errors++;
    if (this.#outage === undefined) return;
    log.info('A handler is available again', { handler: this.label });
    this.#outage.ended.abort();
    this.#outage = undefined;
  }
}

/** The error of a function that failed although the status is 2xx. */
function functionErrorOf({ headers, body }: PostResponse, isInvokeApi: boolean): string | undefined {
  const header = headers['x-amz-function-error'];
  if (header === undefined && !isInvokeApi) return undefined;
  // The runtime interface emulator sends no header. Its body is the runtime's error document, or plain text after a timeout.
  if (body.startsWith('Task timed out after ')) return body;
  const { errorType, errorMessage } = tryParseObject(body) ?? {};
  const parts = [errorType, errorMessage].filter((part) => typeof part === 'string');
  if (typeof errorType === 'string' || (header !== undefined && parts.length > 0)) return parts.join(': ');
  return header === undefined ? undefined : String(header);
}
