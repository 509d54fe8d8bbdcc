import type { Table } from '../../../../../input/schemas/read.ts';
import type { Resource } from '../../estate.ts';
import type { BrokerFacts } from '../../steps.ts';
import type { Overview } from '../source-api.ts';
import type { SourceQueue } from '../source-fields.ts';
import type { Routing } from './routing.ts';

/** What the planner knows when it looks at RabbitMQ's clients. */
export interface Situation {
  readonly overview: Overview;
  readonly facts: BrokerFacts;
  /** The definitions of the whole broker. */
  readonly file: Table;
  readonly routing: Routing;
  /** All queues of the selected virtual hosts, by `keyOf`. */
  readonly present: ReadonlyMap<string, SourceQueue>;
  /** The queues that are copied. */
  readonly queues: readonly Resource[];
  readonly hasVhost: (vhost: string) => boolean;
  readonly accepts: (risk: string) => boolean;
}
