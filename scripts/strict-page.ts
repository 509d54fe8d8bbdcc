import { readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { format, resolveConfig } from 'prettier';
import type { StrictPoint } from '../src/core/strict/points.js';
import { STRICT_LIMITS } from '../src/core/strict/strict-mode.js';

export const STRICT_PAGE_FILE = join(import.meta.dirname, '../docs/strict-mode.md');

const HEAD = `# Strict mode

<!-- Written by \`npm run generate -- settings\` from the files named strict-points.ts; do not edit. -->

By default, Polymq accepts some things that are probably mistakes, such as a check on a misspelt channel, which can only pass.
In strict mode they fail. Turn it on for new tests, with \`startTestBroker({ strict: true })\`, \`polymq dev --strict\` or
\`STRICT_ENABLE=true\`. A new release may add points to this page.

Without strict mode, the broker warns once for each point and resource, for up to ${STRICT_LIMITS.resourcesMax} resources of a point. The warning is
in the broker's log. With \`startTestBroker\`, it is a process warning of the type \`PolymqWarning\`, which Node.js prints.
The HTTP test API also has it in the field \`warnings\` of each response that it applies to.
`;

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
    '| Point | In strict mode | Otherwise | Source |',
    '| - | - | - | - |',
    ...points
      .filter((point) => point.area === area)
      .map(({ name, rule, otherwise, source }) => `| \`${name}\` | ${rule} | ${otherwise} | ${source} |`),
  ]);
  const style = await resolveConfig(STRICT_PAGE_FILE);
  return format([HEAD, ...sections].join('\n'), { ...style, parser: 'markdown' });
}
