import type { Log } from '../../../base/log.ts';
import { quoted } from '../wire/errors.ts';
import type { Connection } from './connection.ts';

/** Clients choose what they ask for, so only this many features are logged. */
const LOGGED_MAX = 100;

const logged = new WeakMap<Log, Set<string>>();

/** Logs once that a client wants a feature which Polymq lacks, because many clients only retry. `asked` completes "The client …". */
export function warnUnsupported(
  { context: { log }, login, library }: Connection,
  clientId: string,
  feature: string,
  asked: string,
): void {
  const features = logged.get(log) ?? new Set<string>();
  // A client that has yet to log in must not be able to write to the log.
  if (login.isPending || features.has(feature) || features.size >= LOGGED_MAX) return;
  logged.set(log, features.add(feature));
  log.warn(`The Kafka client ${quoted(clientId)} ${asked}`, { unsupported: feature, library });
}
