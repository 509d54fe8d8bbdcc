import { once } from 'node:events';
import rhea, { type Connection, type EventContext, type Message, type Sender } from 'rhea';
import { Peer } from '../../../../test/support/uniform-clients/amqp10-peer.ts';
import { manageEntity } from '../../../client/service-bus.ts';
import type { Scene } from '../../case.ts';
import { inParallel, times } from '../../clients.ts';
import { declareQueue, fill } from './amqp.ts';
import { costly, COSTLY_LIKE, LIKE_TEXT } from './costly.ts';

const BATCH_FORMAT = 0x8001_3700;
const MISSED: Message = { body: 'm', application_properties: { text: LIKE_TEXT } };
const WANTED: Message = { body: 'm', application_properties: { text: `${LIKE_TEXT}b` } };

async function connect(scene: Scene, listener = 'amqp'): Promise<Connection> {
  const peer = await Peer.open(scene, { listener });
  scene.defer(() => peer.close());
  return peer.connection;
}

/** Opens a link, on which `send` makes `count` transfers at once. Resolves when all are accepted. */
async function transfer(
  connection: Connection,
  address: string,
  count: number,
  send: (sender: Sender, index: number) => unknown,
): Promise<void> {
  const sender = connection.open_sender(address);
  await once(sender, 'sendable');
  let accepted = 0;
  await new Promise<void>((resolve, reject) => {
    sender.on('accepted', () => ++accepted === count && resolve());
    sender.on('rejected', ({ delivery }: EventContext) =>
      reject(new Error(JSON.stringify(delivery?.remote_state))),
    );
    times(count, (index) => send(sender, index));
  });
}

/** Receivers whose selectors pass over many messages, until one of them gets one. */
async function select(scene: Scene, address: string): Promise<void> {
  const connection = await connect(scene);
  const source = { address, filter: rhea.filter.selector(COSTLY_LIKE) };
  const receivers = times(scene.size(20, 2), () => connection.open_receiver({ source, credit_window: 1000 }));
  await Promise.all(receivers.map((receiver) => once(receiver, 'receiver_open')));
  const received = Promise.any(receivers.map((receiver) => once(receiver, 'message')));
  const count = scene.size(80, 4);
  await transfer(connection, address, count, (sender, index) =>
    sender.send(index < count - 1 ? MISSED : WANTED),
  );
  await received;
}

export const COSTLY_AMQP10 = costly('amqp10', {
  async 'queue-selectors'(scene) {
    await fill(await declareQueue(scene, 'selected'), 'selected', scene.size(5000, 10));
    await select(scene, '/queues/selected');
  },
  async 'stream-selectors'(scene) {
    await declareQueue(scene, 'selected-stream', { arguments: { 'x-queue-type': 'stream' } });
    await select(scene, '/queues/selected-stream');
  },
  'event-selectors': (scene) => select(scene, 'events/selected'),
  'store-selectors': (scene) => select(scene, 'events-store/selected'),
  async maps(scene) {
    await declareQueue(scene, 'maps');
    const properties = Object.fromEntries(times(scene.size(8000, 100), (index) => [`p${index}`, true]));
    const message = rhea.message.encode({ body: 'm', application_properties: properties });
    await inParallel(scene.size(10, 1), 10, async () =>
      transfer(await connect(scene), '/queues/maps', 10, (sender) => sender.send(message, undefined, 0)),
    );
  },
});

async function sendBatchToTopic(
  scene: Scene,
  topic: string,
  { subscriptions, rule, batch }: { subscriptions: number; rule: string; batch: readonly Message[] },
): Promise<void> {
  const port = scene.port('service-bus');
  await manageEntity(port, 'PUT', topic, { kind: 'Topic' });
  scene.defer(() => manageEntity(port, 'DELETE', topic));
  const settings = `<DefaultRuleDescription><Filter i:type="SqlFilter"><SqlExpression>${rule}</SqlExpression></Filter><Name>r</Name></DefaultRuleDescription>`;
  await inParallel(subscriptions, 10, (index) =>
    manageEntity(port, 'PUT', `${topic}/subscriptions/s${index}`, { kind: 'Subscription', settings }),
  );
  await scene.step('send a batch');
  const body: unknown = rhea.message.data_sections(batch.map((message) => rhea.message.encode(message)));
  await transfer(await connect(scene, 'service-bus'), topic, 1, (sender) =>
    sender.send(rhea.message.encode({ body }), undefined, BATCH_FORMAT),
  );
}

export const COSTLY_SERVICE_BUS = costly('service-bus', {
  'fan-out': (scene) =>
    sendBatchToTopic(scene, 'wide', {
      subscriptions: scene.size(2000, 5),
      rule: '1 = 1',
      batch: times(200, () => ({ body: 'm' })),
    }),
  rules: (scene) =>
    sendBatchToTopic(scene, 'ruled', {
      subscriptions: scene.size(25, 2),
      rule: COSTLY_LIKE,
      batch: times(scene.size(50, 5), () => MISSED),
    }),
});
