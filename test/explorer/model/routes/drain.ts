import type { ClientName, Step } from '../../script.ts';
import { assume, unordered, type Copy } from '../copy.ts';
import type { Model } from '../model.ts';
import { runRoute } from './move.ts';
import { lacksRoom } from './room.ts';

const ROUNDS_MAX = 50;

export function drainingClient(model: Model, queue: string): ClientName {
  return model.kind(queue).protocol === 'mqtt' ? 'mqtt' : 'amqp';
}

/** Returns the messages that the client gets. */
export function drain(model: Model, { from, isInterrupted }: Step<'drain'>): Copy[] {
  const queue = model.get(from);
  assume(lacksRoom(queue, model) && model.movers(queue).length === 0, 'the client alone reads a full queue');
  assume(
    !isInterrupted || (drainingClient(model, from) === 'amqp' && !queue.type && !queue.rejectsWhenFull),
    'returned messages keep their room',
  );
  const taken: Copy[] = [];
  for (let round = 0; model.copies(queue).length > 0; round++) {
    assume(round < ROUNDS_MAX && model.ready(queue).length > 0, 'the backlog ends');
    taken.push(...model.take(queue).map((copy) => ({ ...copy, rank: undefined })));
    model.emptied.delete(from);
    for (const route of model.all('route')) runRoute(route, model);
  }
  return isInterrupted ? taken.map((copy) => ({ ...unordered(copy), deliveries: undefined })) : taken;
}
