import * as v from 'valibot';
import { inDev, onLoopback, commaListSetting } from '../../input/schemas/settings.ts';
import { parseAllowList } from './allow-list.ts';

/** The setting that lists the hosts that the broker may call. `what` completes "Hosts that" in its description. */
export function allowListSetting(what: string, devDefault = 'loopback,private') {
  const list = commaListSetting(
    v.pipe(
      v.string(),
      v.check(
        (text) => parseAllowList(text) !== undefined,
        'must be a comma-separated list of host names, IP addresses and networks',
      ),
    ),
    'public,private',
    `Comma-separated hosts that ${what}: \`public\`, \`private\`, \`loopback\`, \`*\` (all three), host names ` +
      '(`hooks.example.com`, `*.example.com`), IP addresses and networks (`10.1.0.0/16`). Link-local and cloud metadata addresses must be listed explicitly.',
  );
  return inDev(onLoopback(list, 'public,private,loopback'), devDefault);
}
