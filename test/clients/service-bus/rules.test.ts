import { once } from 'node:events';
import { connect } from 'node:net';
import type { ServiceBusClient, ServiceBusReceivedMessage } from '@azure/service-bus';
import { describe, expect, it, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import { ManualClock } from '../../../src/base/clock.ts';
import { FIRST_TOKEN_MS_MAX } from '../../../src/connectors/service-bus/http/open-session.ts';
import { startServer, useServer } from '../../support/broker/server.ts';
import { Namespace } from './namespace.ts';

const namespace = new Namespace(useServer({ connectors: ['service-bus'] }));

async function subscribed(definition: object = {}): Promise<[topic: string, subscription: string]> {
  const topic = await namespace.create('topic');
  return [topic, await namespace.create('subscription', { topic, ...definition })];
}

function peek(
  client: ServiceBusClient,
  [topic, name]: [string, string],
  subQueueType?: 'deadLetter',
): Promise<ServiceBusReceivedMessage[]> {
  return client.createReceiver(topic, name, subQueueType && { subQueueType }).peekMessages(10);
}

describe('the rule manager', () => {
  it('adds, lists and removes rules', async () => {
    const rules = namespace.client().createRuleManager(...(await subscribed()));
    const correlation = {
      subject: 'order',
      replyToSessionId: 's',
      applicationProperties: { n: 7, x: 1.5, on: true, text: 'a' },
    };
    await rules.createRule('by-sql', { sqlExpression: 'n > 1' }, { sqlExpression: 'SET big = TRUE' });
    await rules.createRule('by-fields', correlation);
    const list = async () => {
      const found = [];
      for await (const page of rules.listRules().byPage({ maxPageSize: 2 })) found.push(...page);
      return found;
    };
    expect(await list()).toMatchObject([
      { name: '$Default', filter: { sqlExpression: '1=1' } },
      { name: 'by-fields', filter: correlation, action: {} },
      { name: 'by-sql', filter: { sqlExpression: 'n > 1' }, action: { sqlExpression: 'SET big = TRUE' } },
    ]);
    for (const name of ['$Default', 'BY-SQL', 'by-fields']) await rules.deleteRule(name);
    expect(await list()).toEqual([]);
  });

  it('gets the error for a duplicate, a missing and an invalid rule', async () => {
    const rules = namespace.client().createRuleManager(...(await subscribed()));
    await expect(rules.createRule('$Default', { subject: 'a' })).rejects.toMatchObject({
      code: 'MessagingEntityAlreadyExists',
    });
    await expect(rules.deleteRule('absent')).rejects.toMatchObject({ code: 'MessagingEntityNotFound' });
    await expect(rules.createRule('bad', { sqlExpression: 'a == 1' })).rejects.toThrow('line=1, column=3');
    await expect(rules.createRule('bad', { applicationProperties: { a: null as never } })).rejects.toThrow(
      'against this null',
    );
  });

  it("lets a rule read the message's sequence number in its topic", async () => {
    const client = namespace.client();
    const address = await subscribed({ rules: [] });
    await client
      .createRuleManager(...address)
      .createRule(
        'even',
        { sqlExpression: 'sys.SequenceNumber % 2 = 0' },
        { sqlExpression: 'SET n = sys.SequenceNumber' },
      );
    await client.createSender(address[0]).sendMessages(['a', 'b', 'c', 'd'].map((body) => ({ body })));
    const receiver = client.createReceiver(...address);
    const received = [...(await receiver.receiveMessages(1)), ...(await receiver.receiveMessages(1))];
    expect(received).toMatchObject([
      { body: 'b', applicationProperties: { n: 2 } },
      { body: 'd', applicationProperties: { n: 4 } },
    ]);
  });

  it('decides which copies a subscription gets', async () => {
    const client = namespace.client();
    const address = await subscribed({ rules: [] });
    const rules = client.createRuleManager(...address);
    const due = new Date(1_900_000_000_000);
    await rules.createRule('plain', { applicationProperties: { n: 7, due } });
    await rules.createRule(
      'acting',
      { sqlExpression: 'n > 5' },
      { sqlExpression: "SET n = n * 2; SET sys.Label = 'big'" },
    );
    const sent = [{ n: 7, due }, { n: 1 }, { n: 'seven' }];
    await client
      .createSender(address[0])
      .sendMessages(sent.map((applicationProperties, body) => ({ body, applicationProperties })));
    expect(await peek(client, address)).toMatchObject([
      { body: 0, applicationProperties: { n: 7 } },
      { body: 0, subject: 'big', applicationProperties: { n: 14, RuleName: 'acting' } },
    ]);
    expect(await peek(client, address, 'deadLetter')).toMatchObject([
      { body: 2, deadLetterReason: 'FilterException' },
    ]);
  });
});

it('forwards from a queue with sessions', async () => {
  const client = namespace.client();
  const forwardTo = await namespace.create('queue');
  const source = await namespace.create('queue', { requiresSession: true, forwardTo });
  await client.createSender(source).sendMessages({ body: 'moved', sessionId: 's' });
  expect(await client.createReceiver(forwardTo).receiveMessages(1)).toMatchObject([
    { body: 'moved', sessionId: 's' },
  ]);
});

describe('the port', () => {
  it('carries AMQP over a WebSocket', async () => {
    // The SDK always asks for TLS on port 443.
    class PlainWebSocket extends WebSocket {
      constructor(url: string, protocols: string[]) {
        super(`ws://127.0.0.1:${namespace.port}${/\/\$.*/.exec(url)?.[0] ?? ''}`, protocols);
      }
    }
    const client = namespace.client({ webSocketOptions: { webSocket: PlainWebSocket as never } });
    const queue = await namespace.create('queue');
    const body = 'x'.repeat(200_000);
    await client.createSender(queue).sendMessages({ body });
    const [message] = await client.createReceiver(queue).receiveMessages(1);
    expect(message?.body === body).toBe(true);
  });

  it('refuses a WebSocket from a page of another site', async () => {
    const url = `ws://127.0.0.1:${namespace.port}/$servicebus/websocket`;
    const [error] = await once(new WebSocket(url, 'AMQPWSB10', { origin: 'https://site.example' }), 'error');
    expect(error.message).toContain('403');
  });

  it('closes a connection that shows no token in time', async () => {
    const clock = new ManualClock();
    const config = { connectors: { serviceBus: { keys: [{ name: 'root', key: 'secret' }] } } };
    const running = await startServer({ connectors: ['service-bus'], alone: true, clock, config });
    onTestFinished(() => running.stop(0));
    const socket = connect(running.address('service-bus').port, '127.0.0.1');
    socket.write('GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n');
    await once(socket, 'data');
    clock.advance(FIRST_TOKEN_MS_MAX);
    expect(await once(socket, 'close')).toEqual([false]);
  });
});
