import { expect } from 'vitest';
import {
  connectClients,
  PROJECT,
  subscriptionName,
  topicName,
  type Clients,
} from '../../clients/gcp/clients.ts';
import type { Carried, PortOf } from './contents.ts';

const topic = topicName('readings');
const subscription = subscriptionName('meters');
const snapshot = `projects/${PROJECT}/snapshots/begin`;
const SETTINGS = {
  topic,
  ackDeadlineSeconds: 600,
  enableMessageOrdering: true,
  enableExactlyOnceDelivery: true,
  filter: 'attributes.kind = "yes"',
};

export class GcpCarried implements Carried {
  readonly name = 'Pub/Sub';
  held = '';

  fill(portOf: PortOf): Promise<void> {
    return this.#with(portOf, async (clients) => {
      await clients.publisher.createTopic({ name: topic, messageRetentionDuration: { seconds: 3600 } });
      await clients.subscriber.createSubscription({ name: subscription, ...SETTINGS });
      await clients.subscriber.createSnapshot({ name: snapshot, subscription });
      for (let i = 0; i < 3; i++) await this.#publish(clients, `reading ${i}`);
      expect(await this.#pull(clients)).toBe('reading 0');
    });
  }

  takeSome(portOf: PortOf): Promise<void> {
    return this.#with(portOf, async (clients) => {
      const [found] = await clients.subscriber.getSubscription({ subscription });
      expect(found).toMatchObject(SETTINGS);
      // Its key is out.
      expect(await this.#pull(clients)).toBeUndefined();
      await clients.subscriber.acknowledge({ subscription, ackIds: [this.held] });
      expect(await this.#pull(clients)).toBe('reading 1');
      await this.#publish(clients, 'reading 3');
    });
  }

  takeRest(portOf: PortOf): Promise<void> {
    return this.#with(portOf, async (clients) => {
      await clients.subscriber.acknowledge({ subscription, ackIds: [this.held] });
      for (const text of ['reading 2', 'reading 3']) {
        expect(await this.#pull(clients)).toBe(text);
        await clients.subscriber.acknowledge({ subscription, ackIds: [this.held] });
      }
      // Everything once more: the snapshot and the topic's own messages came along.
      await clients.subscriber.seek({ subscription, snapshot });
      for (let i = 0; i < 4; i++) {
        expect(await this.#pull(clients)).toBe(`reading ${i}`);
        await clients.subscriber.acknowledge({ subscription, ackIds: [this.held] });
      }
    });
  }

  async #publish(clients: Clients, text: string): Promise<void> {
    const messages = ['yes', 'no'].map((kind) => ({
      data: Buffer.from(text),
      attributes: { kind },
      orderingKey: 'k',
    }));
    await clients.publisher.publish({ topic, messages });
  }

  /** One message, whose acknowledgement is for later. */
  async #pull(clients: Clients): Promise<string | undefined> {
    const asked = { subscription, maxMessages: 1, returnImmediately: true };
    const [{ receivedMessages }] = await clients.subscriber.pull(asked);
    const [received] = receivedMessages ?? [];
    if (received === undefined) return undefined;
    this.held = received.ackId ?? '';
    return String(received.message?.data);
  }

  async #with(portOf: PortOf, use: (clients: Clients) => Promise<void>): Promise<void> {
    const clients = connectClients(portOf('gcp'));
    try {
      await use(clients);
    } finally {
      await clients.close();
    }
  }
}
