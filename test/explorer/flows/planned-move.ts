/* One node of a cluster leaves and returns, so every partition that it leads moves twice. The clients of the other node must notice nothing. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { protos } from '@google-cloud/pubsub';
import type { Consumer, Delivery, Endpoint } from '../../support/uniform-clients/client.ts';
import { Inbox, Lifetime } from '../../support/uniform-clients/parts.ts';
import { pubSub, subscriptionOf } from '../../support/uniform-clients/pubsub.ts';
import type { PlannedMove } from '../flow-script.ts';
import { Drain } from './drain.ts';
import { Ledger } from './ledger.ts';
import { createQueue, PROTOCOLS, type Queue } from './queues.ts';
import type { Scene } from './scene.ts';
import { Sender } from './sender.ts';

const PREFETCH = 10;
const SEND_PAUSE_MS = 15;
/** The sender stays this far ahead of the consumer at most. */
const BACKLOG_MAX = 30;
const STREAM_MS = 3_600_000;
const QUEUES_TRIED_MAX = 16;

interface Reader {
  readonly queue: string;
  open(scene: Scene, endpoint: Endpoint, queue: Queue): Promise<Pick<Consumer, 'take' | 'ack'>>;
}

const reader = (via: string, queue: string, prefetch = PREFETCH): Reader => ({
  queue,
  open: async (scene, endpoint, { source }) =>
    (await scene.connect(PROTOCOLS[via]!, endpoint)).consume(source, { prefetch }),
});

/** The rig's client acknowledges with a call of its own. Like Google's clients, this one opens a new stream when the broker ends one. */
const acknowledgingOnStream: Reader['open'] = async (scene, endpoint, { name }) => {
  const { subscriber } = await scene.connect(pubSub, endpoint);
  const { login } = endpoint;
  const headers = login ? { authorization: `Bearer ${login.bearer ?? login.token}` } : {};
  const inbox = new Inbox<Delivery>(new Lifetime());
  const open = (): ReturnType<typeof subscriber.streamingPull> => {
    const opened = subscriber.streamingPull({ retry: null, timeout: STREAM_MS, otherArgs: { headers } });
    opened.on('data', ({ receivedMessages }: protos.google.pubsub.v1.IStreamingPullResponse) => {
      for (const { ackId, message } of receivedMessages ?? [])
        inbox.add({ body: Buffer.from(message!.data!), attributes: {}, id: ackId! });
    });
    opened.on('error', (error: Error) => {
      if (pubSub.isRetryable(error) && !scene.isOver) stream = open();
      else inbox.fail(error);
    });
    opened.write({
      subscription: subscriptionOf(name),
      streamAckDeadlineSeconds: 600,
      maxOutstandingMessages: PREFETCH,
    });
    return opened;
  };
  let stream = open();
  return {
    take: inbox.take,
    ack: async (deliveries) => void stream.write({ ackIds: deliveries.map(({ id }) => id) }),
  };
};

export const READERS: Readonly<Record<string, Reader>> = {
  amqp: reader('amqp', 'classic'),
  'amqp-single': reader('amqp', 'quorum-single'),
  'amqp-groups': reader('amqp', 'amqp-groups'),
  amqp10: reader('amqp10', 'quorum'),
  stomp: reader('stomp', 'classic'),
  'sqs-fifo': reader('sqs', 'sqs-fifo'),
  'pubsub-pull': reader('pubsub', 'pubsub-ordered', 0),
  'pubsub-stream': { queue: 'pubsub-ordered', open: acknowledgingOnStream },
};

/** Creates queues until the node with this index leads one. Some kinds are all in one partition, and then any queue will do. */
async function createQueueAt(scene: Scene, index: number, kind: string, stem: string): Promise<Queue> {
  const { broker } = scene.world;
  for (let i = 0; ; i++) {
    const queue = await createQueue(scene, kind, { name: `${stem}-${i}` });
    if (i === QUEUES_TRIED_MAX || (await broker.leads(index, queue.channel))) return queue;
  }
}

export async function plannedMove(scene: Scene, flow: PlannedMove): Promise<void> {
  const { broker } = scene.world;
  const leaving = flow.leaves === 'controller' ? 0 : 1;
  const endpoint = broker.endpointAt(1 - leaving);
  let isMoving = true;
  const lanes = await Promise.all(
    flow.consumers.map(async (name) => {
      const queue = await createQueueAt(scene, leaving, READERS[name]!.queue, `${scene.name}-${name}`);
      const ledger = new Ledger(queue.name, [{ name: queue.name, isOrdered: true }], {
        bytes: 100,
        keys: flow.keys,
      });
      const consumer = await READERS[name]!.open(scene, endpoint, queue);
      return {
        ledger,
        sender: new Sender(scene, queue, ledger, endpoint),
        drain: new Drain(scene, ledger, [[consumer]], { keys: 1, take: PREFETCH }),
      };
    }),
  );
  let active = lanes.length;
  for (const { ledger, sender, drain } of lanes) {
    let isSending = true;
    scene.inBackground(async () => {
      while (isMoving && !scene.isOver) {
        if (ledger.histories[0]!.size < BACKLOG_MAX) await sender.attempt(2);
        await sleep(SEND_PAUSE_MS);
      }
      isSending = false;
    });
    scene.inBackground(async () => {
      // The move takes as long as it takes, so patience begins at its end.
      while (isSending && !scene.isOver) if (!(await drain.takeSome())) await sleep(2);
      await drain.complete();
      active--;
    });
  }
  await scene.world.until('the first messages', () =>
    lanes.every(({ ledger }) => ledger.histories[0]!.counts.received > 0),
  );
  await scene.toTheEnd(broker.stopOne(flow.leaves).then(() => broker.start()));
  isMoving = false;
  while (active > 0 && !scene.isOver) await sleep(SEND_PAUSE_MS);
  for (const { drain } of lanes) await drain.empty();
}
