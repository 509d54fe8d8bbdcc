// `npm run release [-- [--node FOLDER|URL|local] [--platforms LIST] NAME...]`: builds the packages into release/. It publishes nothing.
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { archive } from './release/archive.ts';
import { buildPackages } from './release/build-packages.ts';
import { dotnetKit } from './release/kits/dotnet.ts';
import { goKit } from './release/kits/go.ts';
import { javaKit } from './release/kits/java.ts';
import { pythonKit } from './release/kits/python.ts';
import { localRuntime, NODE_DOWNLOADS, officialRuntimes, PLATFORMS } from './release/node-runtimes.ts';
import { nodeSupportProblem } from './release/node-support.ts';
import { npmPackage } from './release/npm-package.ts';
import { ROOT, VERSION } from './release/stage.ts';
import { runTool, type NodeRuntime, type PackageStep } from './release/step.ts';

const STEPS: readonly PackageStep[] = [npmPackage, archive, pythonKit, javaKit, goKit, dotnetKit];

function refuse(message: string): never {
  console.error(message);
  process.exit(2);
}

function refuseUnknown(kind: string, given: readonly string[], known: readonly string[]): void {
  const unknown = given.find((name) => !known.includes(name));
  if (unknown !== undefined) refuse(`There is no ${kind} '${unknown}'. The ${kind}s are: ${known.join(' ')}`);
}

function readArguments() {
  try {
    return parseArgs({
      allowPositionals: true,
      options: { node: { type: 'string', default: NODE_DOWNLOADS }, platforms: { type: 'string' } },
    });
  } catch (error) {
    return refuse(
      `${(error as Error).message}\nThe options are --node FOLDER|URL|local and --platforms LIST.`,
    );
  }
}

const { values, positionals: names } = readArguments();
const platforms = [...new Set(values.platforms?.split(',') ?? PLATFORMS)];
const known = STEPS.map(({ name }) => name);
refuseUnknown('package', names, known);
refuseUnknown('platform', platforms, PLATFORMS);
if (values.node === 'local' && values.platforms !== undefined)
  refuse('--node local builds for this platform alone, so it takes no --platforms.');

async function loadRuntimes(): Promise<readonly NodeRuntime[]> {
  const isLocal = values.node === 'local';
  console.log(`Taking Node.js from ${isLocal ? process.execPath : values.node}`);
  const runtimes = isLocal ? [localRuntime()] : await officialRuntimes(values.node, platforms, new Date());
  for (const { platform, version } of runtimes) {
    console.log(`Bundling Node.js ${version} for ${platform}`);
    const problem = nodeSupportProblem(version, new Date());
    if (problem !== undefined) console.warn(`Warning: ${problem}`);
  }
  return runtimes;
}

console.log(`Building Polymq ${VERSION} into release/`);
runTool(ROOT, [process.execPath, 'scripts/build.js']);
const steps = STEPS.filter(({ name }) => names.length === 0 || names.includes(name));
let loaded: Promise<readonly NodeRuntime[]> | undefined;
const { skipped, failed } = await buildPackages(
  steps,
  join(ROOT, 'release'),
  () => (loaded ??= loadRuntimes()),
  console.log,
);
if (skipped.length > 0) console.log(`Skipped: ${skipped.join(', ')}`);
if (failed.length > 0) console.log(`Failed: ${failed.join(', ')}`);
// A package that was asked for by name may not be skipped.
process.exitCode = failed.length > 0 || (names.length > 0 && skipped.length > 0) ? 1 : 0;
