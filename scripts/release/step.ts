import { spawnSync } from 'node:child_process';

export interface PackageFolders {
  /** An empty folder for the finished files. All that the step leaves here is released. */
  readonly output: string;
  /** An empty folder outside the checkout, which the caller removes. */
  readonly scratch: string;
}

/** A Node.js that packages bundle. */
export interface NodeRuntime {
  /** As `process.platform` and `process.arch` name it, such as `darwin-arm64`. */
  readonly platform: string;
  readonly version: string;
  readonly binary: Buffer;
  readonly licence: Buffer;
}

/** The Node.js of each platform. Only a step that calls it causes a download. */
export type Runtimes = () => Promise<readonly NodeRuntime[]>;

/** Builds one package of a release from the current dist/. */
export interface PackageStep {
  /** Its name in `npm run release -- NAME`. */
  readonly name: string;
  /** The toolchain that this machine lacks, such as "Maven". The step is then skipped. */
  missing(): string | undefined;
  /** Throws if the build fails. */
  build(folders: PackageFolders, runtimes: Runtimes): void | Promise<void>;
}

const TOOL_MS_MAX = 900_000;
const OUTPUT_BYTES_MAX = 64 * 1024 * 1024;
/** On Windows these are batch files, which only a shell can start. */
const BATCH_FILES = ['npm', 'mvn'];

/** Runs a program and returns its standard output. If it fails, the error has all that it printed. */
export function runTool(cwd: string, command: readonly string[], env: NodeJS.ProcessEnv = {}): string {
  const [program = '', ...args] = command;
  const options = {
    cwd,
    env: { ...process.env, ...env },
    encoding: 'utf8',
    timeout: TOOL_MS_MAX,
    maxBuffer: OUTPUT_BYTES_MAX,
  } as const;
  const { status, error, stdout, stderr } =
    process.platform === 'win32' && BATCH_FILES.includes(program)
      ? spawnSync([program, ...args.map((one) => `"${one}"`)].join(' '), { ...options, shell: true })
      : spawnSync(program, args, options);
  if (status === 0) return stdout;
  throw new Error(`\`${command.join(' ')}\` failed:\n${error?.message ?? stdout + stderr}`);
}

/** The tool's `name`, unless its command prints a major version of at least `least`. */
export function missingTool(name: string, command: string, least: number): string | undefined {
  try {
    const major = /(\d+)(\.|\s*$)/.exec(runTool(import.meta.dirname, [command, '--version']))?.[1];
    return Number(major) >= least ? undefined : name;
  } catch {
    return name;
  }
}
