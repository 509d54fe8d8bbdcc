import { inTurn } from '../client/bodies.ts';
import { readSequence, writeSequence } from '../client/body.ts';
import { Ledger } from '../client/ledger.ts';
import { phase, waitUntil, type Load } from './job.ts';
import { PENDING_MAX, PUBLISHES_OPEN } from './nats.ts';

/** A work queue with three replicas as an application has it: NATS's own client publishes, and consumes with an acknowledgement of each. */
export const jetStreamClientBoth: Load = async ({ job, label }) => {
  // Imported here, so that the generator of the other loads does not load it.
  const { jetstream, jetstreamManager } = await import('@nats-io/jetstream');
  const { connect } = await import('@nats-io/transport-node');
  const options = { servers: `127.0.0.1:${String(job.port)}`, noAsyncTraces: true };
  const [sender, receiver] = [await connect(options), await connect(options)];
  const name = `bench-${label}`;
  const manager = await jetstreamManager(sender);
  await manager.streams.add({
    name,
    subjects: [name],
    retention: 'workqueue',
    storage: 'file',
    num_replicas: 3,
  });
  await manager.consumers.add(name, {
    durable_name: 'c',
    ack_policy: 'explicit',
    max_ack_pending: PENDING_MAX,
  });
  const ledger = new Ledger();
  const consumer = await jetstream(receiver).consumers.get(name, 'c');
  const consuming = await consumer.consume({
    max_messages: PENDING_MAX,
    callback: (message) => {
      ledger.receive(readSequence(message.data, 0));
      message.ack();
    },
  });
  const client = jetstream(sender);
  const bodyOf = inTurn('json', (body) => Buffer.from(body));
  const run = await phase('publish and consume at once', job, async () => {
    const end = performance.now() + job.seconds * 1000;
    const publish = async (): Promise<void> => {
      while (performance.now() < end) {
        const [body, sequence] = [Buffer.from(bodyOf(ledger.sent)), ledger.send()];
        writeSequence(body, 0, sequence);
        await client.publish(name, body);
        ledger.confirm(sequence);
      }
    };
    await Promise.all(Array.from({ length: PUBLISHES_OPEN }, publish));
    await waitUntil(() => ledger.complete, job.drainSecondsMax);
    return ledger.received;
  });
  await consuming.close();
  await manager.streams.delete(name);
  await Promise.all([sender.close(), receiver.close()]);
  return { phases: [run], counts: ledger.counts(), drained: ledger.complete };
};
