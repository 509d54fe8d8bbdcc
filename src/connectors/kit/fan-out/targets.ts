import type { BrokerView } from '../../../core/broker-api.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { LogTarget, QueueTarget } from '../../../core/send-types.ts';
import type { PlannedCopy } from './parts.ts';

/** Adds up what a fan-out will store in each queue and log. */
export class Targets {
  /** The channel of the first copy for a queue. */
  first: { readonly channel: ChannelName } | undefined;
  largestBytes = 0;
  readonly #broker: Pick<BrokerView, 'baseOf'>;
  readonly #queues = new Map<ChannelName, { channel: ChannelName; messages: number; bodyBytes: number }>();
  readonly #logs = new Map<ChannelName, LogTarget>();

  constructor(broker: Pick<BrokerView, 'baseOf'>) {
    this.#broker = broker;
  }

  get queues(): QueueTarget[] {
    return [...this.#queues.values()];
  }

  get logs(): LogTarget[] {
    return [...this.#logs.values()];
  }

  addCopy({ channel: name, bodyBytes, otherBytes }: PlannedCopy): void {
    const channel = this.#broker.baseOf(name);
    let target = this.#queues.get(channel);
    if (target === undefined) this.#queues.set(channel, (target = { channel, messages: 0, bodyBytes: 0 }));
    target.messages++;
    target.bodyBytes += bodyBytes;
    this.first ??= target;
    this.largestBytes = Math.max(this.largestBytes, bodyBytes + otherBytes);
  }

  addEvent({ channel, bodyBytes, otherBytes }: PlannedCopy, unreached: readonly ChannelName[]): void {
    if (!this.#logs.has(channel)) this.#logs.set(channel, { channel, unreached });
    this.largestBytes = Math.max(this.largestBytes, bodyBytes + otherBytes);
  }
}
