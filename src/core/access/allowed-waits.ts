import type { Broker } from '../broker-api.ts';
import type { AcquiredLock, AcquireRequest } from '../lock-types.ts';
import type { LogSubscription, SubscribeRequest } from '../log-types.ts';
import type { Consumer, ConsumeRequest, Delivery, ReceiveRequest } from '../queue-types.ts';
import type { GatedClient, PolicyGate } from './gatekeeper.ts';
import type { AccessDenied } from './resource.ts';

/**
 * One client's long polls, consumers and log subscriptions. Each ends with AccessDenied if the client's access is
 * revoked.
 */
export class AllowedWaits {
  readonly #gate: PolicyGate;
  readonly #broker: Broker;
  readonly #client: GatedClient;

  constructor(gate: PolicyGate, client: GatedClient) {
    this.#gate = gate;
    this.#broker = gate.broker;
    this.#client = client;
  }

  /** Messages that were delivered before access was revoked stay with their receiver. */
  receive(request: ReceiveRequest): Promise<readonly Delivery[]> {
    const poll = (signal: AbortSignal): Promise<readonly Delivery[]> =>
      this.#broker.receive({ ...request, signal });
    return this.#wait(request, poll, (deliveries) => deliveries.length === 0);
  }

  acquire(request: AcquireRequest): Promise<AcquiredLock | undefined> {
    const { groupLocks } = this.#broker;
    return this.#wait(
      request,
      (signal) => groupLocks.acquire({ ...request, signal }),
      (lock) => lock === undefined,
    );
  }

  async #wait<T>(
    { channel, signal }: Pick<ReceiveRequest, 'channel' | 'signal'>,
    poll: (signal: AbortSignal) => Promise<T>,
    isEmpty: (answer: T) => boolean,
  ): Promise<T> {
    let refusal: AccessDenied | undefined;
    const controller = new AbortController();
    const forget = this.#gate.track(this.#client, {
      requirement: { kind: 'queue', access: 'read', channel },
      end: (reason) => {
        refusal = reason;
        controller.abort();
      },
    });
    const abort = (): void => controller.abort();
    if (signal?.aborted === true) abort();
    else signal?.addEventListener('abort', abort, { once: true });
    try {
      const answer = await poll(controller.signal);
      if (refusal !== undefined && isEmpty(answer)) throw refusal;
      return answer;
    } finally {
      signal?.removeEventListener('abort', abort);
      forget();
    }
  }

  consume(request: ConsumeRequest): Consumer {
    let forget = (): void => undefined;
    const consumer = this.#broker.consume({
      ...request,
      onCancel: (reason) => {
        forget();
        request.onCancel(reason);
      },
    });
    forget = this.#gate.track(this.#client, {
      requirement: { kind: 'queue', access: 'read', channel: request.channel },
      end: (reason) => {
        consumer.cancel();
        request.onCancel(reason);
      },
    });
    return {
      get active() {
        return consumer.active;
      },
      grant: (count, bytes) => consumer.grant(count, bytes),
      cancel: () => {
        forget();
        consumer.cancel();
      },
    };
  }

  subscribe(request: SubscribeRequest): LogSubscription {
    const subscription = this.#broker.subscribe(request);
    let refusal: AccessDenied | undefined;
    const forget = this.#gate.track(this.#client, {
      requirement: { kind: 'log', access: 'read', channel: request.channel },
      end: (reason) => {
        refusal = reason;
        subscription.close();
      },
    });
    return {
      next: async (max) => {
        const events = await subscription.next(max);
        if (refusal !== undefined) throw refusal;
        return events;
      },
      advance: (sequence) => subscription.advance(sequence),
      close: () => {
        forget();
        subscription.close();
      },
    };
  }
}
