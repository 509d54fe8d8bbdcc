// OpenTelemetry's standard variables for sampling, batches and limits. Its trace SDK takes these only as options.
import { getNumberFromEnv, getStringFromEnv } from '@opentelemetry/core';
import {
  AlwaysOffSampler,
  AlwaysOnSampler,
  ParentBasedSampler,
  TraceIdRatioBasedSampler,
  type BatchSpanProcessorOptions,
  type Sampler,
  type SpanLimits,
} from '@opentelemetry/sdk-trace';

const PARENT_BASED = 'parentbased_';

/** A missing or unknown sampler follows the producer's decision, and samples every message that has none. */
export function samplerFromVariables(): Sampler {
  const name = getStringFromEnv('OTEL_TRACES_SAMPLER') ?? '';
  const root = name.startsWith(PARENT_BASED) ? samplerNamed(name.slice(PARENT_BASED.length)) : undefined;
  return samplerNamed(name) ?? new ParentBasedSampler({ root: root ?? new AlwaysOnSampler() });
}

function samplerNamed(name: string): Sampler | undefined {
  if (name === 'always_on') return new AlwaysOnSampler();
  if (name === 'always_off') return new AlwaysOffSampler();
  if (name !== 'traceidratio') return undefined;
  const ratio = getNumberFromEnv('OTEL_TRACES_SAMPLER_ARG') ?? 1;
  return new TraceIdRatioBasedSampler(ratio < 0 || ratio > 1 ? 1 : ratio);
}

export function batchOptionsFromVariables(): Omit<BatchSpanProcessorOptions, 'exporter'> {
  return numbersOf({
    maxExportBatchSize: ['OTEL_BSP_MAX_EXPORT_BATCH_SIZE'],
    maxQueueSize: ['OTEL_BSP_MAX_QUEUE_SIZE'],
    scheduledDelayMillis: ['OTEL_BSP_SCHEDULE_DELAY'],
    exportTimeoutMillis: ['OTEL_BSP_EXPORT_TIMEOUT'],
  });
}

export function spanLimitsFromVariables(): SpanLimits {
  return numbersOf({
    attributeCountLimit: ['OTEL_SPAN_ATTRIBUTE_COUNT_LIMIT', 'OTEL_ATTRIBUTE_COUNT_LIMIT'],
    attributeValueLengthLimit: [
      'OTEL_SPAN_ATTRIBUTE_VALUE_LENGTH_LIMIT',
      'OTEL_ATTRIBUTE_VALUE_LENGTH_LIMIT',
    ],
    linkCountLimit: ['OTEL_SPAN_LINK_COUNT_LIMIT'],
    eventCountLimit: ['OTEL_SPAN_EVENT_COUNT_LIMIT'],
    attributePerEventCountLimit: ['OTEL_SPAN_ATTRIBUTE_PER_EVENT_COUNT_LIMIT'],
    attributePerLinkCountLimit: ['OTEL_SPAN_ATTRIBUTE_PER_LINK_COUNT_LIMIT'],
  });
}

/** Gives each option the first of its variables that holds a number. An option without one is left out. */
function numbersOf<Option extends string>(
  variables: Record<Option, readonly string[]>,
): Partial<Record<Option, number>> {
  const options: Partial<Record<Option, number>> = {};
  for (const [option, names] of Object.entries<readonly string[]>(variables)) {
    const value = names.map(getNumberFromEnv).find((one) => one !== undefined);
    if (value !== undefined) options[option as Option] = value;
  }
  return options;
}
