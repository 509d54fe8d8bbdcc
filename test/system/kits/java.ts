import { readdirSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { buildJar } from '../../../scripts/release/kits/java.ts';
import { program } from '../../support/harness/foreign.ts';
import { KIT_JARS } from '../../support/harness/sdks.ts';
import { runtimes, type Project } from './workspace.ts';

/** Builds the jar and compiles the project against it. Returns the command that starts Java with both. */
export async function installJar(project: Project, libraries: string): Promise<string[]> {
  const jar = buildJar(project.folders, project.payload, runtimes(), KIT_JARS.build.jars);
  const classPath = ['-cp', ['classes', jar, join(libraries, '*')].join(delimiter)];
  const sources = readdirSync(project.path).filter((name) => name.endsWith('.java'));
  await project.build(['javac', '-proc:none', '-d', 'classes', ...classPath, ...sources]);
  return [program('java', '')!, ...classPath];
}
