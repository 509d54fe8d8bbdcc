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
import type { Log } from '../../base/log.ts';

const SAMPLER = 'OTEL_TRACES_SAMPLER';
const RATIO = 'OTEL_TRACES_SAMPLER_ARG';
const PARENT_BASED = 'parentbased_';

/** The default sampler follows the producer's decision, and samples every message that has none. */
export function samplerFromVariables(log: Log): Sampler {
  const name = getStringFromEnv(SAMPLER) ?? `${PARENT_BASED}always_on`;
  const isParentBased = name.startsWith(PARENT_BASED);
  const root = samplerNamed(isParentBased ? name.slice(PARENT_BASED.length) : name, log);
  if (root !== undefined) return isParentBased ? new ParentBasedSampler({ root }) : root;
  warnOfIgnored(
    SAMPLER,
    `always_on, always_off or traceidratio, with or without ${PARENT_BASED} in front`,
    log,
  );
  return new ParentBasedSampler({ root: new AlwaysOnSampler() });
}

function samplerNamed(name: string, log: Log): Sampler | undefined {
  if (name === 'always_on') return new AlwaysOnSampler();
  if (name === 'always_off') return new AlwaysOffSampler();
  if (name !== 'traceidratio') return undefined;
  const ratio = Number(getStringFromEnv(RATIO) ?? 1);
  if (ratio >= 0 && ratio <= 1) return new TraceIdRatioBasedSampler(ratio);
  warnOfIgnored(RATIO, 'a number from 0 to 1', log);
  return new TraceIdRatioBasedSampler(1);
}

export function batchOptionsFromVariables(log: Log): Omit<BatchSpanProcessorOptions, 'exporter'> {
  return numbersOf(log, {
    maxExportBatchSize: ['OTEL_BSP_MAX_EXPORT_BATCH_SIZE'],
    maxQueueSize: ['OTEL_BSP_MAX_QUEUE_SIZE'],
    scheduledDelayMillis: ['OTEL_BSP_SCHEDULE_DELAY'],
    exportTimeoutMillis: ['OTEL_BSP_EXPORT_TIMEOUT'],
  });
}

export function spanLimitsFromVariables(log: Log): SpanLimits {
  return numbersOf(log, {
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
  log: Log,
  variables: Record<Option, readonly string[]>,
): Partial<Record<Option, number>> {
  const options: Partial<Record<Option, number>> = {};
  for (const [option, names] of Object.entries<readonly string[]>(variables)) {
    const value = names.map((name) => readNumber(name, log)).find((one) => one !== undefined);
    if (value !== undefined) options[option as Option] = value;
  }
  return options;
}

function readNumber(name: string, log: Log): number | undefined {
  const value = getNumberFromEnv(name);
  if (value === undefined && getStringFromEnv(name) !== undefined) warnOfIgnored(name, 'a number', log);
  return value;
}

function warnOfIgnored(name: string, expected: string, log: Log): void {
  log.warn(`The export of spans ignores ${name}=${getStringFromEnv(name)}. Set it to ${expected}`);
}
