import type { Log } from '../../base/log.js';

/** A bug must not leave a broker that answers wrongly: the store is crash-safe, so crash and say why. */
export function crashOnBugs(log: Log): void {
  const crash = (what: string) => (error: unknown) => {
    log.error(what, { error });
    process.exit(1);
  };
  process.on('uncaughtException', crash('uncaught exception'));
  process.on('unhandledRejection', crash('unhandled rejection'));
}
