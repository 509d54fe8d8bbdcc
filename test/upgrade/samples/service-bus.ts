import { Agent } from 'node:http';
import { ServiceBusAdministrationClient, ServiceBusClient } from '@azure/service-bus';
import { expect } from 'vitest';
import { emulatorConnectionString } from '../../support/protocol-helpers/service-bus.ts';
import type { Carried, PortOf } from '../../support/stored-samples/contents.ts';

const DAY_MS = 86_400_000;
/** The SDK would renew locks by its own clock, and the broker's is at the time of the recording. */
const NO_RENEWAL = { maxAutoLockRenewalDurationInMs: 0 };
const invoice = (body: string) => ({ body, messageId: body });
const sale = (total: number) => ({ body: total, subject: 'sale', applicationProperties: { total } });

async function withClient(portOf: PortOf, use: (client: ServiceBusClient) => Promise<void>): Promise<void> {
  const client = new ServiceBusClient(emulatorConnectionString(portOf('service-bus')));
  await use(client).finally(() => client.close());
}

/** A message in each state, the history of duplicate detection, a session with its state, and a rule. */
export class ServiceBusSample implements Carried {
  readonly name = 'Service Bus';

  async fill(portOf: PortOf): Promise<void> {
    const connectionString = emulatorConnectionString(portOf('service-bus'));
    const admin = new ServiceBusAdministrationClient(connectionString, { agent: new Agent() });
    await admin.createQueue('invoices', {
      requiresDuplicateDetection: true,
      duplicateDetectionHistoryTimeWindow: 'P1D',
    });
    await admin.createQueue('carts', { requiresSession: true });
    await admin.createTopic('sales');
    const defaultRuleOptions = { name: 'large', filter: { sqlExpression: 'total > 100' } };
    await admin.createSubscription('sales', 'large', { defaultRuleOptions });
    await withClient(portOf, async (client) => {
      const sender = client.createSender('invoices');
      const receiver = client.createReceiver('invoices', NO_RENEWAL);
      await sender.sendMessages(['deferred', 'dead'].map(invoice));
      const [deferred, dead] = await receiver.receiveMessages(2);
      await receiver.deferMessage(deferred!);
      await receiver.deadLetterMessage(dead!, { deadLetterReason: 'unpaid', deadLetterErrorDescription: '' });
      await sender.sendMessages(invoice('active'));
      await sender.scheduleMessages(invoice('scheduled'), new Date(Date.now() + DAY_MS));
      await client.createSender('carts').sendMessages({ body: 'apple', sessionId: 'cart-1' });
      await (await client.acceptSession('carts', 'cart-1', NO_RENEWAL)).setSessionState({ items: 1 });
      await client.createSender('sales').sendMessages([sale(1), sale(101)]);
    });
  }

  takeSome(portOf: PortOf): Promise<void> {
    return withClient(portOf, async (client) => {
      await client.createSender('invoices').sendMessages(invoice('active'));
      await client.createSender('sales').sendMessages([sale(2), sale(102)]);
      const receiver = client.createReceiver('invoices', NO_RENEWAL);
      const peeked = await receiver.peekMessages(10);
      expect(peeked).toMatchObject(
        ['deferred', 'active', 'scheduled'].map((state) => ({ body: state, state })),
      );
      const [deferred] = await receiver.receiveDeferredMessages(peeked[0]!.sequenceNumber!);
      await receiver.completeMessage(deferred!);
    });
  }

  takeRest(portOf: PortOf): Promise<void> {
    return withClient(portOf, async (client) => {
      expect(await client.createReceiver('invoices').peekMessages(10)).toMatchObject(
        ['active', 'scheduled'].map(invoice),
      );
      const deadLetters = client.createReceiver('invoices', { ...NO_RENEWAL, subQueueType: 'deadLetter' });
      expect(await deadLetters.receiveMessages(1)).toMatchObject([
        { body: 'dead', deadLetterReason: 'unpaid' },
      ]);
      const session = await client.acceptSession('carts', 'cart-1', NO_RENEWAL);
      expect(await session.getSessionState()).toEqual({ items: 1 });
      expect(await session.receiveMessages(1)).toMatchObject([{ body: 'apple' }]);
      expect(await client.createReceiver('sales', 'large').peekMessages(10)).toMatchObject(
        [101, 102].map(sale),
      );
    });
  }
}
