import type { Clock } from './clock.ts';
import type { Log } from './log.ts';

/** Clients decide how often they are refused, so each setting is logged at most this often. */
const INTERVAL_MS = 10_000;

const lastLogged = new WeakMap<Log, Map<string, number>>();

/** Logs which setting caused a refusal. For answers that cannot name it: a closed socket, or a text that clients know from another server. */
export function logRefusal(
  { log, clock }: { readonly log: Log; readonly clock: Clock },
  setting: string,
  reason: string,
): void {
  const times = lastLogged.get(log) ?? new Map<string, number>();
  const now = clock.now();
  if (now < (times.get(setting) ?? -Infinity) + INTERVAL_MS) return;
  lastLogged.set(log, times.set(setting, now));
  log.warn(`Refused a client because of the setting ${setting}`, { setting, reason });
}
