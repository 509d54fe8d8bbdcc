// `npm run docs [-- --serve]`: builds the manual's site into site/dist. See site/README.md.
import { spawnSync } from 'node:child_process';
import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { preview } from 'vite';
import { stage } from './site/stage.ts';

const ROOT = join(import.meta.dirname, '..');
const SITE = join(ROOT, 'site');

function isInstalled(): boolean {
  const installed = join(SITE, 'node_modules/.package-lock.json');
  const wanted = join(SITE, 'package-lock.json');
  return existsSync(installed) && statSync(installed).mtimeMs >= statSync(wanted).mtimeMs;
}

/** Ends this program if the command fails. The command has then printed why. */
function runInSite(command: string): void {
  const { status } = spawnSync(command, { cwd: SITE, shell: true, stdio: 'inherit' });
  if (status !== 0) process.exit(status ?? 1);
}

const { values: options } = parseArgs({ options: { serve: { type: 'boolean', default: false } } });

const broken = stage(ROOT, join(SITE, 'pages'));
if (broken.length > 0) {
  console.error(`These links lead to no file or no heading:\n${broken.join('\n')}`);
  process.exit(1);
}
if (!isInstalled()) runInSite('npm ci --no-audit --no-fund');
runInSite('npm run --silent build');

if (options.serve) {
  const server = await preview({
    root: SITE,
    configFile: false,
    appType: 'mpa',
    preview: { host: '127.0.0.1' },
  });
  server.printUrls();
} else {
  console.log('The site is in site/dist. To read it, run `npm run docs -- --serve`.');
}
