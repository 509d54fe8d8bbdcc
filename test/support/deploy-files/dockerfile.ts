// Runs a Dockerfile's instructions without a Docker engine: each stage is a folder, and RUN uses this machine's Node.js.
import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, dirname, join, posix } from 'node:path';
import { promisify } from 'node:util';

export interface Instruction {
  readonly name: string;
  /** `--from=build` gives `{ from: 'build' }`. */
  readonly flags: Readonly<Record<string, string>>;
  readonly text: string;
}

export interface Image {
  /** The folder that stands for `/`. */
  readonly root: string;
  readonly workdir: string;
  readonly environment: Readonly<Record<string, string>>;
}

/** Instructions that put nothing into the file system. */
const METADATA = ['LABEL', 'VOLUME', 'USER', 'EXPOSE', 'HEALTHCHECK', 'ENTRYPOINT', 'CMD'];

/** The stages of a Dockerfile, each starting with its FROM. */
export function parseStages(dockerfile: string): readonly (readonly Instruction[])[] {
  const stages: Instruction[][] = [];
  for (const line of dockerfile
    .replace(/^\s*#.*\n/gm, '')
    .replace(/\\\n/g, ' ')
    .split('\n')) {
    const [, name, options = '', text = ''] = /^(\w+)\s+((?:--\S+\s+)*)(.*)$/.exec(line) ?? [];
    if (name === undefined) continue;
    if (name === 'FROM') stages.push([]);
    stages.at(-1)?.push({ name, flags: pairsOf(options.replaceAll('--', '')), text });
  }
  return stages;
}

function pairsOf(text: string): Record<string, string> {
  return Object.fromEntries(
    [...text.matchAll(/([\w-]+)=(\S*)/g)].map(([, key = '', value = '']) => [key, value]),
  );
}

/** Whether `.dockerignore` leaves a path out. The last pattern that matches the path or one of its folders decides. */
export function isIgnored(dockerignore: string, path: string): boolean {
  const patterns = dockerignore.split('\n').filter((line) => line !== '' && !line.startsWith('#'));
  const last = patterns.findLast((pattern) => {
    const source = pattern
      .replace(/^!/, '')
      .replace(/\*\*\/|\*|\./g, (token) => ({ '**/': '(.*/)?', '*': '[^/]*' })[token] ?? '\\.');
    return new RegExp(`^${source}(/|$)`).test(path);
  });
  return last !== undefined && !last.startsWith('!');
}

/** Builds the Dockerfile of `project` below `folder`, and returns its named stages. */
export async function buildStages(project: string, folder: string): Promise<ReadonlyMap<string, Image>> {
  const context = join(folder, 'context');
  copyContext(project, context);
  const roots = new Map<string, string>([['', context]]);
  const images = new Map<string, Image>();
  const stages = parseStages(readFileSync(join(project, 'Dockerfile'), 'utf8'));
  for (const [index, [from, ...instructions]] of stages.entries()) {
    const [parent = '', name] = (from?.text ?? '').split(' AS ');
    if (name === undefined) continue;
    const base = images.get(parent);
    let image: Image = { workdir: '/', environment: {}, ...base, root: join(folder, `stage-${index}`) };
    if (base !== undefined) await promisify(execFile)('cp', ['-al', base.root, image.root]);
    for (const instruction of instructions) image = await apply(instruction, image, roots);
    roots.set(name, image.root);
    images.set(name, image);
  }
  return images;
}

function copyContext(project: string, context: string): void {
  const dockerignore = readFileSync(join(project, '.dockerignore'), 'utf8');
  const visit = (folder: string): void => {
    for (const entry of readdirSync(join(project, folder), { withFileTypes: true })) {
      const path = posix.join(folder, entry.name);
      const isWanted = !isIgnored(dockerignore, path);
      // An ignored folder is entered only when an exception names something in it.
      if (entry.isDirectory() && (isWanted || dockerignore.includes(`!${path}/`))) visit(path);
      else if (isWanted) cpSync(join(project, path), join(context, path));
    }
  };
  visit('');
}

async function apply(step: Instruction, image: Image, roots: ReadonlyMap<string, string>): Promise<Image> {
  const inside = (path: string): string => join(image.root, posix.resolve(image.workdir, path));
  switch (step.name) {
    case 'WORKDIR':
      mkdirSync(inside(step.text), { recursive: true });
      return { ...image, workdir: posix.resolve(image.workdir, step.text) };
    case 'ENV':
      return { ...image, environment: { ...image.environment, ...pairsOf(step.text) } };
    case 'COPY': {
      const from = roots.get(step.flags['from'] ?? '');
      if (from === undefined) throw new Error(`COPY names an unknown stage: ${step.text}`);
      const sources = step.text.split(/\s+/);
      const target = sources.pop() ?? '';
      for (const source of sources) copy(join(from, source), inside(target), target.endsWith('/'));
      return image;
    }
    case 'RUN':
      // This machine's own programs stand in for Debian's packages.
      if (!step.text.startsWith('apt-get ')) await run(step.text, inside('.'), image.environment);
      return image;
    default:
      if (!METADATA.includes(step.name)) throw new Error(`The test cannot run the instruction ${step.name}`);
      return image;
  }
}

function copy(source: string, target: string, isIntoFolder: boolean): void {
  const destination = isIntoFolder && statSync(source).isFile() ? join(target, basename(source)) : target;
  mkdirSync(dirname(destination), { recursive: true });
  cpSync(source, destination, { recursive: true, verbatimSymlinks: true });
}

async function run(command: string, cwd: string, environment: Image['environment']): Promise<void> {
  if (/[\s=>]\//.test(command))
    throw new Error(`RUN with an absolute path would change this machine: ${command}`);
  // `npm run` puts the checkout's own tools on PATH, and the test runner sets NODE_ENV. An image build has neither.
  const path = (process.env['PATH'] ?? '').split(':').filter((folder) => !folder.includes('node_modules'));
  const env = {
    ...process.env,
    PATH: path.join(':'),
    NODE_ENV: undefined,
    npm_config_prefer_offline: 'true',
    // `npm run --silent` would otherwise hide why a step failed.
    npm_config_loglevel: 'error',
  };
  await promisify(execFile)('sh', ['-c', command], { cwd, env: { ...env, ...environment } });
}
