import { requireAccess } from '../../requests/access.ts';
import { GCP_LIMITS } from '../../config.ts';
import { badAckDeadline, invalidArgument, statusOf } from '../../errors.ts';
import type { GcpServices } from '../../services.ts';
import { requireDeliverable } from '../../transforms/transforms-off.ts';
import { ackIdCount, type AckIdList } from '../../wire/acknowledge.ts';
import type { StreamingPullRequestView } from '../../wire/streaming-pull.ts';
import { acknowledgeConfirmation, modifyConfirmation } from '../confirmations.ts';
import { PullStream, type StreamingPullCall } from '../pull-stream.ts';
import { acknowledgeIds, modifyAckDeadlines } from '../settle.ts';
import type { LiveSubscription } from '../subscriptions.ts';

/**
 * StreamingPull. The first request names the subscription and sets flow control. Later requests
 * settle messages or change the ack deadline. An empty request is a keep-alive, and gets a
 * response.
 */
export function streamingPull(services: GcpServices, call: StreamingPullCall): void {
  services.counters.calls++;
  const session = new StreamSession(services, call);
  call.on('data', (request: StreamingPullRequestView) => session.request(request));
  call.on('end', () => session.halfClosed());
  call.on('cancelled', () => session.gone());
  call.on('close', () => session.gone());
}

class StreamSession {
  readonly #services: GcpServices;
  readonly #call: StreamingPullCall;
  #subscription: LiveSubscription | undefined;
  #stream: PullStream | undefined;
  #over = false;

  constructor(services: GcpServices, call: StreamingPullCall) {
    this.#services = services;
    this.#call = call;
  }

  request(request: StreamingPullRequestView): void {
    try {
      // The last acknowledgements follow the end of the call if the client's node is stopping.
      if (this.#over) {
        if (this.#subscription !== undefined) this.#settle(this.#subscription, request);
      } else if (this.#subscription === undefined || this.#stream === undefined) this.#open(request);
      else this.#later(this.#subscription, this.#stream, request);
    } catch (caught) {
      this.#fail(caught);
    }
  }

  /** Ends the call once the client has closed its side of the stream. */
  halfClosed(): void {
    if (this.#over) return;
    this.gone();
    this.#call.end();
  }

  gone(): void {
    this.#over = true;
    this.#stream?.release();
  }

  #open(first: StreamingPullRequestView): void {
    const { catalog, client } = this.#services;
    requireAccess({ client, projects: catalog.projects }, 'streamingPull', first);
    const subscription = this.#services.subscriptions.require(first.subscription);
    subscription.requirePullable();
    requireDeliverable(this.#services.config, subscription.info);
    const seconds = first.streamAckDeadlineSeconds;
    if (seconds === 0) throw invalidArgument('The first message must set stream_ack_deadline_seconds.');
    checkStreamDeadline(seconds);
    this.#subscription = subscription;
    const options = { services: this.#services, subscription, call: this.#call, first };
    this.#stream = new PullStream(options);
    this.#stream.start();
    this.#settle(subscription, first);
  }

  #later(subscription: LiveSubscription, stream: PullStream, request: StreamingPullRequestView): void {
    if (request.maxOutstandingMessages !== 0 || request.maxOutstandingBytes !== 0) {
      throw invalidArgument(
        'You must only set max_outstanding_messages and max_outstanding_bytes on the initial request.',
      );
    }
    if (request.subscription !== '' || request.clientId !== '' || request.protocolVersion !== 0) {
      throw invalidArgument(
        'The fields subscription, client_id and protocol_version may only be set in the first message.',
      );
    }
    const seconds = request.streamAckDeadlineSeconds;
    if (seconds !== 0) {
      checkStreamDeadline(seconds);
      stream.setAckDeadline(seconds);
    }
    const settles = this.#settle(subscription, request);
    if (!settles && seconds === 0) stream.sendProperties();
  }

  /** Applies the request's acknowledgements and deadline changes. Returns false if it has none. */
  #settle(subscription: LiveSubscription, request: StreamingPullRequestView): boolean {
    const { ackIds, modifyDeadlineAckIds, modifyDeadlineSeconds } = request;
    if (ackIdCount(modifyDeadlineAckIds) !== modifyDeadlineSeconds.length) {
      throw invalidArgument(
        'modify_deadline_seconds and modify_deadline_ack_ids must have the same number of elements.',
      );
    }
    const work: Promise<void>[] = [];
    if (ackIdCount(ackIds) > 0) work.push(this.#acknowledge(subscription, ackIds));
    // One call for each different deadline, in the usual case one.
    for (const seconds of new Set(modifyDeadlineSeconds)) {
      const { bytes, spans } = modifyDeadlineAckIds;
      const chosen = spans.filter((_, i) => modifyDeadlineSeconds[i >> 1] === seconds);
      work.push(this.#modify(subscription, { bytes, spans: chosen }, seconds));
    }
    if (work.length === 0) return false;
    Promise.all(work).catch((caught: unknown) => this.#fail(caught));
    return true;
  }

  async #acknowledge(subscription: LiveSubscription, ackIds: AckIdList): Promise<void> {
    const outcome = await acknowledgeIds(this.#services, subscription, { ackIds });
    if (subscription.exactlyOnce) this.#confirm(acknowledgeConfirmation(ackIds, outcome));
  }

  async #modify(subscription: LiveSubscription, ackIds: AckIdList, seconds: number): Promise<void> {
    const outcome = await modifyAckDeadlines(this.#services, subscription, { ackIds, seconds });
    if (subscription.exactlyOnce) this.#confirm(modifyConfirmation(ackIds, outcome));
  }

  #confirm(fields: Uint8Array): void {
    if (!this.#over) this.#stream?.confirm(fields);
  }

  #fail(caught: unknown): void {
    if (this.#over) return;
    this.gone();
    this.#services.counters.errors++;
    this.#call.fail(statusOf(caught));
  }
}

function checkStreamDeadline(seconds: number): void {
  const { ackDeadlineSecondsMin, ackDeadlineSecondsMax } = GCP_LIMITS;
  if (seconds < ackDeadlineSecondsMin || seconds > ackDeadlineSecondsMax) {
    throw badAckDeadline(seconds, ackDeadlineSecondsMin);
  }
}
