import * as v from 'valibot';
import { commaListSetting, inDev, switchSetting } from '../../input/schemas/settings.ts';
import { splitPoints } from '../../core/strict/selection.ts';
import { closestName } from '../../input/files/suggest.ts';
import { STRICT_POINT_NAMES } from './gen/strict-names.ts';

export const testApiSettings = v.object({
  enable: inDev(
    switchSetting(
      'Serves the routes under `/api/v1/test`, which delete all messages, move the clock and inject faults. ' +
        'Never turn it on in production. It is not available in a cluster.',
    ),
    true,
  ),
});

export const strictSettings = v.object({
  enable: switchSetting(
    'Strict mode: refuses requests that the real service refuses. Otherwise they get a warning. `--strict` is short for it.',
  ),
  points: commaListSetting(
    v.string(),
    '',
    'Comma-separated [points of strict mode](strict-mode.md#choose-points) to add or remove: `NAME` enforces one, also without `STRICT_ENABLE`, and `-NAME` turns one off.',
  ),
});

/** Former points, whose rules now always hold. A list that enforces one gets what it asks for, and none can be turned off. */
const ALWAYS_ENFORCED: readonly string[] = [
  'inapplicable-fault',
  'ineffective-fault',
  'mqtt-system-topic',
  'servicebus-scheduled-duplicate',
  'text-without-schema',
  'unknown-channel',
  'untraced-property',
];

/** One line for each entry of `STRICT_POINTS` that names no point. */
export function strictPointProblems(isStrict: boolean, points: string): readonly string[] {
  return splitPoints(points).flatMap((entry) => {
    const name = entry.replace(/^-/, '');
    if (STRICT_POINT_NAMES.includes(name)) return [];
    // In strict mode, the word asks for what holds anyway.
    if (entry === 'all')
      return isStrict
        ? []
        : "STRICT_POINTS takes the names of single points. For all points, remove 'all' and turn on strict mode, with STRICT_ENABLE=true or --strict";
    if (ALWAYS_ENFORCED.includes(name))
      return entry === name
        ? []
        : `STRICT_POINTS: the rule ${name} always holds, and cannot be turned off. Remove '${entry}'`;
    const closest = closestName(name, STRICT_POINT_NAMES);
    const advice =
      closest === undefined
        ? 'Use NAME or -NAME, with the names in docs/strict-mode.md'
        : `Did you mean ${closest}?`;
    return `STRICT_POINTS: '${entry}' is not a point of strict mode. ${advice}`;
  });
}
