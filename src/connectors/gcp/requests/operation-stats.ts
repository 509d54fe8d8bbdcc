import { DurationHistogram } from '../../../base/duration-histogram.ts';
import { status, type StatusCode } from '../../../transport/grpc/status-codes.ts';
import type { MetricFamily } from '../../kit/connector.ts';

const CODE_NAMES: readonly string[] = Object.keys(status);

/** The outcomes and durations of one operation's calls. */
export class OperationStats {
  readonly labels: Readonly<Record<string, string>>;
  /** By status code. */
  readonly ended = new Float64Array(CODE_NAMES.length);
  readonly durations = new DurationHistogram();

  constructor(service: string, operation: string) {
    this.labels = { service, operation };
  }

  /** A call ended after `ms` milliseconds. */
  count(code: StatusCode, ms: number): void {
    this.ended[code] = (this.ended[code] ?? 0) + 1;
    this.durations.observe(ms);
  }
}

/** The statistics of all operations, under KubeMQ's metric names. */
export class AllOperationStats {
  readonly #all = new Map<string, OperationStats>();

  of(service: string, operation: string): OperationStats {
    const key = `${service}.${operation}`;
    const known = this.#all.get(key);
    if (known !== undefined) return known;
    const stats = new OperationStats(service, operation);
    this.#all.set(key, stats);
    return stats;
  }

  families(): readonly MetricFamily[] {
    const used = [...this.#all.values()].filter((stats) => stats.ended.some((count) => count > 0));
    return [
      {
        name: 'kubemq_pubsub_operations_total',
        help: 'Number of Pub/Sub API calls, by final status.',
        type: 'counter',
        samples: used.flatMap(({ labels, ended }) =>
          [...ended].flatMap((value, code) =>
            value === 0 ? [] : [{ labels: { ...labels, status: CODE_NAMES[code] ?? '' }, value }],
          ),
        ),
      },
      {
        name: 'kubemq_pubsub_operation_duration_seconds',
        help: 'Duration of Pub/Sub API calls.',
        type: 'histogram',
        samples: used.flatMap(({ labels, durations }) => durations.samples(labels)),
      },
    ];
  }
}
