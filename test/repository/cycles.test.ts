import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

const SCRIPT = join(import.meta.dirname, '../../scripts/check-cycles.js');

it('reports a cycle of 13 files that only types close, and no cycle of 12', () => {
  const folder = mkdtempSync(join(tmpdir(), 'polymq-cycles-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const [name, size] of Object.entries({ small: 12, large: 13 }))
    for (let i = 0; i < size; i++)
      writeFileSync(
        join(folder, `${name}${i}.ts`),
        `import type { A } from './${name}${(i + 1) % size}.ts';\nimport './small0.js';\n`,
      );
  const { status, stderr } = spawnSync(process.execPath, [SCRIPT, folder], { encoding: 'utf8' });
  expect(status).toBe(1);
  expect(stderr).toContain('These 13 files import each other');
  expect(stderr).not.toMatch(/small\d+\.ts/);
});
