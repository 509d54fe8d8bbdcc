import type { Json } from './views.js';

const DEPTHS = ['messages', 'messages_ready', 'messages_unacknowledged'];
const COUNTERS = ['publish', 'deliver_get', 'deliver', 'ack'];

/** The total depths of several queues, with the field names of a single queue. */
export function depthOf(queues: readonly Json[]): Json {
  return summed(queues, DEPTHS);
}

/** The total `message_stats` of several queues. */
export function statsOf(queues: readonly Json[]): Json {
  return summed(
    queues.map((queue) => queue['message_stats'] as Json),
    COUNTERS,
  );
}

function summed(all: readonly Json[], names: readonly string[]): Json {
  const sum = (value: (one: Json) => unknown): number =>
    all.reduce((total, one) => total + Number(value(one) ?? 0), 0);
  return Object.fromEntries<unknown>(
    names.flatMap((name) => [
      [name, sum((one) => one[name])],
      [`${name}_details`, { rate: sum((one) => (one[`${name}_details`] as Json | undefined)?.['rate']) }],
    ]),
  );
}
