import { AmqpConnection } from '../client/amqp.ts';
import { publishTemplate } from '../client/amqp-frames.ts';
import { bodyText, readSequence, writeSequence } from '../client/body.ts';
import { SqsConnection } from '../client/sqs.ts';
import { receiveAndDelete, sqsQueue } from '../load/sqs-drain.ts';
import { BATCH_MAX, first, sendAll, sqsSenders } from '../load/sqs.ts';
import type { Lane, Loop, Protocol } from './traffic.ts';

/** For each sender and receiver. With fewer, the wait for commits limits three nodes, and not their CPU time. */
const SQS_CONNECTIONS = 4;
const UNCONFIRMED_MAX = 200;
const PREFETCH = 200;

/** Sends, receives and deletes in batches of ten. */
export const sqsTraffic: Protocol = async (lane) => {
  const { name, ledger, cluster } = lane;
  const open = async (port: number): Promise<SqsConnection> => {
    const connection = await SqsConnection.open(port);
    lane.connections.push(connection);
    return connection;
  };
  const queue = await sqsQueue(await open(first(cluster.ports('aws'))), name);
  // These connect only when they start, because the server closes an HTTP connection that sends no request.
  const send = async (port: number): Promise<void> => {
    const sender = first(sqsSenders([await open(port)], queue, BATCH_MAX, ledger));
    while (lane.isSending) {
      await sendAll(sender, () => lane.hasRoom);
      await lane.changed();
    }
  };
  const receive = async (port: number): Promise<void> => {
    const connection = await open(port);
    while (lane.isSending || !ledger.complete) {
      await receiveAndDelete({ connection, queue, ledger, waitSeconds: 1 });
      lane.wake();
    }
  };
  return (await lane.ports('aws', `sqs.${name}`))
    .flatMap((port) => Array<number>(SQS_CONNECTIONS).fill(port))
    .flatMap((port) => [() => send(port), () => receive(port)]);
};

/** Persistent messages with confirms, and an acknowledgement for each. */
export const amqpTraffic: Protocol = async (lane) => {
  const connection = await AmqpConnection.open({ port: first(lane.cluster.ports('amqp')) });
  await connection.declareQueue(lane.name).finally(() => connection.close());
  const ports = await lane.ports('amqp', `amqp.default.${lane.name}`);
  return Promise.all(ports.flatMap((port) => [openPublisher(lane, port), openConsumer(lane, port)]));
};

async function openPublisher(lane: Lane, port: number): Promise<Loop> {
  const { frames, sequenceOffset } = publishTemplate(lane.name, bodyText(), { transient: false });
  const unconfirmed = new Set<number>();
  let failure: string | undefined;
  const connection = await AmqpConnection.open({
    port,
    onClose: (reason) => (failure ??= reason),
    onConfirm: (tag, multiple, ok) => {
      if (!ok) failure ??= 'The server refused a publish';
      for (const one of multiple ? unconfirmed : [tag]) if (one <= tag) unconfirmed.delete(one);
      lane.wake();
    },
  });
  lane.connections.push(connection);
  await connection.confirmSelect();
  return async () => {
    for (let tag = 1; failure === undefined;) {
      while (lane.hasRoom && unconfirmed.size < UNCONFIRMED_MAX) {
        const bytes = Buffer.from(frames);
        writeSequence(bytes, sequenceOffset, lane.ledger.send());
        unconfirmed.add(tag++);
        connection.publish(bytes);
      }
      await lane.changed();
    }
    throw new Error(failure);
  };
}

async function openConsumer(lane: Lane, port: number): Promise<Loop> {
  const closed = Promise.withResolvers<string>();
  const connection: AmqpConnection = await AmqpConnection.open({
    port,
    onClose: closed.resolve,
    onDelivery: ({ tag, body }) => {
      lane.ledger.receive(readSequence(body, 0));
      connection.ack(tag);
      lane.wake();
    },
  });
  lane.connections.push(connection);
  await connection.prefetch(PREFETCH);
  await connection.consume(lane.name);
  return async () => {
    throw new Error(await closed.promise);
  };
}
