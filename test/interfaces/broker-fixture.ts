import { afterEach, beforeEach } from 'vitest';
import type { ManualClock } from '../../src/base/clock.ts';
import type { OpenBroker } from '../../src/core/broker.ts';
import type { ChannelName } from '../../src/core/channel-name.ts';
import type { OutgoingMessage } from '../../src/core/message.ts';
import type { ConsumeRequest, Delivery, QueueSettings, ReceiveRequest } from '../../src/core/queue-types.ts';
import { expect } from 'vitest';

/** A broker over one store, opened as often as a test likes. */
export interface BrokerHarness {
  /** A crash is a change of leader, which does not count as a delivery. */
  readonly isCluster?: boolean;
  readonly clock: ManualClock;
  open(): Promise<OpenBroker>;
  /** Crashes the broker and reopens the store, with everything that was confirmed as durable. */
  crash(): Promise<OpenBroker>;
  /** For a broker on another node: resolves when the calls so far have arrived and their effects have come back. */
  arrived?(): Promise<void>;
  dispose(): Promise<void>;
}

export const queue = 'orders' as ChannelName;
export const dead = 'dead' as ChannelName;
export const log = 'events' as ChannelName;
export const on = (name: string): ChannelName => name as ChannelName;

export function text(delivery: { readonly message: { readonly body: Uint8Array } }): string {
  return Buffer.from(delivery.message.body).toString();
}

export function message(body: string, more: Partial<OutgoingMessage> = {}): OutgoingMessage {
  return { channel: queue, body: Buffer.from(body), ...more };
}

/** A new broker for each test, with helpers for the common calls. */
export class Fixture {
  harness!: BrokerHarness;
  broker!: OpenBroker;

  constructor(factory: () => Promise<BrokerHarness>) {
    beforeEach(async () => {
      this.harness = await factory();
      this.broker = await this.harness.open();
    });
    afterEach(async () => {
      await this.broker.close();
      await this.harness.dispose();
    });
  }

  /** Continues in the same tick, unless calls have to reach another node first. */
  async onceArrived(next: () => unknown): Promise<void> {
    if (this.harness.arrived !== undefined) await this.harness.arrived();
    next();
  }

  /** Thrown synchronously or, if the broker is on another node, passed to `onCancel`. */
  async expectConsumerRefused(request: ConsumeRequest, why: RegExp): Promise<void> {
    if (this.harness.arrived === undefined) expect(() => this.broker.consume(request)).toThrow(why);
    else {
      const refused = new Promise((_, onCancel) => this.broker.consume({ ...request, onCancel }));
      await expect(refused).rejects.toThrow(why);
    }
  }

  async create(channel: ChannelName, settings: Partial<QueueSettings> = {}): Promise<void> {
    await this.broker.change([{ do: 'create-queue', channel, settings }]);
  }

  async send(...bodies: string[]): Promise<void> {
    const outcomes = await this.broker.send(
      bodies.map((body) => message(body)),
      { form: 'send' },
    );
    expect(outcomes.every((outcome) => outcome.ok)).toBe(true);
  }

  receive(more: Partial<ReceiveRequest> = {}): Promise<readonly Delivery[]> {
    const dispatchMode = { kind: 'lease', leaseMs: 30_000 } as const;
    return this.broker.receive({ channel: queue, max: 10, waitMs: 0, dispatchMode, ...more });
  }

  /** What is ready, from the front. */
  async ready(channel: ChannelName = queue): Promise<string[]> {
    return (await this.broker.peek(channel, 100)).map(text);
  }
}
