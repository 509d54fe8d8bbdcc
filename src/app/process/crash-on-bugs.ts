import type { Log } from '../../base/log.ts';
import { containConnectionErrors } from '../../transport/net/connection-scope.ts';

/** A bug must not leave a broker that answers wrongly. Unless it affects only one connection, crash and say why: the store is crash-safe. */
export function crashOnBugs(log: Log): void {
  containConnectionErrors((what, error) => {
    log.error(what, { error });
    process.exit(1);
  });
}
