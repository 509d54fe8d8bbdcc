import type { TraceRule } from './selection.ts';
import type { Trace } from './traces.ts';

/** Says why events may be missing. */
export function warningsOf(
  { events, forgotten, unreachableNodes }: Trace,
  rule: TraceRule,
): readonly string[] {
  const warnings: string[] = [];
  if (!rule.enable)
    warnings.push(
      'Tracing is off. Turn it on with `polymq trace --enable`, or start with TRACE_ENABLE=true.',
    );
  else if (events.length === 0 && (rule.sampleRate < 1 || !rule.channels.includes('*')))
    warnings.push(
      `Only ${rule.sampleRate * 100} % of the messages on ${rule.channels.join(', ')} are traced.`,
    );
  if (forgotten !== undefined && forgotten.until >= (events[0]?.at ?? 0))
    warnings.push(
      `Events up to ${new Date(forgotten.until).toISOString()} have been forgotten. ` +
        'To keep more, raise TRACE_EVENTS_MAX and TRACE_MEMORY_MAX_BYTES.',
    );
  if (unreachableNodes > 0)
    warnings.push(`${unreachableNodes} of the cluster's nodes did not answer, so their events are missing.`);
  return warnings;
}
