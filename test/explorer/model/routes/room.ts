/* When a route waits for room. */
import type { Resource } from '../../script.ts';
import { assume } from '../copy.ts';
import { isFull, withPolicy } from '../kinds/amqp.ts';
import { kindName, type Model } from '../model.ts';

/** The most messages that wait for an MQTT subscriber, if the broker's limits are tight. */
export const TIGHT_MQTT_MESSAGES = 12;

export function isTightQueue({ name }: Resource, model: Model): boolean {
  const { protocol, role } = model.kind(name);
  return model.setup.isTight === true && protocol === 'mqtt' && role === 'queue';
}

/** The queues with a limit that a message for the route's target may reach. */
export function boundedQueues(route: Resource, model: Model): Resource[] {
  const reached = new Set([model.get(route.to)]);
  for (const { name, to } of reached) {
    if (['queue', 'log'].includes(model.kind(name).role)) continue;
    for (const one of model.all())
      if (one.name === to || (one.from === name && kindName(one.name) !== 'route')) reached.add(one);
  }
  // Behind an exchange, a queue that drops its oldest messages holds nothing back.
  const queues = [...reached].filter(
    (one) =>
      model.kind(one.name).role === 'queue' &&
      (one.name === route.to || one.rejectsWhenFull === true || isTightQueue(one, model)),
  );
  assume(
    queues.every(({ maxBytes }) => maxBytes === undefined),
    'a limit counts messages',
  );
  return queues.filter((one) => isTightQueue(one, model) || withPolicy(one, model).maxLength !== undefined);
}

export function lacksRoom(queue: Resource, model: Model): boolean {
  return isTightQueue(queue, model)
    ? model.copies(queue).length >= TIGHT_MQTT_MESSAGES
    : isFull(queue, model);
}

/** Whether the queue gets every message that the route delivers, and no others without a client. */
export function isFedOnlyBy(route: Resource, queue: Resource, model: Model): boolean {
  const target = model.get(route.to);
  const feeders = model
    .all()
    .filter((one) => one !== route)
    .filter(({ to, deadLetter }) =>
      [queue.name, target.name].some((end) => end === to || end === deadLetter),
    );
  if (target === queue || queue.from === target.name) return feeders.length === 0;
  return (
    target.type === undefined &&
    feeders.length === 1 &&
    kindName(feeders[0]!.name) === 'amqp-binding' &&
    feeders[0]!.from === target.name
  );
}
