import { encodeMessage } from '../../src/transport/amqp10/message/build.ts';
import { WireClient } from '../../test/support/protocol-helpers/amqp10-wire.ts';
import { bodyText } from '../client/body.ts';
import { completionOf, manageEntity, PEEK_LOCK } from '../client/service-bus.ts';
import { Exercise, type Habits } from './amqp10-exercise.ts';
import { expect, phase, type Load } from './job.ts';

const MESSAGE = encodeMessage({ body: { kind: 'data', data: [Buffer.from(bodyText())] } });
const HABITS: Habits = { messageOf: () => Buffer.from(MESSAGE), receiver: PEEK_LOCK, completionOf };

/** Durable sends while a peek-lock receiver completes them. A message counts when its completion is confirmed. */
export const serviceBusBoth: Load = async ({ job, label }) => {
  const queue = `bench-${label}`;
  await manageEntity(job.port, 'PUT', queue);
  const [sender, receiver] = [await WireClient.connect(job.port), await WireClient.connect(job.port)];
  const exercise = new Exercise(sender, receiver, HABITS);
  await exercise.attach(queue);
  let drained = false;
  const both = await phase('send + receive and complete', job, async () => {
    drained = await exercise.run(job.seconds, job.drainSecondsMax);
    return exercise.completed;
  });
  expect(exercise.failure === undefined, exercise.failure ?? '');
  sender.destroy();
  receiver.destroy();
  await manageEntity(job.port, 'DELETE', queue);
  return { phases: [both], counts: exercise.ledger.counts(), drained };
};
