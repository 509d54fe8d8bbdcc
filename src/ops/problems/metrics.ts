import type { MetricFamily } from '../../connectors/kit/connector.ts';
import { WATCHED_CODES } from './codes.ts';
import { BROKER_KEY, isFailedConfirmation, type Finding } from './findings.ts';

/** Most series of `polymq_resource_problems` on one node. */
const PROBLEM_SERIES_MAX = 1_000;

/** A node's own findings, so that the sum over the nodes is right. */
export function problemMetrics(found: readonly Finding[]): readonly MetricFamily[] {
  const findings = found.filter((one) => !isFailedConfirmation(one));
  const byResource = Map.groupBy(
    findings.filter(({ subject }) => subject !== BROKER_KEY).map(labelsOf),
    (labels) => JSON.stringify(labels),
  );
  return [
    {
      name: 'polymq_problems',
      help: 'Number of problems that this node has found with its queues, consumer groups, clients and deliveries, by code.',
      type: 'gauge',
      samples: WATCHED_CODES.map((code) => ({
        labels: { code },
        value: findings.filter((one) => one.code === code).length,
      })),
    },
    {
      name: 'polymq_resource_problems',
      help: 'The problems that belong to a queue or a topic, with its name in the label queue, and that of a consumer group in the label group.',
      type: 'gauge',
      samples: [...byResource.values()]
        .slice(0, PROBLEM_SERIES_MAX)
        .map((all) => ({ labels: all[0] ?? {}, value: all.length })),
    },
  ];
}

function labelsOf({ code, subject, source }: Finding): Record<string, string> {
  const group = /^[^:]+-group:(.*)$/s.exec(subject)?.[1];
  return { code, queue: source.channel, ...(group !== undefined && { group }) };
}
