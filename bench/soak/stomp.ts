import { Client, StompHeaders } from '@stomp/stompjs';
import { WebSocket } from 'ws';
import { bodyText } from '../client/body.js';
import type { Load } from './load.js';

const QUEUE = '/queue/soak-stomp';
const BATCH = 10;

const headersOf = (headers: Readonly<Record<string, string>>): StompHeaders =>
  Object.assign(new StompHeaders(), headers);

/** Persistent messages with receipts over WebSocket, and short-lived connections with a topic subscription. */
export async function addStomp(load: Load, port: number): Promise<void> {
  const open = (): Promise<Client> =>
    new Promise((resolve) => {
      const client = new Client();
      client.webSocketFactory = () => new WebSocket(`ws://127.0.0.1:${port}/ws`, ['v12.stomp']);
      client.reconnectDelay = 0;
      client.onConnect = () => resolve(client);
      client.onStompError = ({ headers }) => load.fail('STOMP connection', headers['message']);
      client.onWebSocketError = (event: { error: unknown }) => load.fail('STOMP connection', event.error);
      client.activate();
    });
  let receipts = 0;
  const send = (client: Client, destination: string, body: string): Promise<unknown> =>
    new Promise((resolve) => {
      const receipt = String(receipts++);
      client.watchForReceipt(receipt, resolve);
      client.publish({ destination, body, headers: headersOf({ persistent: 'true', receipt }) });
    });

  const flow = load.flow('stomp');
  const [publisher, consumer] = [await open(), await open()];
  consumer.subscribe(
    QUEUE,
    (message) => (flow.process(message.body) === 'ack' ? message.ack() : message.nack()),
    headersOf({ ack: 'client-individual', 'prefetch-count': '200' }),
  );
  load.every('stomp', 10, () =>
    flow.send(BATCH, (bodies) => Promise.all(bodies.map((body) => send(publisher, QUEUE, body)))),
  );

  load.every('short-lived STOMP connection', 1, async (turn) => {
    const client = await open();
    const topic = `/topic/soak.${turn}`;
    const received = new Promise((resolve) => client.subscribe(topic, resolve));
    await send(client, topic, bodyText());
    await received;
    await client.deactivate();
  });
}
