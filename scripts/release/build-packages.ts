import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { PackageStep, Runtimes } from './step.ts';

export interface Outcome {
  readonly skipped: string[];
  readonly failed: string[];
}

/** Replaces `folder` with the files of these steps and their SHA256SUMS. A step that fails adds no file, and the others still run. */
export async function buildPackages(
  steps: readonly PackageStep[],
  folder: string,
  runtimes: Runtimes,
  print: (line: string) => void,
): Promise<Outcome> {
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  const outcome: Outcome = { skipped: [], failed: [] };
  let checksums = '';
  for (const step of steps) {
    const missing = step.missing();
    if (missing !== undefined) {
      outcome.skipped.push(step.name);
      print(`${step.name}: skipped, because it needs ${missing}`);
      continue;
    }
    try {
      for (const [name, bytes] of await buildFiles(step, runtimes)) {
        writeFileSync(join(folder, name), bytes, { flag: 'wx' });
        checksums += `${createHash('sha256').update(bytes).digest('hex')}  ${name}\n`;
        print(`${step.name}: ${name} (${(bytes.length / 1e6).toFixed(2)} MB)`);
      }
    } catch (error) {
      outcome.failed.push(step.name);
      print(`${step.name}: failed: ${(error as Error).message}`);
    }
  }
  writeFileSync(join(folder, 'SHA256SUMS'), checksums);
  return outcome;
}

async function buildFiles(step: PackageStep, runtimes: Runtimes): Promise<Map<string, Buffer>> {
  const temporary = mkdtempSync(join(tmpdir(), 'polymq-release-'));
  const output = join(temporary, 'output');
  const scratch = join(temporary, 'scratch');
  try {
    mkdirSync(output);
    mkdirSync(scratch);
    await step.build({ output, scratch }, runtimes);
    const names = readdirSync(output).sort();
    if (names.length === 0) throw new Error('it produced no file');
    return new Map(names.map((name) => [name, readFileSync(join(output, name))]));
  } finally {
    rmSync(temporary, { recursive: true, force: true });
  }
}
