import { ExportResultCode, getBooleanFromEnv, getStringFromEnv } from '@opentelemetry/core';
import {
  detectResources,
  defaultResource,
  resourceAttributesEnvDetector,
  resourceFromAttributes,
  serviceNameEnvDetector,
} from '@opentelemetry/resources';
import { BatchSpanProcessor, TracerProvider, type SpanExporter } from '@opentelemetry/sdk-trace';
import { describeError } from '../../core/errors.ts';
import type { Log } from '../../base/log.ts';
import type { ChannelPrefix } from '../../connectors/kit/channel-prefixes.ts';
import type { MessageEvents } from '../../core/ports/observer.ts';
import type { OtelSettings } from '../config/trace.ts';
import {
  batchOptionsFromVariables,
  samplerFromVariables,
  spanLimitsFromVariables,
} from './span-variables.ts';
import { spanObserver } from './spans.ts';

/** How long one export may take with its retries. An unreachable collector delays a stop by this much. */
const EXPORT_TIMEOUT_MS = 3_000;

interface SpanExportParts {
  readonly settings: OtelSettings;
  readonly events: MessageEvents;
  readonly prefixes: readonly ChannelPrefix[];
  readonly version: string;
  readonly log: Log;
}

/**
 * Exports message events as spans, and returns the function that flushes and stops. Platforms set these variables for every
 * program they run, so a value that cannot be used is a warning and never stops the broker.
 */
export async function startSpanExport(parts: SpanExportParts): Promise<() => Promise<void>> {
  const { settings, events, prefixes, version, log } = parts;
  const isTurnedOff =
    getBooleanFromEnv('OTEL_SDK_DISABLED') || getStringFromEnv('OTEL_TRACES_EXPORTER') === 'none';
  const exporter = isTurnedOff ? undefined : await openExporter(settings, log);
  if (exporter === undefined) return () => Promise.resolve();

  const provider = new TracerProvider({
    resource: defaultResource()
      .merge(resourceFromAttributes({ 'service.name': 'polymq', 'service.version': version }))
      .merge(detectResources({ detectors: [resourceAttributesEnvDetector, serviceNameEnvDetector] })),
    sampler: samplerFromVariables(log),
    spanLimits: spanLimitsFromVariables(log),
    spanProcessors: [
      new BatchSpanProcessor({ exporter: loggingFailures(exporter, log), ...batchOptionsFromVariables(log) }),
    ],
  });
  const detach = events.attach(spanObserver(provider.getTracer('polymq', version), prefixes));
  return async () => {
    detach();
    // A failed export has been logged.
    await provider.shutdown().catch(() => undefined);
  };
}

async function openExporter(settings: OtelSettings, log: Log): Promise<SpanExporter | undefined> {
  const url =
    settings.exporterOtlpTracesEndpoint || `${settings.exporterOtlpEndpoint.replace(/\/+$/, '')}/v1/traces`;
  const protocol = getStringFromEnv('OTEL_EXPORTER_OTLP_TRACES_PROTOCOL') ?? settings.exporterOtlpProtocol;
  const options = {
    url,
    ...(getStringFromEnv('OTEL_EXPORTER_OTLP_TIMEOUT') === undefined && { timeoutMillis: EXPORT_TIMEOUT_MS }),
  };
  if (!/^https?:\/\//.test(url) || !URL.canParse(url))
    log.warn('No spans are exported, because OTEL_EXPORTER_OTLP_ENDPOINT is not an http:// or https:// URL');
  else if (protocol === 'http/protobuf')
    return new (await import('@opentelemetry/exporter-trace-otlp-proto')).OTLPTraceExporter(options);
  else if (protocol === 'http/json')
    return new (await import('@opentelemetry/exporter-trace-otlp-http')).OTLPTraceExporter(options);
  else
    log.warn(
      `No spans are exported, because the OTLP protocol '${protocol}' is not supported. ` +
        "Set OTEL_EXPORTER_OTLP_PROTOCOL to http/protobuf, and use the collector's HTTP port (usually 4318)",
    );
  return undefined;
}

/** Logs when exports begin to fail and when they work again. The SDK itself is silent. */
function loggingFailures(exporter: SpanExporter, log: Log): SpanExporter {
  let isFailing = false;
  return {
    export: (spans, done) =>
      exporter.export(spans, (result) => {
        const hasFailed = result.code !== ExportResultCode.SUCCESS;
        if (hasFailed && !isFailing)
          log.warn(
            'Failed to export spans to OTEL_EXPORTER_OTLP_ENDPOINT. They are dropped until it works again',
            {
              reason: result.error && describeError(result.error),
            },
          );
        if (!hasFailed && isFailing) log.info('Exporting spans works again');
        isFailing = hasFailed;
        done(result);
      }),
    shutdown: () => exporter.shutdown(),
  };
}
