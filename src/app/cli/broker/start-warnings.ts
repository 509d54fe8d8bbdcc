import type { Log } from '../../../base/log.ts';
import { DESCRIPTORS, enabledConnectors } from '../../serving/connectors.ts';
import { SETTINGS, type Config } from '../../settings.ts';

const SWITCH_VARIABLES = SETTINGS.filter(({ key }) =>
  DESCRIPTORS.some(({ switches }) => switches.includes(key)),
).map(({ environment }) => environment);
const NO_CONNECTOR =
  'No connector is enabled, so only the admin API and the console are served. Start with --all to enable every protocol, ' +
  `or set one of these to true: ${SWITCH_VARIABLES.join(', ')}`;

/** What `serve` says before it starts the broker, and `config` before it rehearses that. */
export function warnBeforeStart(config: Config, log: Log): void {
  if (enabledConnectors(config).length === 0) log.warn(NO_CONNECTOR);
}
