import { readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { formatted } from './formatted.ts';
import type { StrictPoint } from '../src/core/strict/points.ts';
import { STRICT_LIMITS } from '../src/core/strict/strict-mode.ts';

export const STRICT_PAGE_FILE = join(import.meta.dirname, '../docs/strict-mode.md');
export const STRICT_NAMES_FILE = join(import.meta.dirname, '../src/ops/config/gen/strict-names.ts');

const HEAD = `# Strict mode

<!-- Written by \`npm run generate -- settings\` from the files named strict-points.ts; do not edit. -->

By default, Polymq accepts some requests that AWS, Azure, Google, RabbitMQ or Kafka would refuse, so a test can pass and the deployment fail.
In strict mode such a request gets the real service's error. Turn it on for new tests. A new release may add rules, so a test that the real service would fail can begin to fail here too.

| Where | How to turn it on |
| - | - |
| The command line | \`polymq dev --strict\`, \`polymq exec --strict -- COMMAND\` |
| A container or a configuration file | \`STRICT_ENABLE=true\`, \`strict: { enable: true }\` |
| Node.js | \`startTestBroker({ strict: true })\` |
| [The kits for other languages](reference/test-reference.md#kits-for-other-languages) | It is on by default |

## Choose points

Each rule below is a point with a name. A refusal ends with that name, as in \`(strict point sqs-purged-recently)\`. Where the protocol's
error has no text, the log has the name. \`STRICT_POINTS\`, or \`strict: { points: [...] }\` in a file, switches single points:

\`\`\`sh
STRICT_POINTS=sns-filter-keys,-sqs-purged-recently polymq dev --strict
\`\`\`

Strict mode enforces every point except those marked "warning", where the real service accepts the request, at least in one of its tiers, or the source is unclear.
\`NAME\` enforces a point, also without strict mode. \`-NAME\` turns a point into a warning, wherever it stands in the list. Some points change the default of a [setting](settings.md). An empty "Otherwise" below means that Polymq accepts the request.

## See what would fail

At a point that is not enforced, the broker remembers what it would have refused, with the rule and the resource, for up to ${STRICT_LIMITS.resourcesMax} resources of a point.

- \`polymq exec\` prints the list when its command ends. This does not change the exit code.
- The [console](console.md) has it under Strict mode, and the [admin API](reference/admin-api.md) at \`GET /api/v1/strict\`. Each node of a cluster has its own list, which lasts until it stops.
- The log has one warning for each point and resource. With \`startTestBroker\`, that is a process warning of the type \`PolymqWarning\`, which Node.js prints.
- The HTTP test API has it in the field \`warnings\` of each response that it applies to.
`;

/** What the reader expects of a point that is not enforced, so the tables leave it out. */
const ACCEPTED = 'It is accepted.';

const SOURCE = join(import.meta.dirname, '../src');

/** The whole table: every row that a file named `strict-points.ts` exports. */
export async function allStrictPoints(): Promise<StrictPoint[]> {
  const files = readdirSync(SOURCE, { recursive: true, encoding: 'utf8' }).filter(
    (file) => basename(file) === 'strict-points.ts',
  );
  const points: StrictPoint[] = [];
  for (const file of files.sort()) {
    const areas: Record<string, Record<string, StrictPoint>> = await import(
      pathToFileURL(join(SOURCE, file)).href
    );
    for (const name of Object.keys(areas).sort()) points.push(...Object.values(areas[name]!));
  }
  return points;
}

/** The manual's list of strict mode's points, as Markdown. */
export async function strictPage(): Promise<string> {
  const points = await allStrictPoints();
  const sections = [...new Set(points.map(({ area }) => area))].flatMap((area) => [
    `\n## ${area}\n`,
    '| Point | Rule | Otherwise | Source |',
    '| - | - | - | - |',
    ...points
      .filter((point) => point.area === area)
      .map(
        ({ name, isWarning = false, rule, otherwise, source }) =>
          `| \`${name}\`${isWarning ? ' (warning)' : ''} | ${rule} | ${otherwise === ACCEPTED ? '' : otherwise} | ${source} |`,
      ),
  ]);
  return formatted(STRICT_PAGE_FILE, [HEAD, ...sections].join('\n'));
}

/** The names as a module, so that checking `STRICT_POINTS` loads no connector. */
export async function strictNames(): Promise<string> {
  return [
    '// Written by `npm run generate -- settings` from the files named strict-points.ts; do not edit.',
    'export const STRICT_POINT_NAMES: readonly string[] = [',
    ...(await allStrictPoints()).map(({ name }) => `  '${name}',`).sort(),
    '];\n',
  ].join('\n');
}
