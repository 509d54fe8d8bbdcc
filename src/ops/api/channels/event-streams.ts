import type { FastifyRequest } from 'fastify';
import type { ServerResponse } from 'node:http';
import * as v from 'valibot';
import type { Clock, Timer } from '../../../base/clock.ts';
import type { BodyDecoder } from '../../../connectors/kit/decoding/body-decoder.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { LiveMessage, LiveSink, LiveSubscription, LiveTraffic } from '../../../core/live/types.ts';
import type { ApiClients } from '../requests/clients.ts';
import { DECODE_QUERY, decodeLive, requestedDecoders } from '../messages/decoding.ts';
import { messageJson, readBody } from '../messages/message-json.ts';
import type { ResourceSource } from '../resources/resources.ts';
import type { Json } from '../responses/json.ts';
import type { Routes } from '../security/declared-routes.ts';
import { eventsOf } from '../../../transport/net/connection-scope.ts';

/** The interval of the empty lines that show a client that an idle stream is still open. */
export const EVENTS_BEAT_MS = 10_000;
/** Most streams that are open at once. */
export const EVENT_STREAMS_MAX = 100;

export const streamQuery = v.object({ group: v.optional(v.string(), ''), ...DECODE_QUERY });

type OpenStream = Pick<EventStream, 'end' | 'leave'>;

/** Streams live events over HTTP, one JSON line each, until the client disconnects. */
export class EventStreams {
  readonly #clients: ApiClients;
  readonly #clock: Clock;
  readonly #open = new Set<OpenStream>();
  #isClosed = false;

  constructor(clients: ApiClients, clock: Clock) {
    this.#clients = clients;
    this.#clock = clock;
  }

  addTo(app: Routes, source: ResourceSource | undefined): void {
    const options = { exposeHeadRoute: false };
    app.get<{ Params: { pattern: string }; Querystring: unknown }>(
      '/api/v1/events/:pattern',
      options,
      async (request, reply) => {
        const { group, decode } = readBody(streamQuery, request.query);
        const decoders = await requestedDecoders(source, this.#clients.clientOf(request), decode);
        // The client may have left meanwhile, and its `close` event would then never come.
        if (reply.raw.destroyed) return;
        if (this.#isClosed) throw new BrokerError('draining', 'The broker is shutting down.');
        if (this.#open.size >= EVENT_STREAMS_MAX)
          throw new BrokerError(
            'unavailable',
            `The limit of ${EVENT_STREAMS_MAX} open event streams is reached. Close one and try again.`,
          );
        const { live } = this.#clients.brokerOf(request);
        const stream = new EventStream(reply.raw, this.#clock, decoders);
        // Subscribe before hijacking the reply, so that a refusal gets an ordinary error response.
        stream.subscribe(live, request.params.pattern, group);
        reply.hijack();
        this.track(request, reply.raw, stream);
        // The headers tell the client that it is subscribed, so every node must know the subscription before they are sent.
        await live.announced();
        stream.begin();
      },
    );
  }

  /** Ends a stream when its client leaves, its token expires or the broker stops. */
  track(request: FastifyRequest, response: ServerResponse, stream: OpenStream): void {
    this.#open.add(stream);
    const forget = this.#clients.watch(request, (refusal) => stream.end(refusal));
    eventsOf(response).once('close', () => {
      forget();
      stream.leave();
      this.#open.delete(stream);
    });
  }

  /** Ends every stream with an error line. Idempotent. */
  close(): void {
    this.#isClosed = true;
    for (const stream of this.#open) stream.end(new BrokerError('draining', 'The broker is shutting down.'));
  }
}

/** One client's stream. If the client reads too slowly, the core drops the events that exceed its buffer. */
class EventStream implements LiveSink<LiveMessage> {
  readonly #response: ServerResponse;
  readonly #clock: Clock;
  readonly #decoders: readonly BodyDecoder[] | undefined;
  #subscription: LiveSubscription | undefined;
  #beat: Timer | undefined;
  /** The last event waits for its schema, and the core holds the later ones back. */
  #isDecoding = false;

  constructor(response: ServerResponse, clock: Clock, decoders: readonly BodyDecoder[] | undefined) {
    this.#decoders = decoders;
    this.#response = response;
    this.#clock = clock;
  }

  subscribe(live: LiveTraffic, pattern: string, group: string): void {
    this.#subscription = live.subscribe({ pattern, group, sink: this });
  }

  /** Sends the headers. It is idempotent, because an event or the end of the stream may need them before the route sends them. */
  begin(): void {
    if (this.#response.headersSent || this.#subscription === undefined) return;
    this.#response.writeHead(200, { 'content-type': 'application/x-ndjson; charset=utf-8' });
    this.#response.flushHeaders();
    eventsOf(this.#response).on('drain', () => this.#subscription?.resume());
    this.#beatLater();
  }

  get open(): boolean {
    return !this.#isDecoding && !this.#response.writableNeedDrain;
  }

  take(event: LiveMessage): void {
    const { channel, sentAt } = event;
    const line = { ...messageJson(event), channel, sentAt };
    const decoded = decodeLive(event, this.#decoders);
    this.begin();
    if (!(decoded instanceof Promise)) {
      this.#write({ ...line, decoded });
      return;
    }
    this.#isDecoding = true;
    void decoded.then((loaded) => {
      this.#isDecoding = false;
      if (this.#subscription === undefined) return;
      this.#write({ ...line, decoded: loaded });
      this.#subscription.resume();
    });
  }

  end(reason: BrokerError): void {
    this.begin();
    this.leave();
    this.#response.end(
      `${JSON.stringify({ error: reason.kind, message: reason.message } satisfies Json<'Error'>)}\n`,
    );
  }

  leave(): void {
    this.#beat?.cancel();
    this.#subscription?.cancel();
    this.#subscription = undefined;
  }

  #write(line: Json<'LiveEvent'>): void {
    this.#response.write(`${JSON.stringify(line)}\n`);
  }

  #beatLater(): void {
    this.#beat = this.#clock.after(EVENTS_BEAT_MS, () => {
      if (this.open) this.#response.write('\n');
      this.#beatLater();
    });
  }
}
