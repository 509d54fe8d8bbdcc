import { encodeMessage } from '../../src/transport/amqp10/message/build.ts';
import { LinkClient, plainLogin } from '../../test/support/protocol-helpers/amqp10-links.ts';
import { WireClient } from '../../test/support/protocol-helpers/amqp10-wire.ts';
import { bodyText } from '../client/body.ts';
import { Exercise, type Habits } from './amqp10-exercise.ts';
import { expect, phase, type Load } from './job.ts';

const LOGIN = plainLogin('guest', 'guest');
const MESSAGE = encodeMessage({
  header: { durable: true },
  body: { kind: 'data', data: [Buffer.from(bodyText())] },
});
const HABITS: Habits = { messageOf: () => Buffer.from(MESSAGE), receiver: { role: 'receiver' } };

/** Durable sends to a classic queue with RabbitMQ's addresses, while a receiver accepts them. */
export const amqp10Both: Load = async ({ job, label }) => {
  const address = `/queues/bench-${label}`;
  const manager = await LinkClient.connect(job.port, LOGIN);
  const { status } = await manager.manage('PUT', address, {});
  expect(status === '201', `declaring the queue gave the status ${status}`);
  const [sender, receiver] = [
    await WireClient.connect(job.port, LOGIN),
    await WireClient.connect(job.port, LOGIN),
  ];
  const exercise = new Exercise(sender, receiver, HABITS);
  await exercise.attach(address);
  let drained = false;
  const both = await phase('send + receive and accept', job, async () => {
    drained = await exercise.run(job.seconds, job.drainSecondsMax);
    return exercise.completed;
  });
  expect(exercise.failure === undefined, exercise.failure ?? '');
  sender.destroy();
  receiver.destroy();
  await manager.manage('DELETE', address);
  await manager.close();
  return { phases: [both], counts: exercise.ledger.counts(), drained };
};
