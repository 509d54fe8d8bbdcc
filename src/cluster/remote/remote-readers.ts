import { BrokerError } from '../../core/errors.ts';
import type { LogEvent, LogSubscription, SubscribeRequest } from '../../core/log-types.ts';
import type { Consumer, ConsumeRequest, Delivery, ReceiveRequest } from '../../core/queue-types.ts';
import { beginsActive, NotHere, type PlacedConsumeRequest } from '../partitions/partition.ts';
import { readEvents, type RemoteDelivery } from './answer-codec.ts';
import type { Attachment, ConsumerListener } from './attachment.ts';
import { Ask, RETURNS_FOLLOW } from './protocol.ts';
import { leaseMsOf, writeReceive } from './request-codec.ts';
import type { RemoteConsumeRequest } from './served-consumer.ts';
import { writeNumber, writeValue } from './values.ts';
import { SUBSCRIBE_REQUEST } from './fields/log-requests.ts';
import { CONSUME_REQUEST } from './fields/queue-requests.ts';
import { sentFields } from './fields/table.ts';

export function receive(attachment: Attachment, request: ReceiveRequest): Promise<readonly Delivery[]> {
  const { signal, dispatchMode } = request;
  if (signal?.aborted === true && !attachment.isEnded) return Promise.resolve([]);
  let isAnswered = false;
  const answer = attachment.call<readonly Delivery[]>(
    Ask.receive,
    (w, names) => writeReceive(w, names, request),
    (r) => {
      isAnswered = true;
      const deliveries = attachment.readDeliveries(r);
      // Drop deliveries that the caller no longer wants or that can no longer be acknowledged. They will be delivered
      // again.
      if (signal?.aborted === true || (dispatchMode.kind === 'auto' && attachment.isEnded)) {
        attachment.requeue(deliveries);
        return [];
      }
      attachment.ackIfAuto(deliveries, dispatchMode);
      return deliveries;
    },
  );
  if (signal === undefined || attachment.isEnded) return answer;
  const id = attachment.lastId;
  const done = Promise.withResolvers<readonly Delivery[]>();
  // Resolve at once, so that a caller that aborts does not wait for an unresponsive leader.
  const onAbort = (): void => {
    if (isAnswered) return;
    attachment.tell(Ask.abort, id);
    done.resolve([]);
  };
  signal.addEventListener('abort', onAbort, { once: true });
  void answer.then(done.resolve, done.reject).finally(() => signal.removeEventListener('abort', onAbort));
  return done.promise;
}

export class RemoteConsumer implements Consumer, ConsumerListener {
  readonly #attachment: Attachment;
  readonly #request: ConsumeRequest;
  readonly #id: number;
  #isActive: boolean;

  constructor(attachment: Attachment, request: PlacedConsumeRequest) {
    this.#attachment = attachment;
    this.#request = request;
    this.#id = attachment.nextId();
    this.#isActive = beginsActive(request);
    const remoteRequest: RemoteConsumeRequest = {
      ...sentFields(CONSUME_REQUEST, request),
      leaseMs: leaseMsOf(request.dispatchMode),
      creditBytes: request.creditBytes ?? Infinity,
      priority: request.priority ?? 0,
      exclusive: request.exclusive === true,
      single: request.single === true,
      perSubChannelMax: request.perSubChannelMax ?? Infinity,
      profile: { prefetch: request.profile?.prefetch ?? request.credit },
      ...(request.dispatchMode.kind === 'auto' && { isAckedOnArrival: true }),
    };
    attachment.tell(Ask.consume, this.#id, (w) => writeValue(w, remoteRequest));
    attachment.consumers.set(this.#id, this);
    // Defer the cancellation, so that the caller has the consumer object before `onCancel` runs.
    if (attachment.isEnded) queueMicrotask(() => this.cancelled(new NotHere()));
  }

  get active(): boolean {
    return this.#isActive;
  }

  grant(messages: number, bytes = 0): void {
    if (!this.#attachment.consumers.has(this.#id)) return;
    this.#attachment.tell(Ask.grant, this.#id, (w) => {
      writeNumber(w, messages);
      writeNumber(w, bytes);
    });
  }

  cancel(): void {
    if (!this.#leave(false)) return;
    const cancel = (): void => this.#attachment.tell(Ask.cancel, this.#id);
    const returned = this.#request.whenReturned?.();
    if (returned === undefined) {
      cancel();
      return;
    }
    this.#attachment.tell(Ask.cancel, this.#id, (w) => w.u8(RETURNS_FOLLOW));
    returned.then(cancel, cancel);
  }

  deliver(deliveries: RemoteDelivery[], entry: Uint8Array | undefined): void {
    this.#attachment.ackIfAuto(deliveries, this.#request.dispatchMode);
    this.#attachment.guarded(() => this.#request.onDeliveries(deliveries, entry));
  }

  activate(active: boolean): void {
    this.#isActive = active;
  }

  cancelled(reason: BrokerError): void {
    if (this.#leave(reason.kind === 'unavailable'))
      this.#attachment.guarded(() => this.#request.onCancel(reason));
  }

  /** Unregisters the consumer. Returns false if it was already unregistered. */
  #leave(keepsPlace: boolean): boolean {
    if (this.#request.single === true && !keepsPlace) this.#isActive = false;
    return this.#attachment.consumers.delete(this.#id);
  }
}

export class RemoteSubscription implements LogSubscription {
  readonly #attachment: Attachment;
  readonly #id: number;
  #reader: PromiseWithResolvers<readonly LogEvent[]> | undefined;
  #isClosed = false;

  constructor(attachment: Attachment, request: SubscribeRequest) {
    this.#attachment = attachment;
    this.#id = attachment.nextId();
    attachment.tell(Ask.subscribe, this.#id, (w) => writeValue(w, sentFields(SUBSCRIBE_REQUEST, request)));
  }

  async next(max: number): Promise<readonly LogEvent[]> {
    if (this.#isClosed) return [];
    if (this.#reader !== undefined)
      throw new BrokerError(
        'precondition',
        'The subscription is already being read; it allows one reader at a time',
      );
    const reader = (this.#reader = Promise.withResolvers());
    const answer = this.#attachment.call(
      Ask.next,
      (w) => {
        w.varint(this.#id);
        writeNumber(w, max);
      },
      readEvents,
    );
    answer.then(reader.resolve, reader.reject);
    try {
      return await reader.promise;
    } finally {
      this.#reader = undefined;
    }
  }

  advance(sequence: number): void {
    this.#attachment.tell(Ask.advance, this.#id, (w) => writeNumber(w, sequence));
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#attachment.tell(Ask.unsubscribe, this.#id);
    this.#reader?.resolve([]);
  }
}
