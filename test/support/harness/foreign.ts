import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { isSupportedNats } from '../../../src/app/cluster/safe-nats.ts';
import {
  AMQP10_JARS,
  AVRO_JARS,
  EXAMPLE_JARS,
  GO_PROGRAMS,
  JAVA_SDK,
  KAFKA_JARS,
  KIT_JARS,
  MIRROR_MAKER_JARS,
  SERVICE_BUS_JARS,
  SERVICE_BUS_JMS_JARS,
  SPRING_JARS,
  PYTHON_SDKS,
  REGISTRY_NODE_CLIENTS,
  type PythonSdk,
} from './sdks.ts';

/** Where `npm run test:setup` puts the programs that do not come from Debian. */
export const TOOLS = join(import.meta.dirname, '../../../.cache/tools');

/** The conda environment with the .NET SDK. */
export const DOTNET_PREFIX = join(TOOLS, '../sdks/dotnet');

/** The conda environment with the Mosquitto server. Debian 12 has only 2.0.11. */
export const MOSQUITTO = { version: '2.0.20', prefix: join(TOOLS, '../mosquitto') } as const;

/** The Windows build of Node.js, which the tests run under Wine. */
export const WINDOWS_NODE = join(TOOLS, 'windows/package/bin/node.exe');

/** Node.js for Linux arm64, which the tests run under QEMU. */
export const ARM64_NODE = { version: '26.15.1', path: join(TOOLS, 'arm64/package/bin/node') } as const;
/** Where Debian's cross packages put the C and C++ libraries for arm64. */
const ARM64_LIBRARIES = '/usr/aarch64-linux-gnu';

/** The NATS release that tests use by default. `npm run test:setup` builds it from its Go module. */
export const CURRENT_NATS = {
  version: '2.15.3',
  path: join(TOOLS, 'nats', process.platform === 'win32' ? 'nats-server.exe' : 'nats-server'),
} as const;

/** A client or server that is not an npm package: where it is, or undefined. */
export interface ForeignTool {
  readonly name: string;
  readonly found: string | undefined;
  /** Debian packages that bring it. */
  readonly debianPackages: readonly string[];
}

const known = new Map<string, string | undefined>();

function once(key: string, look: () => string | undefined): string | undefined {
  if (!known.has(key)) known.set(key, look());
  return known.get(key);
}

/**
 * The Python that has `module`, or undefined. Debian's packages belong to /usr/bin/python3, which is often not the first
 * `python3` of the path.
 */
export function pythonWith(module: string): string | undefined {
  return once(`python:${module}`, () =>
    ['python3', '/usr/bin/python3'].find(
      (python) =>
        spawnSync(python, ['-c', `import ${module}`], { stdio: 'ignore', timeout: 20_000 }).status === 0,
    ),
  );
}

/** The Ruby that has a library; Debian's belong to /usr/bin/ruby. */
export function rubyWith(library: string): string | undefined {
  return once(`ruby:${library}`, () =>
    ['/usr/bin/ruby', 'ruby'].find(
      (ruby) =>
        spawnSync(ruby, ['-e', `require '${library}'`], { stdio: 'ignore', timeout: 20_000 }).status === 0,
    ),
  );
}

/** The PHP that has a library of Debian's, by its folder in /usr/share/php. */
export function phpWith(library: string): string | undefined {
  return once(`php:${library}`, () =>
    existsSync(join('/usr/share/php', library, 'autoload.php')) ? program('php') : undefined,
  );
}

/** librabbitmq's command line tools. */
export function amqpTools(): string | undefined {
  return program('amqp-publish', '');
}

/** Go, if the modules of the program in `folder` have been downloaded. */
export function goWithModulesOf(folder: string): string | undefined {
  return once(`go:${folder}`, () => {
    const go = program('go', 'version');
    const options = { cwd: folder, env: { ...process.env, GOPROXY: 'off' }, stdio: 'ignore' } as const;
    const list = ['list', '-buildvcs=false', '-deps', '.'];
    return go !== undefined && spawnSync(go, list, options).status === 0 ? go : undefined;
  });
}

function isCopyOf(copy: string, original: string): boolean {
  return existsSync(copy) && readFileSync(copy).equals(readFileSync(original));
}

/** The Python that has the pinned release of an SDK. */
export function pythonWithSdk({ python, installed, requirements }: PythonSdk): string | undefined {
  return existsSync(python) && isCopyOf(installed, requirements) ? python : undefined;
}

/** Node.js, if the pinned packages have been installed. */
export function nodeWith({ installed, manifest }: typeof REGISTRY_NODE_CLIENTS): string | undefined {
  return isCopyOf(installed, manifest) ? process.execPath : undefined;
}

/** Java, if the pinned release of Amazon's SDK has been downloaded. */
export function javaWithAwsSdk(): string | undefined {
  return isCopyOf(JAVA_SDK.installed, join(JAVA_SDK.project, 'pom.xml')) ? program('java', '') : undefined;
}

/** Java, if the pinned release of Apache Kafka has been downloaded. */
export function javaWithKafka(): string | undefined {
  return isCopyOf(KAFKA_JARS.installed, join(KAFKA_JARS.project, 'pom.xml'))
    ? program('java', '')
    : undefined;
}

/** Java, if the pinned release of Microsoft's SDK for Service Bus has been downloaded. */
export function javaWithServiceBus(): string | undefined {
  return isCopyOf(SERVICE_BUS_JARS.installed, join(SERVICE_BUS_JARS.project, 'pom.xml'))
    ? program('java', '')
    : undefined;
}

/** Java, if the pinned release of Spring has been downloaded. */
export function javaWithSpring(): string | undefined {
  return isCopyOf(SPRING_JARS.installed, join(SPRING_JARS.project, 'pom.xml'))
    ? program('java', '')
    : undefined;
}

/** Java, if the pinned AMQP 1.0 clients have been downloaded. */
export function javaWithAmqp10(): string | undefined {
  return isCopyOf(AMQP10_JARS.installed, join(AMQP10_JARS.project, 'pom.xml'))
    ? program('java', '')
    : undefined;
}

/** Java, if the pinned jars of all these projects have been downloaded. */
export function javaWith(...libraries: readonly (typeof JAVA_SDK)[]): string | undefined {
  const hasAll = libraries.every(({ installed, project }) => isCopyOf(installed, join(project, 'pom.xml')));
  return hasAll ? program('java', '') : undefined;
}

/** The .NET SDK of `npm run test:setup -- --extended`, otherwise the one on `PATH`. */
export function dotnetSdk(): string | undefined {
  const installed = join(DOTNET_PREFIX, 'lib/dotnet/dotnet');
  return existsSync(installed) ? installed : program('dotnet');
}

/** QEMU for arm64 programs, if their libraries are installed too. */
export function arm64Emulator(): string | undefined {
  return existsSync(join(ARM64_LIBRARIES, 'lib/libstdc++.so.6')) ? program('qemu-aarch64') : undefined;
}

/** A shell script that runs an arm64 program. The emulated processor lacks pointer authentication, which is very slow in QEMU. */
export function emulatorScript(binary: string): string {
  return `#!/bin/sh\nexec '${arm64Emulator()!}' -cpu neoverse-n1 -L ${ARM64_LIBRARIES} '${binary}' "$@"\n`;
}

/** The Mosquitto server of `npm run test:setup`. */
export function mosquittoServer(): string | undefined {
  const path = join(MOSQUITTO.prefix, 'sbin/mosquitto');
  return existsSync(path) ? path : undefined;
}

/** The current NATS server if it has been built, otherwise the one on `PATH` if a node would join it. */
export function natsServer(): string | undefined {
  if (existsSync(CURRENT_NATS.path)) return CURRENT_NATS.path;
  const path = program('nats-server');
  return path !== undefined && isSupportedNats(natsVersion(path) ?? '') ? path : undefined;
}

/** The NATS server on `PATH`, if it is 2.9, as in Debian 12. Tests check that a node refuses it. */
export function oldNatsServer(): string | undefined {
  const path = program('nats-server');
  return path !== undefined && natsVersion(path)?.startsWith('2.9.') === true ? path : undefined;
}

/** The version of the NATS server at `path`, such as `2.9.10`. */
export function natsVersion(path: string): string | undefined {
  return once(`nats-version:${path}`, () => {
    if (!existsSync(path)) return undefined;
    const { stdout } = spawnSync(path, ['--version'], { encoding: 'utf8', timeout: 20_000 });
    return /v(\d+\.\d+\.\d+)/.exec(stdout)?.[1];
  });
}

/** Path of a program, or undefined when it is missing or does not start. */
export function program(name: string, versionFlag = '--version'): string | undefined {
  return once(`program:${name}`, () => {
    const folders = [...(process.env['PATH'] ?? '').split(delimiter), join(TOOLS, 'bin')];
    const file = process.platform === 'win32' ? `${name}.exe` : name;
    const path = folders.map((folder) => join(folder, file)).find((candidate) => existsSync(candidate));
    if (path === undefined) return undefined;
    const works =
      versionFlag === '' || spawnSync(path, [versionFlag], { stdio: 'ignore', timeout: 20_000 }).status === 0;
    return works ? path : undefined;
  });
}

/** The foreign tools of CI's suites, and with `extended` also those that only `npm run test:extended` uses. */
export function foreignTools(extended: boolean): readonly ForeignTool[] {
  return [
    { name: 'pika', found: pythonWith('pika'), debianPackages: ['python3-pika'] },
    { name: 'kombu', found: pythonWith('kombu'), debianPackages: ['python3-kombu'] },
    { name: 'Celery', found: pythonWith('celery'), debianPackages: ['python3-celery'] },
    { name: 'bunny', found: rubyWith('bunny'), debianPackages: ['ruby-bunny'] },
    { name: 'php-amqplib', found: phpWith('PhpAmqpLib'), debianPackages: ['php-amqplib', 'php-cli'] },
    { name: 'amqp-tools', found: amqpTools(), debianPackages: ['amqp-tools'] },
    { name: 'Paho for Python', found: pythonWithSdk(PYTHON_SDKS.mqtt), debianPackages: [] },
    {
      name: "Mosquitto's clients",
      found: program('mosquitto_rr', ''),
      debianPackages: ['mosquitto-clients'],
    },
    { name: 'Mosquitto', found: mosquittoServer(), debianPackages: [] },
    { name: 'boto3', found: pythonWithSdk(PYTHON_SDKS.aws), debianPackages: [] },
    { name: "Debian's boto3", found: pythonWith('boto3'), debianPackages: ['python3-boto3'] },
    {
      name: 'kombu over SQS',
      found: pythonWith('boto3, pycurl, kombu.transport.SQS'),
      debianPackages: ['python3-kombu', 'python3-boto3', 'python3-pycurl'],
    },
    { name: 'Apache Kafka', found: javaWithKafka(), debianPackages: [] },
    { name: 'confluent-kafka', found: pythonWithSdk(PYTHON_SDKS.kafka), debianPackages: [] },
    { name: 'franz-go', found: goWithModulesOf(GO_PROGRAMS.kafka), debianPackages: [] },
    { name: 'KubeMQ SDK for Python', found: pythonWithSdk(PYTHON_SDKS.kubemq), debianPackages: [] },
    { name: 'AWS CLI', found: program('aws'), debianPackages: ['awscli'] },
    { name: 'NATS server', found: natsServer(), debianPackages: [] },
    { name: 'NATS server 2.9', found: oldNatsServer(), debianPackages: ['nats-server'] },
    { name: 'Chromium', found: program('chromium'), debianPackages: ['chromium'] },
    { name: 'promtool', found: program('promtool'), debianPackages: ['prometheus'] },
    { name: 'strace', found: program('strace'), debianPackages: ['strace'] },
    { name: 'BusyBox', found: program('busybox', 'true'), debianPackages: ['busybox'] },
    { name: 'systemd-analyze', found: program('systemd-analyze'), debianPackages: ['systemd'] },
    { name: 'ip and tc', found: program('tc', '-V'), debianPackages: ['iproute2'] },
    { name: 'Docker Compose', found: program('docker-compose', 'version'), debianPackages: [] },
    { name: 'Helm', found: program('helm', 'version'), debianPackages: [] },
    ...(extended ? extendedTools() : []),
  ];
}

function extendedTools(): readonly ForeignTool[] {
  return [
    {
      name: "Confluent's serializers for Python",
      found: pythonWithSdk(PYTHON_SDKS.schemaRegistry),
      debianPackages: [],
    },
    {
      name: 'Schema registry clients for Node.js',
      found: nodeWith(REGISTRY_NODE_CLIENTS),
      debianPackages: [],
    },
    {
      name: "franz-go's registry client",
      found: goWithModulesOf(GO_PROGRAMS.schemaRegistry),
      debianPackages: [],
    },
    {
      name: "The Python examples' libraries",
      found: pythonWithSdk(PYTHON_SDKS.examples),
      debianPackages: [],
    },
    { name: "The Spring Boot example's libraries", found: javaWith(EXAMPLE_JARS), debianPackages: [] },
    { name: "The Go example's libraries", found: goWithModulesOf(GO_PROGRAMS.example), debianPackages: [] },
    { name: 'stomp.py', found: pythonWith('stomp'), debianPackages: ['python3-stomp'] },
    { name: "Spring's broker relay", found: javaWithSpring(), debianPackages: [] },
    { name: 'SQS and SNS clients for Go', found: goWithModulesOf(GO_PROGRAMS.aws), debianPackages: [] },
    { name: 'Pub/Sub client for Go', found: goWithModulesOf(GO_PROGRAMS.pubsub), debianPackages: [] },
    { name: 'kafka-go', found: goWithModulesOf(GO_PROGRAMS.kafkaGo), debianPackages: [] },
    { name: 'MirrorMaker 2', found: javaWith(MIRROR_MAKER_JARS), debianPackages: [] },
    { name: 'Apache Avro', found: javaWith(AVRO_JARS), debianPackages: [] },
    { name: 'AWS SDK for Java', found: javaWithAwsSdk(), debianPackages: [] },
    { name: 'AMQP 1.0 clients for Java', found: javaWithAmqp10(), debianPackages: [] },
    { name: 'AMQP 1.0 client for Python', found: pythonWithSdk(PYTHON_SDKS.amqp10), debianPackages: [] },
    { name: 'AMQP 1.0 client for Go', found: goWithModulesOf(GO_PROGRAMS.amqp10), debianPackages: [] },
    { name: 'Service Bus SDK for Python', found: pythonWithSdk(PYTHON_SDKS.serviceBus), debianPackages: [] },
    { name: 'Service Bus SDK for Java', found: javaWithServiceBus(), debianPackages: [] },
    { name: "Spring Cloud Azure's JMS starter", found: javaWith(SERVICE_BUS_JMS_JARS), debianPackages: [] },
    { name: 'Service Bus SDK for Go', found: goWithModulesOf(GO_PROGRAMS.serviceBus), debianPackages: [] },
    { name: 'Pub/Sub client for Python', found: pythonWithSdk(PYTHON_SDKS.pubsub), debianPackages: [] },
    {
      name: 'moto and the Functions Framework',
      found: pythonWithSdk(PYTHON_SDKS.otherServices),
      debianPackages: [],
    },
    { name: "The Python kit's tools", found: pythonWithSdk(PYTHON_SDKS.kit), debianPackages: [] },
    {
      name: "The Java kit's libraries",
      found: javaWith(KIT_JARS.build, KIT_JARS.scenarios),
      debianPackages: [],
    },
    { name: "The Go kit's clients", found: goWithModulesOf(GO_PROGRAMS.kit), debianPackages: [] },
    { name: 'zsh', found: program('zsh'), debianPackages: ['zsh'] },
    { name: 'fish', found: program('fish'), debianPackages: ['fish'] },
    { name: 'Spring Boot', found: javaWith(KIT_JARS.springBoot), debianPackages: [] },
    { name: '.NET SDK', found: dotnetSdk(), debianPackages: [] },
    { name: 'h2spec', found: program('h2spec'), debianPackages: [] },
    // Not started to ask its version: that takes Erlang seconds.
    { name: 'RabbitMQ', found: program('rabbitmq-server', ''), debianPackages: ['rabbitmq-server'] },
    { name: 'Wine', found: program('wine', ''), debianPackages: ['wine', 'wine64'] },
    {
      name: 'QEMU for arm64',
      found: arm64Emulator(),
      debianPackages: ['qemu-user', 'libstdc++6-arm64-cross', 'libatomic1-arm64-cross'],
    },
    {
      name: 'Node.js for Windows',
      found: existsSync(WINDOWS_NODE) ? WINDOWS_NODE : undefined,
      debianPackages: [],
    },
  ];
}

export function missingDebianPackages(extended: boolean): readonly string[] {
  const missing = foreignTools(extended).filter((tool) => tool.found === undefined);
  return [...new Set(missing.flatMap((tool) => tool.debianPackages))];
}

/** Something was installed: what was missing may be there now. */
export function lookAgain(): void {
  known.clear();
}
