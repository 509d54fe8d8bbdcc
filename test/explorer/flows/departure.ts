/* A client sends without waiting and leaves. The broker must store what it has read. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Receiver } from 'ws';
import type { Endpoint, Message } from '../../support/uniform-clients/client.ts';
import type { Departure } from '../flow-script.ts';
import { RELAY_KINDS } from '../races/relay-clients.ts';
import { Drain } from './drain.ts';
import { Ledger } from './ledger.ts';
import { createQueue, PROTOCOLS, type Queue } from './queues.ts';
import type { Scene } from './scene.ts';
import { CAN_SEE_UNREAD, Tap } from './tap.ts';

const BODY_BYTES = 60;

interface Leaver {
  /** It does not wait for the answer. */
  send(message: Message): void;
  sayGoodbye(): void;
}

interface LeaverKind {
  readonly queue: string;
  /** The key in `PROTOCOLS` of its listener. */
  readonly protocol: string;
  /** A quota's rate may refuse its messages, instead of slowing it down. */
  readonly mayBeRefused?: true;
  open(scene: Scene, endpoint: Endpoint, queue: Queue): Promise<Leaver>;
}

const ignore = (): void => undefined;

/** A client that asks for confirmations. */
function confirming(protocol: string, queue: string): LeaverKind {
  return {
    queue,
    protocol,
    async open(scene, endpoint, { address }) {
      const client = await scene.connect(PROTOCOLS[protocol]!, endpoint);
      return {
        send: (message) => void client.send(address, [message]).catch(ignore),
        sayGoodbye: () => void client.close(),
      };
    },
  };
}

/** A client that asks for none. */
function unconfirmed(protocol: 'amqp' | 'stomp'): LeaverKind {
  return {
    queue: 'classic',
    protocol,
    async open(scene, endpoint, { address }) {
      const client = await scene.world.connect({
        connect: () => RELAY_KINDS[protocol].open(endpoint, undefined),
      });
      const publish = await client.publisher(address);
      return { send: ({ body }) => void publish(Buffer.from(body)), sayGoodbye: () => client.cut() };
    },
  };
}

export const LEAVERS: Readonly<Record<string, LeaverKind>> = {
  amqp: confirming('amqp', 'classic'),
  'amqp-unconfirmed': unconfirmed('amqp'),
  amqp10: confirming('amqp10', 'classic'),
  stomp: confirming('stomp', 'classic'),
  'stomp-unconfirmed': unconfirmed('stomp'),
  'stomp-ws': confirming('stomp-ws', 'classic'),
  mqtt: confirming('mqtt', 'mqtt'),
  'mqtt-ws': confirming('mqtt-ws', 'mqtt'),
  servicebus: { ...confirming('servicebus', 'servicebus'), mayBeRefused: true },
};

/** Collects the text that has passed the tap. A WebSocket's client masks it. */
function watchText(tap: Tap, isWebSocket: boolean): () => string {
  let text = '';
  const append = (chunk: Buffer): void => void (text += chunk.toString('latin1'));
  const frames = new Receiver({ isServer: true }).on('message', append);
  tap.onSent = (chunk) => {
    if (isWebSocket && text.includes('\r\n\r\n')) frames.write(Buffer.from(chunk));
    else append(chunk);
  };
  return () => text;
}

export async function departure(scene: Scene, flow: Departure): Promise<void> {
  const { world } = scene;
  const kind = LEAVERS[flow.via]!;
  const queue = await createQueue(scene, kind.queue, { name: scene.name });
  const ledger = new Ledger(scene.name, [{ name: queue.name, isOrdered: true }], {
    bytes: BODY_BYTES,
    keys: 1,
  });
  const [tap, endpoint] = await Tap.open(scene, PROTOCOLS[kind.protocol]!.listener);
  const textSent = watchText(tap, kind.protocol.endsWith('-ws'));
  const client = await kind.open(scene, endpoint, queue);
  const messages = ledger.begin(flow.count + 1);
  for (const { body } of messages) {
    client.send({ body });
    if (flow.gapMs > 0) await sleep(flow.gapMs);
  }
  // The frame of the last message may still lack its end, so only the others are owed.
  await world.until('the last message to leave the client', () =>
    textSent().includes(String(messages.at(-1)!.body)),
  );
  if (CAN_SEE_UNREAD) await world.until('the broker to read the messages', () => tap.isAllRead());
  ledger.confirm(messages.slice(0, -1));
  // A reset discards what the broker has not read.
  if (flow.ending === 'end' || !CAN_SEE_UNREAD) tap.end();
  else if (flow.ending === 'reset') tap.reset();
  else client.sayGoodbye();

  const drain = await Drain.open(scene, ledger, [queue], { keys: 1, take: flow.count + 1 });
  await drain.complete();
  await drain.empty();
}
