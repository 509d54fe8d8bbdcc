import { readdirSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import { expect, it } from 'vitest';
import { DROP_REASONS } from '../../src/core/drop-reasons.ts';
import { RULES } from '../support/deploy-files/monitoring.ts';

const ROOT = join(import.meta.dirname, '../..');
const REASONS = Object.entries(DROP_REASONS);

it('lists every reason for a drop in the manual', () => {
  const manual = readFileSync(join(ROOT, 'docs/reference/metrics.md'), 'utf8');
  const rows = [...manual.matchAll(/^\| `([\w-]+)` +\| (\S+) +\| (yes|no|info) /gm)].map((row) =>
    row.slice(1),
  );
  expect(rows).toEqual(
    REASONS.map(([name, { event, isChosen }]) => [
      name,
      expect.stringMatching(`${event}|none`),
      name === 'unrouted' ? 'info' : isChosen ? 'no' : 'yes',
    ]),
  );
});

it('alerts on the reasons that nobody chose', () => {
  const names = REASONS.flatMap(([name, { isChosen }]) => (isChosen ? [] : name));
  expect(RULES.find(({ alert }) => alert === 'PolymqMessagesDropped')?.expr).toContain(
    `reason=~"${names.join('|')}"`,
  );
});

it('traces a drop apart from its count only where the count is known to be made', () => {
  const callers = readdirSync(join(ROOT, 'src'), { recursive: true, encoding: 'utf8' }).filter(
    (file) =>
      /(?<!\.test)\.ts$/.test(file) &&
      readFileSync(join(ROOT, 'src', file), 'utf8').includes('.traceCountedDrop('),
  );
  expect(callers.map((file) => file.replaceAll(sep, '/')).sort()).toEqual([
    'connectors/kafka/tracing/record-events.ts',
    'core/log/rewind-report.ts',
    'core/ports/observer.ts',
    'core/queue/reports/deliveries.ts',
    'core/queue/reports/drops.ts',
    'core/queue/reports/enqueues.ts',
  ]);
});
