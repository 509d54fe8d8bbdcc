import type { Log } from '../../../base/log.ts';
import type { Address } from '../../../connectors/kit/connector.ts';
import type { ProbeResult, Readiness } from '../../health.ts';
import type { Metrics } from '../../metrics.ts';
import type { Json } from '../responses/json.ts';

export interface ProbeOptions {
  readonly metrics: Pick<Metrics, 'contentType' | 'render'>;
  readonly readiness: () => Readiness;
  readonly addresses: () => readonly Address[];
  readonly log: Log;
  readonly version: string;
}

export interface ProbeAnswer {
  readonly status: number;
  readonly type: string;
  readonly body: string;
}

/** Answers the liveness, readiness and metrics paths, which need no token. Returns undefined for any other path. */
export function answerProbe(
  options: ProbeOptions,
  path: string,
): ProbeAnswer | Promise<ProbeAnswer> | undefined {
  switch (path) {
    case '/health':
      return json(200, { status: 'healthy', version: options.version });
    case '/ready':
      return readinessAnswer(options.readiness(), options.addresses());
    case '/ready/consumers':
      return readinessAnswer(options.readiness().consumers, options.addresses());
    case '/metrics':
      return metrics(options);
    default:
      return undefined;
  }
}

function readinessAnswer({ ready, phase, reasons }: ProbeResult, addresses: readonly Address[]): ProbeAnswer {
  return json(ready ? 200 : 503, { ready, phase, reasons, addresses });
}

async function metrics({ metrics: { contentType, render }, log }: ProbeOptions): Promise<ProbeAnswer> {
  try {
    return { status: 200, type: contentType, body: await render() };
  } catch (error) {
    log.error('Failed to collect the metrics for GET /metrics', { error });
    return json(500, { error: 'internal', message: 'internal error' });
  }
}

function json(status: number, body: Json<'Health' | 'Readiness' | 'Error'>): ProbeAnswer {
  return { status, type: 'application/json; charset=utf-8', body: JSON.stringify(body) };
}
