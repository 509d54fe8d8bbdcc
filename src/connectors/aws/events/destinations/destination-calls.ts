import type { ServedBy } from '../../../../core/ports/services.ts';
import { DESTINATION_TURN } from '../services.ts';
import { realTime } from '../../../../base/clock.ts';
import { tryParseObject } from '../../../../base/json.ts';
import { nameOfKey } from '../../../kit/access/namespaces.ts';
import { pause } from '../../../kit/delivery/pause.ts';
import { OutgoingHttp, type PostOutcome } from '../../../../transport/outgoing/http-client.ts';
import {
  DESTINATION_KIND,
  type DestinationRecord,
  type OAuthParameters,
} from '../../event-model/events/records.ts';
import { mayDeliver } from '../../targets/run-as.ts';
import { permanentFailure, type Attempt, type Failure } from '../../event-model/target.ts';
import { connectionOf } from './api-destinations.ts';
import { deliveryRequest, tokenRequest, type HttpRequest } from './http-request.ts';
import { reportCall, type Job } from '../../targets/job.ts';
import type { AwsContext } from '../../shared/context.ts';
import { abortedOutcome } from '../../../kit/delivery/outcome.ts';

/** AWS waits this long for a response. */
const TIMEOUT_MS = 5_000;
const RESPONSE_BYTES_MAX = 1024 * 1024;
/** A token is renewed this long before it expires. */
const TOKEN_MARGIN_MS = 60_000;
/** The statuses below 500 after which AWS tries again. */
const RETRIED_STATUSES: readonly number[] = [401, 407, 409, 429];

interface Token {
  readonly value: string;
  /** Unix ms, in real time. */
  readonly renewAt: number;
}

/** Calls API destinations. Tokens and rate limits belong to a record, so they end when it changes. */
export class DestinationCalls {
  readonly #services: AwsContext;
  readonly #http: OutgoingHttp;
  readonly #tokens = new WeakMap<OAuthParameters, Promise<Token | Attempt>>();
  /** The real time before which a destination gets no request. */
  readonly #nextCallAt = new WeakMap<DestinationRecord, number>();
  /** The destinations whose refusal has been logged. */
  readonly #refused = new WeakSet<DestinationRecord>();
  /** The leader of a destination's key reserves the times of its requests, so that its rate holds for the whole cluster. */
  readonly #reservations: ServedBy<typeof DESTINATION_TURN>;

  constructor(services: AwsContext) {
    this.#services = services;
    this.#reservations = DESTINATION_TURN.serve(services.placement, (key) => this.#reserve(key));
    // The delivery loops bound the connections. A limit here would make requests wait while their time runs.
    this.#http = new OutgoingHttp({
      clock: services.clock,
      ...services.callRules,
      connectionsPerHostMax: Infinity,
    });
  }

  close(): void {
    this.#reservations.stop();
    this.#http.close();
  }

  async call(job: Job, key: string): Promise<Attempt> {
    const destination = this.#services.broker.registry.get<DestinationRecord>(DESTINATION_KIND, key)?.value;
    if (destination === undefined)
      return permanentFailure('NO_RESOURCE', `the API destination '${nameOfKey(key)}' does not exist`);
    const auth = connectionOf(this.#services, destination)?.auth;
    if (auth === undefined)
      return permanentFailure(
        'NO_RESOURCE',
        `the connection '${nameOfKey(destination.connection)}' is deleted or deauthorized`,
      );
    await this.#throttle(key, job.signals.closing);
    if (job.signals.closing.aborted || !mayDeliver(this.#services, job.handOver))
      return { kind: 'interrupted', cause: 'unsent' };
    const { OAuthParameters: oauth } = auth;
    const token = oauth && (await this.#tokenOf(oauth, job));
    if (token !== undefined && 'kind' in token) return token;
    const request = deliveryRequest(destination, auth, job.handOver, token?.value);
    if ('kind' in request) return request;
    const outcome = await this.#send(request, job);
    if (outcome.kind === 'aborted') return abortedOutcome(outcome);
    if (outcome.kind === 'failed' && !outcome.allowed && !this.#refused.has(destination)) {
      this.#refused.add(destination);
      this.#services.log.warn(`An API destination gets no events, because ${outcome.reason}`, {
        destination: key,
      });
    }
    const reason = reportCall(job, outcome);
    if (isSuccess(outcome)) return { kind: 'done' };
    if (oauth !== undefined && outcome.kind === 'answered' && [401, 407].includes(outcome.status))
      this.#tokens.delete(oauth);
    return this.#failureOf(outcome, reason);
  }

  #send(request: HttpRequest, { signals }: Job): Promise<PostOutcome> {
    return this.#http.post({
      ...request,
      timeoutMs: TIMEOUT_MS,
      signal: signals.stopping,
      responseBytesMax: RESPONSE_BYTES_MAX,
      reportsUnsent: true,
    });
  }

  /** The limit protects a real server, so it is kept in real time. A jump of the test clock is not slowed by it. */
  async #throttle(key: string, closing: AbortSignal): Promise<void> {
    const { clock } = this.#services;
    if (clock.jumpEnd !== undefined) return;
    const waitMs = await this.#reservations.ask({ key }, key);
    if (waitMs > 0) await pause(realTime(clock), waitMs, closing);
  }

  /** Reserves the next time that the rate limit allows, and returns the milliseconds until then. */
  #reserve(key: string): number {
    const destination = this.#services.broker.registry.get<DestinationRecord>(DESTINATION_KIND, key)?.value;
    if (destination === undefined) return 0;
    const now = realTime(this.#services.clock).now();
    const at = Math.max(now, this.#nextCallAt.get(destination) ?? 0);
    this.#nextCallAt.set(destination, at + 1000 / destination.ratePerSecond);
    return at - now;
  }

  /** The attempts that need a token at the same time share one request for it. */
  async #tokenOf(oauth: OAuthParameters, job: Job): Promise<Token | Attempt> {
    const asking = this.#tokens.getOrInsertComputed(oauth, () => this.#askForToken(oauth, job));
    const token = await asking;
    const isUsable = 'value' in token && token.renewAt > realTime(this.#services.clock).now();
    if (isUsable) return token;
    if (this.#tokens.get(oauth) === asking) this.#tokens.delete(oauth);
    return 'value' in token ? this.#tokenOf(oauth, job) : token;
  }

  async #askForToken(oauth: OAuthParameters, job: Job): Promise<Token | Attempt> {
    const request = tokenRequest(oauth);
    if ('kind' in request) return request;
    const outcome = await this.#send(request, job);
    if (outcome.kind === 'aborted') return { kind: 'interrupted', cause: 'unsent' };
    if (outcome.kind === 'failed')
      return this.#failureOf(outcome, `the OAuth endpoint did not answer (${outcome.reason})`);
    const { access_token: value, expires_in: seconds } = tryParseObject(outcome.response?.body ?? '') ?? {};
    if (!isSuccess(outcome) || typeof value !== 'string')
      return {
        ...this.#failureOf(outcome, `the OAuth endpoint answered ${outcome.status} without an access_token`),
        isTemporary: true,
      };
    const lifeMs = typeof seconds === 'number' ? Math.max(seconds * 1000 - TOKEN_MARGIN_MS, 1000) : Infinity;
    return { value, renewAt: realTime(this.#services.clock).now() + lifeMs };
  }

  /** A negative `Retry-After` asks for no further attempt. */
  #failureOf(outcome: Exclude<PostOutcome, { readonly kind: 'aborted' }>, reason: string): Failure {
    if (outcome.kind === 'failed')
      return {
        kind: 'failure',
        code: 'CONNECTION_FAILURE',
        reason,
        isTemporary: outcome.allowed,
        isBlocked: !outcome.allowed,
      };
    const header = outcome.response?.headers['retry-after'] ?? '0';
    const isSeconds = /^-?\d{1,9}$/.test(header);
    const retryAfterMs = isSeconds
      ? Number(header) * 1000
      : Math.max(Date.parse(header) - realTime(this.#services.clock).now() || 0, 0);
    const isTemporary =
      (outcome.status >= 500 || RETRIED_STATUSES.includes(outcome.status)) && retryAfterMs >= 0;
    return { kind: 'failure', code: 'ERROR_FROM_TARGET', reason, isTemporary, retryAfterMs };
  }
}

function isSuccess(outcome: PostOutcome): boolean {
  return outcome.kind === 'answered' && outcome.status >= 200 && outcome.status < 300;
}
