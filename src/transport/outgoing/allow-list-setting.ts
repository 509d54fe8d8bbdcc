import * as v from 'valibot';
import { setting } from '../../input/schemas/settings.js';
import { parseAllowList } from './allow-list.js';

/** The setting that lists the hosts that the broker may call. `who` names the feature in its description. */
export function allowListSetting(who: string, action = 'deliver to') {
  return setting(
    v.pipe(
      v.string(),
      v.check(
        (text) => parseAllowList(text) !== undefined,
        'must be a comma-separated list of host names, IP addresses and networks',
      ),
    ),
    'public,private,loopback',
    `Comma-separated hosts that ${who} may ${action}: \`public\`, \`private\`, \`loopback\`, \`*\` (all three), host names ` +
      '(`hooks.example.com`, `*.example.com`), IP addresses and networks (`10.1.0.0/16`). Link-local and cloud metadata addresses must be listed explicitly.',
  );
}
