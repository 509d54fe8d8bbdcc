import { AccessDenied } from '../../../core/access/resource.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { Delivery, Settlement } from '../../../core/queue-types.ts';
import { afterJump, type Timer } from '../../../base/clock.ts';
import { dropsConnection } from '../../../core/ports/faults.ts';
import { FlowWriter, type BidiCall } from '../../../transport/grpc/service-calls.ts';
import { TEXTS } from '../error-texts.ts';
import { nativeStatus, nativeText } from '../errors.ts';
import { NATIVE_LIMITS } from '../limits.ts';
import { deliveredQueueMessage, outgoingQueueMessage } from '../queue-message-mapping.ts';
import { streamRequestProblem } from '../rules.ts';
import type { NativeService } from '../service.ts';
import {
  StreamRequestType,
  type StreamQueueMessagesRequest,
  type StreamQueueMessagesResponse,
} from '../wire/messages.ts';
import { onOver } from '../calls.ts';
import { channelNamer } from '../queues/channel-namer.ts';
import { requeueUnsettled } from '../queues/requeue.ts';
import { makeMoveTarget } from '../queues/move-target.ts';
import { takingFrom } from '../../../transport/net/consumer-connection.ts';
import { reportRefused } from '../refused-sends.ts';
import { requireNeeds } from '../../kit/access/declarations.ts';
import { requireStored } from '../../kit/delivery/move.ts';
import { NATIVE_RIGHTS } from '../rights.ts';
import { causeOfClose } from '../../../transport/net/close-cause.ts';
import { holderOf, type Holder } from '../../../base/memory/holder.ts';
import type { OutputPosition } from '../../../base/memory/output-progress.ts';
import { readableQueue, requireQueueNames } from '../queues/queue-names.ts';

type Call = BidiCall<StreamQueueMessagesRequest, StreamQueueMessagesResponse>;

/**
 * StreamQueueMessage receives and settles one message per stream, with a visibility timer on the
 * server. Every request gets exactly one response. The stream ends after the settlement, after a
 * wait without a message, or when the timer expires.
 */
export function streamQueueMessage(service: NativeService, call: Call): void {
  new StreamSession(service, call).start();
}

interface Held {
  readonly delivery: Delivery;
  readonly position: OutputPosition;
  readonly request: StreamQueueMessagesRequest;
  timer: Timer;
}

class StreamSession {
  readonly #service: NativeService;
  readonly #call: Call;
  readonly #writer: FlowWriter<StreamQueueMessagesResponse>;
  #wait: AbortController | undefined;
  #held: Held | undefined;
  #hasReceived = false;
  #settling: Promise<void> = Promise.resolve();
  #isEnded = false;

  constructor(service: NativeService, call: Call) {
    this.#service = service;
    this.#call = call;
    this.#writer = new FlowWriter(call);
  }

  start(): void {
    const leave = this.#service.sessions.enter(this);
    onOver(this.#call, () => {
      leave();
      this.#end(() => undefined);
    });
    this.#call.on('data', (request: StreamQueueMessagesRequest) => this.#handle(request));
    // A settlement that is under way is still answered.
    this.#call.on('end', () => void this.#settling.then(() => this.#end(() => this.#writer.end())));
  }

  /** A message that is held may still be settled. */
  drain(): void {
    if (this.#held === undefined) this.#end(() => this.#failDraining());
  }

  #handle(request: StreamQueueMessagesRequest): void {
    if (this.#isEnded) return;
    const problem = streamRequestProblem(request) ?? this.#stateProblem(request);
    if (problem !== undefined) {
      this.#service.counters.requests_refused++;
      this.#refuse(request, problem);
      return;
    }
    switch (request.requestType) {
      case StreamRequestType.receiveMessage:
        void this.#receive(request);
        return;
      case StreamRequestType.ackMessage:
        this.#settling = this.#settle(request, { kind: 'ack' }, TEXTS.ackFailed);
        return;
      case StreamRequestType.rejectMessage:
        this.#settling = this.#settle(
          request,
          { kind: 'nack', to: 'tail', cause: 'failed' },
          TEXTS.ackFailed,
        );
        return;
      case StreamRequestType.modifyVisibility:
        void this.#modifyVisibility(request);
        return;
      case StreamRequestType.resendMessage:
        this.#settling = this.#settle(
          request,
          { kind: 'move', channel: request.channel as ChannelName },
          TEXTS.sendFailed,
        );
        return;
      default:
        this.#settling = this.#sendModified(request);
    }
  }

  /** The error text for a request that is not allowed in the stream's current state. */
  #stateProblem(request: StreamQueueMessagesRequest): string | undefined {
    const held = this.#held;
    switch (request.requestType) {
      case StreamRequestType.receiveMessage:
        return this.#hasReceived ? TEXTS.alreadyReceiving : undefined;
      case StreamRequestType.rejectMessage:
        if (held === undefined) return TEXTS.noMessageToReject;
        break;
      case StreamRequestType.resendMessage:
        return held === undefined ? TEXTS.noMessageToSend : undefined;
      case StreamRequestType.ackMessage:
        if (held === undefined) return TEXTS.noMessageToAck;
        break;
      default:
        return held === undefined ? TEXTS.noMessageToAck : undefined;
    }
    return request.refSequence === held.delivery.sequence ? undefined : TEXTS.ackSequence;
  }

  async #receive(request: StreamQueueMessagesRequest): Promise<void> {
    this.#hasReceived = true;
    const wait = new AbortController();
    this.#wait = wait;
    const visibilityMs = visibilityMsOf(request);
    try {
      requireNeeds(this.#service.client, NATIVE_RIGHTS.StreamQueueMessage.each.queue, request);
      const [delivery] = await this.#service.broker.receive({
        channel: readableQueue(this.#service, request.channel as ChannelName),
        max: 1,
        waitMs: (request.waitTimeSeconds || NATIVE_LIMITS.waitSecondsDefault) * 1000,
        dispatchMode: { kind: 'lease', leaseMs: visibilityMs },
        createMissing: true,
        consumer: request.clientId,
        connection: takingFrom(request.channel, this.#call.metadata.connection?.()),
        signal: wait.signal,
      });
      this.#wait = undefined;
      if (delivery === undefined) {
        if (!this.#isEnded) this.#refuse(request, TEXTS.noNewMessage);
        this.#end(() => this.#writer.end());
      } else if (this.#isEnded) requeueUnsettled(this.#service, [delivery], 'unsent');
      else this.#hold(request, delivery, visibilityMs);
    } catch (caught) {
      this.#wait = undefined;
      if (dropsConnection(caught)) this.#writer.fail(nativeStatus(caught));
      this.#refuse(request, nativeText(caught));
      this.#end(() => this.#writer.end());
    }
  }

  #hold(request: StreamQueueMessagesRequest, delivery: Delivery, visibilityMs: number): void {
    const position = this.#memory.output.next();
    this.#held = { delivery, position, request, timer: this.#startTimer(delivery, visibilityMs) };
    this.#service.counters.messages_delivered++;
    const name = channelNamer(this.#service.broker, request.channel)(delivery.channel);
    this.#answer(request, { message: deliveredQueueMessage(delivery, name) });
  }

  #startTimer({ channel }: Delivery, visibilityMs: number): Timer {
    const { clock, placement } = this.#service;
    const expire = (): void => {
      if (this.#held?.timer === timer) this.#lost(this.#held.request);
    };
    const timer = clock.after(afterJump(clock) - clock.now() + visibilityMs, () => {
      // An extension that was made in time may be waiting for a leader.
      const answered = placement.leaseCalls.answered(channel);
      if (answered === undefined) expire();
      else void answered.then(expire);
    });
    return timer;
  }

  async #modifyVisibility(request: StreamQueueMessagesRequest): Promise<void> {
    const held = this.#held;
    if (held === undefined) return;
    const { leaseCalls } = this.#service.placement;
    await leaseCalls.run(held.delivery.channel, () => this.#extend(held, request));
  }

  async #extend(held: Held, request: StreamQueueMessagesRequest): Promise<void> {
    const leaseMs = visibilityMsOf(request);
    try {
      const extended = await this.#service.broker.settle({
        tokens: [held.delivery],
        settlement: { kind: 'extend', leaseMs },
      });
      if (extended.refused.length > 0) {
        this.#lost(request);
        return;
      }
      // The message may have been settled meanwhile.
      if (this.#held === held) {
        held.timer.cancel();
        held.timer = this.#startTimer(held.delivery, leaseMs);
      }
      this.#answer(request, {});
    } catch (caught) {
      this.#refuse(request, nativeText(caught));
    }
  }

  async #settle(request: StreamQueueMessagesRequest, settlement: Settlement, failed: string): Promise<void> {
    const held = this.#takeHeld();
    if (held === undefined) return;
    try {
      const { broker, placement } = this.#service;
      const { delivery } = held;
      const { refused } = await placement.leaseCalls.run(delivery.channel, async () => {
        if (settlement.kind === 'move')
          await makeMoveTarget(this.#service, delivery.channel, settlement.channel);
        return broker.settle({ tokens: [delivery], settlement, durable: true });
      });
      if (refused.length === 0) this.#settled(request);
      else this.#lost(request);
    } catch (caught) {
      this.#putBack(held);
      if (dropsConnection(caught)) this.#end(() => this.#writer.fail(nativeStatus(caught)));
      else this.#refuse(request, failureText(caught, failed));
    }
  }

  /** Stores the new message and acknowledges the old one in one journal entry. */
  async #sendModified(request: StreamQueueMessagesRequest): Promise<void> {
    const held = this.#takeHeld();
    const message = request.modifiedMessage;
    if (held === undefined || message === undefined) return;
    try {
      requireQueueNames(this.#service, message);
      const outcomes = await this.#service.broker.send([outgoingQueueMessage(message)], {
        form: 'move',
        acks: [held.delivery],
        createMissing: true,
        allOrNothing: true,
        onlyAsLeader: false,
      });
      requireStored(outcomes);
      this.#service.counters.messages_sent++;
      this.#settled(request);
    } catch (caught) {
      if (BrokerError.from(caught).kind === 'lease-lost') {
        this.#lost(request);
        return;
      }
      this.#putBack(held);
      reportRefused(this.#service, message, caught);
      this.#refuse(request, failureText(caught, TEXTS.sendFailed));
    }
  }

  #settled(request: StreamQueueMessagesRequest): void {
    this.#service.counters.messages_settled++;
    this.#answer(request, {});
    this.#end(() => this.#writer.end());
  }

  /** Ends the stream because the message lease expired before the request arrived. */
  #lost(request: StreamQueueMessagesRequest): void {
    this.#refuse(request, TEXTS.visibilityExpired);
    this.#end(() => this.#writer.end());
  }

  #takeHeld(): Held | undefined {
    const held = this.#held;
    this.#held = undefined;
    held?.timer.cancel();
    return held;
  }

  #putBack(held: Held): void {
    if (this.#isEnded) {
      this.#requeue(held);
      return;
    }
    this.#held = held;
    held.timer = this.#startTimer(
      held.delivery,
      Math.max(0, (held.delivery.leaseEndsAt ?? 0) - afterJump(this.#service.clock)),
    );
  }

  #requeue({ delivery, position }: Held): void {
    requeueUnsettled(this.#service, [delivery], causeOfClose(this.#memory, position));
  }

  get #memory(): Holder {
    return holderOf(this.#call.metadata.connection?.());
  }

  #answer(request: StreamQueueMessagesRequest, answer: StreamQueueMessagesResponse): void {
    this.#writer.write({ requestId: request.requestId, requestType: request.requestType, ...answer });
  }

  #refuse(request: StreamQueueMessagesRequest, error: string): void {
    this.#answer(request, { isError: true, error });
  }

  /** Ends the stream and requeues the message that it still holds. Idempotent. */
  #end(close: () => void): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#wait?.abort();
    const held = this.#takeHeld();
    if (held !== undefined) this.#requeue(held);
    close();
  }

  #failDraining(): void {
    this.#writer.fail(nativeStatus(new BrokerError('draining', TEXTS.shutdown)));
  }
}

/**
 * The text for a failed settlement or send: the access error if it is one, and otherwise KubeMQ's
 * `text`.
 */
function failureText(caught: unknown, text: string): string {
  return caught instanceof AccessDenied ? nativeText(caught) : text;
}

function visibilityMsOf(request: StreamQueueMessagesRequest): number {
  return (request.visibilitySeconds || NATIVE_LIMITS.visibilitySecondsDefault) * 1000;
}
