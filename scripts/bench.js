// `npm run bench`: builds Polymq if dist/ is out of date, compiles the benchmark, and runs it.
import { copyFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build, stop } from 'esbuild';
import { compile, isBuilt, root } from './compile.js';

const needsDist = !process.argv.some((argument) => /^--(agree|build|help|publish-from)(=|$)/.test(argument));
if (needsDist && !isBuilt() && !compile()) process.exit(1);

// The load generators run as plain JavaScript, so that no loader shares their core. The core measurements import src/.
const entryPoints = ['bench', 'src', 'test/support/history'].flatMap((folder) =>
  readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
    .filter((name) => /\.[jt]s$/.test(name) && !/\.(test|d)\.ts$/.test(name))
    .map((name) => join(root, folder, name)),
);
// The minimal AMQP 1.0 and Kafka clients are those of the tests.
for (const name of ['amqp10-wire.ts', 'amqp10-links.ts', 'kafka-wire.ts'])
  entryPoints.push(join(root, 'test/support/protocol-helpers', name));
entryPoints.push(join(root, 'scripts/build-release.ts'), join(root, 'test/support/harness/free-port.ts'));
entryPoints.push(join(root, 'scripts/formatted.ts'));
const outdir = join(root, '.cache/bench/build');
await build({ entryPoints, outdir, outbase: root, format: 'esm', platform: 'node', target: 'node26' });
await stop();
// scripts/formatted.ts reads it.
copyFileSync(join(root, '.oxfmtrc.json'), join(outdir, '.oxfmtrc.json'));
await import(pathToFileURL(join(outdir, 'bench/run.js')).href);
