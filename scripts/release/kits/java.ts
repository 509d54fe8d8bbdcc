import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { licenceEntry, readEntries, textEntry } from '../entries.ts';
import { embeddedBroker, stagePayload, type Payload } from '../payload.ts';
import { ROOT, VERSION } from '../stage.ts';
import { missingTool, runTool, type NodeRuntime, type PackageFolders, type PackageStep } from '../step.ts';
import { zip } from '../zip.ts';

const PROJECT = join(ROOT, 'kits/java');
const SOURCES = join(PROJECT, 'src/main/java');
const MAVEN_VERSION_MIN = '3.10';
const COPY_DEPENDENCIES = 'org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies';
const JAVAC = [
  'javac',
  '-J-XX:TieredStopAtLevel=1',
  '--release=25',
  '-g',
  '-parameters',
  '-Xlint:all',
  '-Werror',
];

export const javaKit: PackageStep = {
  name: 'java',
  missing: () => missingTool('JDK 25 or later', 'javac', 25) ?? missingMaven(),
  async build(folders, runtimes) {
    const bundled = await runtimes();
    const libraries = join(folders.scratch, 'libraries');
    runTool(PROJECT, ['mvn', '--batch-mode', `-DoutputDirectory=${libraries}`, COPY_DEPENDENCIES]);
    buildJar(folders, stagePayload(folders.scratch), bundled, libraries);
  },
};

function missingMaven(): string | undefined {
  const name = `Maven ${MAVEN_VERSION_MIN} or later`;
  try {
    const version = /Apache Maven ([\d.]+)/.exec(runTool(PROJECT, ['mvn', '--version']))?.[1] ?? '';
    return version.localeCompare(MAVEN_VERSION_MIN, 'en', { numeric: true }) >= 0 ? undefined : name;
  } catch {
    return name;
  }
}

/** Returns the path of the jar. `libraries` is a folder with the dependencies of kits/java/pom.xml. */
export function buildJar(
  { output, scratch }: PackageFolders,
  payload: Payload,
  runtimes: readonly NodeRuntime[],
  libraries: string,
): string {
  const classes = join(scratch, 'classes');
  const jars = readdirSync(libraries).flatMap((name) => (name.endsWith('.jar') ? join(libraries, name) : []));
  const sources = readEntries(SOURCES).map(({ name }) => name);
  runTool(SOURCES, [...JAVAC, '-cp', jars.join(delimiter), '-d', classes, ...sources]);
  const pom = readFileSync(join(PROJECT, 'pom.xml'), 'utf8').replace('<version>0<', `<version>${VERSION}<`);
  const entries = [
    textEntry(
      'META-INF/MANIFEST.MF',
      'Manifest-Version: 1.0',
      'Automatic-Module-Name: polymq.testing',
      `Implementation-Version: ${VERSION}`,
    ),
    // Maven's install-file takes the coordinates from here.
    textEntry('META-INF/maven/polymq/polymq-junit/pom.xml', pom),
    licenceEntry('META-INF'),
    ...readEntries(join(PROJECT, 'src/main/resources')),
    ...readEntries(classes),
    ...embeddedBroker(payload, runtimes, 'polymq/testing/'),
  ];
  const file = join(output, `polymq-junit-${VERSION}.jar`);
  writeFileSync(file, zip(entries, payload.compression));
  return file;
}
