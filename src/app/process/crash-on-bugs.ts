import type { Log } from '../../base/log.js';
import { containConnectionErrors } from '../../transport/net/connection-scope.js';

/** A bug must not leave a broker that answers wrongly. Unless it affects only one connection, crash and say why: the store is crash-safe. */
export function crashOnBugs(log: Log): void {
  containConnectionErrors((what, error) => {
    log.error(what, { error });
    process.exit(1);
  });
}
