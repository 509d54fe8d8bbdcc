import { DurationHistogram } from '../../../base/duration-histogram.ts';
import type { MetricFamily } from '../../kit/connector.ts';

interface Operation {
  readonly name: string;
}

/** How long each operation takes. */
export class OperationDurations {
  readonly #all = new Map<Operation, { readonly service: string; readonly histogram: DurationHistogram }>();

  /** `start` is the value of `performance.now()` when the operation began. */
  observe(service: string, operation: Operation, start: number): void {
    let entry = this.#all.get(operation);
    if (entry === undefined)
      this.#all.set(operation, (entry = { service, histogram: new DurationHistogram() }));
    entry.histogram.observe(performance.now() - start);
  }

  family(): MetricFamily {
    return {
      name: 'polymq_aws_operation_duration_seconds',
      help: 'Duration of successful AWS operations. For ReceiveMessage it includes the wait of a long poll.',
      type: 'histogram',
      samples: [...this.#all].flatMap(([{ name }, { service, histogram }]) =>
        histogram.samples({ service, operation: name }),
      ),
    };
  }
}
