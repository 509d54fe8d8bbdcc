import { hasLostCode } from '../base/lazy-code.ts';

const LOST_CODE =
  'a part of the program could not be loaded, because no file descriptor was free. Raise the limit of open files, and restart the broker';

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
 * outage: consumers are what ends the alarm, so a load balancer must keep sending them to the node. Nor is code that
 * could not be loaded, because the other protocols still work.
 */
export function readiness(phase: Phase, resourceAlarm: string | undefined, outage?: string): Readiness {
  const sends = probeResult(phase, 'sends are refused', resourceAlarm);
  return {
    ...(hasLostCode() ? { ready: false, phase, reasons: [...sends.reasons, LOST_CODE] } : sends),
    consumers: probeResult(phase, 'consumers cannot be served', outage),
  };
}

function probeResult(phase: Phase, effect: string, cause: string | undefined): ProbeResult {
  const reasons: string[] = [];
  if (phase !== 'serving') reasons.push(`the broker is ${phase}`);
  if (cause !== undefined) reasons.push(`${effect}: ${cause}`);
  return { ready: reasons.length === 0, phase, reasons };
}
