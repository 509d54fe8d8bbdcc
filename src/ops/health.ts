export type Phase = 'starting' | 'serving' | 'draining' | 'stopped';

/** The answer of one readiness probe. */
export interface ProbeResult {
  readonly ready: boolean;
  readonly phase: Phase;
  /** Why the node is not ready; empty when it is. */
  readonly reasons: readonly string[];
}

/** Whether the node accepts messages (`GET /ready`), and whether it serves consumers (`GET /ready/consumers`). */
export interface Readiness extends ProbeResult {
  readonly consumers: ProbeResult;
}

/**
 * `resourceAlarm` says why sends are refused, and `outage` why consumers cannot be served. A disk or memory alarm is not an
 * outage: consumers are what ends the alarm, so a load balancer must keep sending them to the node.
 */
export function readiness(phase: Phase, resourceAlarm: string | undefined, outage?: string): Readiness {
  return {
    ...probeResult(phase, 'sends are refused', resourceAlarm),
    consumers: probeResult(phase, 'consumers cannot be served', outage),
  };
}

function probeResult(phase: Phase, effect: string, cause: string | undefined): ProbeResult {
  const reasons: string[] = [];
  if (phase !== 'serving') reasons.push(`the broker is ${phase}`);
  if (cause !== undefined) reasons.push(`${effect}: ${cause}`);
  return { ready: reasons.length === 0, phase, reasons };
}
