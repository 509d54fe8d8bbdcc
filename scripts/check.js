// `npm run check`: format, lint, types, layer rules, dead code. In two lanes of about the same length.
import { spawn } from 'node:child_process';

/** @param {string[]} scripts of package.json; each runs, whatever became of the one before */
async function inTurn(scripts) {
  for (const script of scripts) {
    const child = spawn(`npm run --silent ${script}`, { shell: true, stdio: 'inherit' });
    await new Promise((resolve) => child.once('close', resolve));
    if (child.exitCode === 0) continue;
    process.stderr.write(`npm run ${script} failed\n`);
    process.exitCode = 1;
  }
}

await Promise.all([
  inTurn(['lint -- --ignore-pattern test/', 'layers', 'unused']),
  inTurn(['format:check', 'types', 'lint:test']),
]);
