// A part of `npm run test:setup`: installs the vendors' SDKs for Go, Java, Node.js and Python and Kafka's jars, and compiles the Go programs that use them.
import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, rmSync } from 'node:fs';
import { devNull } from 'node:os';
import { dirname, join } from 'node:path';
import { BUILD_ENVIRONMENT } from '../test/support/deploy-files/testing-examples.ts';
import {
  javaWith,
  javaWithAmqp10,
  javaWithAwsSdk,
  javaWithKafka,
  javaWithServiceBus,
  javaWithSpring,
  nodeWith,
  program,
  pythonWithSdk,
} from '../test/support/harness/foreign.ts';
import {
  AMQP10_JARS,
  AVRO_JARS,
  EXAMPLE_JARS,
  GO_PROGRAMS,
  JAVA_SDK,
  KAFKA_JARS,
  KIT_JARS,
  MIRROR_MAKER_JARS,
  PYTHON_SDKS,
  REGISTRY_NODE_CLIENTS,
  RULER_JARS,
  SERVICE_BUS_JARS,
  SERVICE_BUS_JMS_JARS,
  SPRING_JARS,
  type PythonSdk,
} from '../test/support/harness/sdks.ts';

const STEP_MS_MAX = 900_000;
const COPY_DEPENDENCIES = 'org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies';
/** The manual installs the Java kit with it. */
const INSTALL_PLUGIN = 'org.apache.maven.plugins:maven-install-plugin:3.2.0:help';
const extended = process.argv.includes('--extended');

function run(command: string | undefined, args: readonly string[], cwd?: string): boolean {
  if (command === undefined) return false;
  const env = { ...process.env, ...BUILD_ENVIRONMENT };
  return spawnSync(command, args, { cwd, env, stdio: ['ignore', 2, 2], timeout: STEP_MS_MAX }).status === 0;
}

function installPythonSdk(sdk: PythonSdk): boolean {
  if (pythonWithSdk(sdk) !== undefined) return true;
  const { folder, python, requirements, installed } = sdk;
  if (!run(program('python3'), ['-m', 'venv', '--clear', folder])) return false;
  // Python compiles a module at its first import, and CI imports few of them. Some extended tests do not keep the result.
  const options = ['--quiet', '--disable-pip-version-check', ...(extended ? [] : ['--no-compile'])];
  if (!run(python, ['-m', 'pip', 'install', ...options, '-r', requirements])) return false;
  copyFileSync(requirements, installed);
  return true;
}

function installPython(): boolean {
  const { aws, kafka, kubemq, mqtt } = PYTHON_SDKS;
  return (extended ? Object.values(PYTHON_SDKS) : [aws, kafka, kubemq, mqtt])
    .map(installPythonSdk)
    .every(Boolean);
}

function installJars({ project, repository, jars, installed }: typeof JAVA_SDK): boolean {
  rmSync(jars, { recursive: true, force: true });
  const options = [
    '--batch-mode',
    '--quiet',
    // The Spring Boot example depends on Polymq's own kit, which no registry has.
    '-DwithoutKit',
    `-Dmaven.repo.local=${repository}`,
    `-DoutputDirectory=${jars}`,
  ];
  if (!run(program('mvn', ''), [...options, COPY_DEPENDENCIES], project)) return false;
  copyFileSync(join(project, 'pom.xml'), installed);
  return true;
}

function installJava(): boolean {
  const hasKafka = javaWithKafka() !== undefined || installJars(KAFKA_JARS);
  if (!extended) return hasKafka;
  const hasKit = Object.values(KIT_JARS)
    .map((libraries) => javaWith(libraries) !== undefined || installJars(libraries))
    .every(Boolean);
  return [
    hasKafka,
    hasKit,
    javaWith(EXAMPLE_JARS) !== undefined || installJars(EXAMPLE_JARS),
    javaWith(AVRO_JARS) !== undefined || installJars(AVRO_JARS),
    javaWith(MIRROR_MAKER_JARS) !== undefined || installJars(MIRROR_MAKER_JARS),
    javaWithAwsSdk() !== undefined || installJars(JAVA_SDK),
    javaWith(RULER_JARS) !== undefined || installJars(RULER_JARS),
    javaWithAmqp10() !== undefined || installJars(AMQP10_JARS),
    javaWithServiceBus() !== undefined || installJars(SERVICE_BUS_JARS),
    javaWith(SERVICE_BUS_JMS_JARS) !== undefined || installJars(SERVICE_BUS_JMS_JARS),
    javaWithSpring() !== undefined || installJars(SPRING_JARS),
    run(program('mvn', ''), ['--quiet', `-Dmaven.repo.local=${JAVA_SDK.repository}`, INSTALL_PLUGIN]),
  ].every(Boolean);
}

function installGo(): boolean {
  return (extended ? Object.values(GO_PROGRAMS) : [GO_PROGRAMS.kafka])
    .map((folder) => run(program('go', 'version'), ['build', '-buildvcs=false', '-o', devNull, '.'], folder))
    .every(Boolean);
}

function installNodeClients(): boolean {
  if (nodeWith(REGISTRY_NODE_CLIENTS) !== undefined) return true;
  const { manifest, modules, installed } = REGISTRY_NODE_CLIENTS;
  const folder = dirname(modules);
  mkdirSync(folder, { recursive: true });
  copyFileSync(manifest, join(folder, 'package.json'));
  if (!run(program('npm'), ['install', '--no-audit', '--no-fund', '--ignore-scripts'], folder)) return false;
  copyFileSync(manifest, installed);
  return true;
}

for (const [language, install] of Object.entries({
  Python: installPython,
  Java: installJava,
  Go: installGo,
  ...(extended && { 'Node.js': installNodeClients }),
})) {
  console.log(`Installing the SDKs for ${language}`);
  if (!install()) console.log(`Cannot install the SDKs for ${language}. Their tests will be skipped.`);
}
