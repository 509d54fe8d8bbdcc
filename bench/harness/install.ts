import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PEERS } from './paths.ts';

const INSTALL_MS_MAX = 900_000;
const ERROR_CHARACTERS_MAX = 300;
const MAVEN_COPY = 'org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies';

/** A program that the benchmark downloads on first use. */
export interface Package {
  /** Name with the exact version. It is also the name of the folder. */
  readonly id: string;
  /** What the installation needs, for the message when it fails. */
  readonly needs: string;
  /** Fills the empty `folder`, or throws. */
  install(folder: string): void;
}

/** A failed installation is not repeated in the same run. */
const failures = new Map<string, string>();

export function folderOf({ id }: Package): string {
  return join(PEERS, id);
}

/** Installs a package unless it is there. Returns why it is unavailable, or undefined. */
export function ensureInstalled(wanted: Package): string | undefined {
  const { id, needs } = wanted;
  const folder = folderOf(wanted);
  // Written last, so that an interrupted installation starts again.
  const complete = `${folder}.installed`;
  if (existsSync(complete) && existsSync(folder)) return undefined;
  if (failures.has(id)) return failures.get(id);
  console.log(`Installing ${id} into .cache/bench/peers`);
  try {
    for (const path of [complete, folder]) rmSync(path, { recursive: true, force: true });
    mkdirSync(folder, { recursive: true });
    wanted.install(folder);
    writeFileSync(complete, '');
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    failures.set(id, `cannot install ${id} (${reason}). Install ${needs}, and run the benchmark again`);
  }
  return failures.get(id);
}

/** Runs one step of an installation in `cwd`, and throws with the end of its output if it fails. */
export function runInstaller(
  cwd: string,
  [command, ...args]: readonly [string, ...string[]],
  env: Readonly<Record<string, string>> = {},
): void {
  const result = spawnSync(command, args, {
    cwd,
    env: { ...process.env, ...env },
    encoding: 'utf8',
    timeout: INSTALL_MS_MAX,
  });
  if (result.status === 0) return;
  const output = result.error?.message ?? `${result.stdout}${result.stderr}`;
  throw new Error(`${command} failed: ${output.replaceAll(/\s+/g, ' ').trim().slice(-ERROR_CHARACTERS_MAX)}`);
}

/** Each is `group:artifact:version`. */
type Coordinates = readonly [string, ...string[]];

/** Maven artifacts with their dependencies. The first one names the package. */
export function mavenPackage(...coordinates: Coordinates): Package {
  const dependencies = coordinates.map((one) => {
    const [group = '', artifact = '', version = ''] = one.split(':');
    return `<dependency><groupId>${group}</groupId><artifactId>${artifact}</artifactId><version>${version}</version></dependency>`;
  });
  const project = `<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>polymq</groupId><artifactId>bench</artifactId><version>1</version>
  <dependencies>${dependencies.join('')}</dependencies>
</project>\n`;
  return {
    id: coordinates[0].split(':').slice(1).join('-'),
    needs: 'Java 25 and Maven 3.10 or later',
    install: (folder) => {
      writeFileSync(join(folder, 'pom.xml'), project);
      runInstaller(folder, ['mvn', '--batch-mode', '--quiet', MAVEN_COPY, '-DoutputDirectory=lib']);
    },
  };
}

/** Returns the Java class path of Maven artifacts, which are downloaded on first use. Throws if that fails. */
export function mavenClassPath(...coordinates: Coordinates): string {
  const artifact = mavenPackage(...coordinates);
  const failure = ensureInstalled(artifact);
  if (failure !== undefined) throw new Error(failure);
  return join(folderOf(artifact), 'lib', '*');
}
