import type { BenchOptions } from '../harness/options.js';
import { wanted } from '../harness/wires.js';
import { kafka } from '../server/kafka.js';
import { polymqKafka } from '../server/polymq.js';
import type { Contender } from '../server/server.js';

/** Polymq, and then Kafka unless `--peers` leaves it out. Throws without Kafka's jars, which hold the tools too. */
export function contendersOf(options: BenchOptions): Contender[] {
  const absent = kafka.absent();
  if (absent !== undefined) throw new Error(absent);
  return wanted(kafka, options) ? [polymqKafka, kafka] : [polymqKafka];
}
