import * as v from 'valibot';
import {
  commaListSetting,
  inDev,
  setting,
  switchSetting,
  textSetting,
  wholeSetting,
} from '../../input/schemas/settings.ts';

const RATE_RULE = 'must be a number from 0 to 1';

export const sampleRate = v.pipe(v.number(RATE_RULE), v.minValue(0, RATE_RULE), v.maxValue(1, RATE_RULE));

export const traceSettings = v.object({
  enable: inDev(
    switchSetting(
      'Record what happens to messages, for `polymq trace` and the console. It can also be turned on while the broker runs.',
    ),
    true,
  ),
  content: inDev(
    switchSetting(
      'Keep the bodies and attributes of traced messages in memory, so that `polymq trace` can search and preview them. The test API always keeps them.',
    ),
    true,
  ),
  channels: commaListSetting(
    v.string(),
    '*',
    'Comma-separated names of the channels whose messages are traced, together with their copies. `*` matches any text.',
  ),
  sampleRate: setting(sampleRate, 1, 'The share of those messages that is traced.'),
  eventsMax: wholeSetting(
    [100, 10_000_000],
    100_000,
    'Events that each node keeps in memory. Above it, the oldest are forgotten.',
  ),
  memoryMaxBytes: wholeSetting(
    [65_536],
    64 * 1024 * 1024,
    'Bytes of memory for these events. Above it, the oldest are forgotten.',
  ),
});

export type TraceSettings = v.InferOutput<typeof traceSettings>;

/** These are OpenTelemetry's standard variables. The export of spans reads the others, such as `OTEL_SERVICE_NAME`, by itself. */
export const otelSettings = v.object({
  exporterOtlpEndpoint: textSetting(
    '',
    'Base URL of an OpenTelemetry collector, such as `http://localhost:4318`. Message events are exported to it as spans.',
  ),
  exporterOtlpTracesEndpoint: textSetting(
    '',
    'The whole URL for spans, in place of the base URL and `/v1/traces`.',
  ),
  exporterOtlpProtocol: textSetting('http/protobuf', '`http/protobuf` or `http/json`.'),
});

export type OtelSettings = v.InferOutput<typeof otelSettings>;
