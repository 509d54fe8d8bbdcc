import { dropsConnection } from '../../../core/ports/faults.ts';
import { FlowWriter, type BidiCall } from '../../../transport/grpc/service-calls.ts';
import { BrokerError } from '../../../core/errors.ts';
import { TEXTS } from '../error-texts.ts';
import { nativeStatus, nativeText } from '../errors.ts';
import { NATIVE_LIMITS } from '../limits.ts';
import type { NativeService } from '../service.ts';
import type {
  QueueMessage,
  QueuesUpstreamRequest,
  QueuesUpstreamResponse,
  SendQueueMessageResult,
} from '../wire/messages.ts';
import { onOver } from '../calls.ts';
import { isStoredInParts, sendQueueMessages } from '../queues/enqueue.ts';

type Call = BidiCall<QueuesUpstreamRequest, QueuesUpstreamResponse>;

/**
 * QueuesUpstream treats each request as one batch with one response. The requests of a stream run
 * concurrently and may be answered out of order. IsError refers to the whole request, and each
 * message has its own result.
 */
export function queuesUpstream(service: NativeService, call: Call): void {
  new UpstreamSession(service, call).start();
}

class UpstreamSession {
  readonly #service: NativeService;
  readonly #call: Call;
  readonly #writer: FlowWriter<QueuesUpstreamResponse>;
  #messages = 0;
  #bytes = 0;
  #requests = 0;
  #isReading = true;
  #isAwaitingRoom = false;
  #isHalfClosed = false;
  /** The end of the last batch that is stored in parts. Later requests wait for it, so that they cannot come between its parts. */
  #inParts: Promise<void> | undefined;

  constructor(service: NativeService, call: Call) {
    this.#service = service;
    this.#call = call;
    this.#writer = new FlowWriter(call);
  }

  start(): void {
    const leave = this.#service.sessions.enter(this);
    onOver(this.#call, leave);
    this.#call.on('data', (request: QueuesUpstreamRequest) => void this.#handle(request));
    this.#call.on('end', () => {
      this.#isHalfClosed = true;
      this.#endWhenDone();
    });
  }

  /**
   * Answers the accepted requests, then ends the stream with UNAVAILABLE, so that the client
   * reconnects.
   */
  drain(): void {
    this.#isHalfClosed = true;
    this.#call.pause();
    this.#isReading = false;
    this.#endWhenDone();
  }

  async #handle(request: QueuesUpstreamRequest): Promise<void> {
    const bytes = request.messages.reduce((total, message) => total + message.body.byteLength, 0);
    this.#account(1, request.messages.length, bytes);
    let response: QueuesUpstreamResponse;
    try {
      response =
        request.messages.length === 0
          ? { refRequestId: request.requestId, isError: true, error: TEXTS.upstreamEmpty }
          : {
              refRequestId: request.requestId,
              results: await this.#send(request.messages),
            };
    } catch (caught) {
      if (dropsConnection(caught)) this.#writer.fail(nativeStatus(caught));
      response = { refRequestId: request.requestId, isError: true, error: nativeText(caught) };
    }
    this.#writer.write(response);
    this.#account(-1, -request.messages.length, -bytes);
    this.#endWhenDone();
  }

  #send(messages: readonly QueueMessage[]): Promise<SendQueueMessageResult[]> {
    const service = this.#service;
    const sent =
      this.#inParts?.then(() => sendQueueMessages(service, messages)) ?? sendQueueMessages(service, messages);
    if (!isStoredInParts(messages)) return sent;
    const ended = Promise.allSettled([sent]).then(() => {
      if (this.#inParts === ended) this.#inParts = undefined;
    });
    this.#inParts = ended;
    return sent;
  }

  #account(requests: number, messages: number, bytes: number): void {
    this.#requests += requests;
    this.#messages += messages;
    this.#bytes += bytes;
    this.#regulate();
  }

  /**
   * Pauses a client that sends faster than the disk can store, or that does not read its responses.
   */
  #regulate(): void {
    const { unconfirmedPerStreamMax, unconfirmedBytesPerStreamMax } = NATIVE_LIMITS;
    const share = Math.max(
      this.#messages / unconfirmedPerStreamMax,
      this.#bytes / unconfirmedBytesPerStreamMax,
    );
    if (this.#isReading) {
      if (share < 1 && this.#writer.open) return;
      this.#isReading = false;
      this.#call.pause();
    }
    if (!this.#writer.open) this.#awaitRoom();
    else if (share <= 0.5 && !this.#service.sessions.draining) {
      this.#isReading = true;
      this.#call.resume();
    }
  }

  #awaitRoom(): void {
    if (this.#isAwaitingRoom) return;
    this.#isAwaitingRoom = true;
    void this.#writer.ready().then((isOpen) => {
      this.#isAwaitingRoom = false;
      if (isOpen) this.#regulate();
    });
  }

  #endWhenDone(): void {
    if (!this.#isHalfClosed || this.#requests > 0 || this.#writer.ended) return;
    if (this.#service.sessions.draining) this.#writer.fail(nativeStatus(new BrokerError('draining', '')));
    else this.#writer.end();
  }
}
