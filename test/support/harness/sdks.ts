import { join } from 'node:path';

const ROOT = join(import.meta.dirname, '../../..');
/** Where `npm run test:setup` puts the vendors' SDKs for Python and Java. Go keeps its modules in its own cache. */
const INSTALLED = join(ROOT, '.cache/sdks');

export interface PythonSdk {
  readonly requirements: string;
  readonly folder: string;
  readonly python: string;
  /** A copy of the requirements, written when all of them have been installed. */
  readonly installed: string;
}

function pythonSdk(name: string, requirements: string): PythonSdk {
  const folder = join(INSTALLED, name);
  const python = join(folder, process.platform === 'win32' ? 'Scripts/python.exe' : 'bin/python');
  return { requirements: join(ROOT, requirements), folder, python, installed: join(folder, 'installed.txt') };
}

/** Each SDK has its own virtual environment, because their dependencies conflict. */
export const PYTHON_SDKS = {
  aws: pythonSdk('python-aws', 'test/clients/aws/requirements.txt'),
  pubsub: pythonSdk('python-pubsub', 'test/clients/gcp/foreign/requirements.txt'),
  kubemq: pythonSdk('python-kubemq', 'test/clients/native/foreign/requirements.txt'),
  otherServices: pythonSdk(
    'python-other-services',
    'test/system/other-languages/aws/other-services/requirements.txt',
  ),
  amqp10: pythonSdk('python-amqp10', 'test/system/other-languages/amqp10/python/requirements.txt'),
  examples: pythonSdk('python-examples', 'examples/testing/requirements.txt'),
  kafka: pythonSdk('python-kafka', 'test/system/other-languages/kafka/python/requirements.txt'),
  kit: pythonSdk('python-kit', 'test/system/kits/python/requirements.txt'),
  mqtt: pythonSdk('python-mqtt', 'test/system/other-languages/mqtt/requirements.txt'),
  schemaRegistry: pythonSdk(
    'python-schema-registry',
    'test/system/other-languages/kafka/schema-registry/python/requirements.txt',
  ),
  serviceBus: pythonSdk(
    'python-service-bus',
    'test/system/other-languages/service-bus/python/requirements.txt',
  ),
} as const;

export const JAVA_SDK = {
  project: join(ROOT, 'test/clients/aws/programs/java'),
  repository: join(INSTALLED, 'maven'),
  jars: join(INSTALLED, 'java'),
  /** A copy of the project's pom.xml, written when all of its libraries have been installed. */
  installed: join(INSTALLED, 'java/pom.xml'),
} as const;

/** Apache Kafka's broker, tools, Streams and clients. */
export const KAFKA_JARS = {
  project: join(ROOT, 'test/system/other-languages/kafka/java'),
  repository: JAVA_SDK.repository,
  jars: join(INSTALLED, 'kafka'),
  installed: join(INSTALLED, 'kafka/pom.xml'),
} as const;

/** MirrorMaker 2, with the Connect runtime of its own version. */
export const MIRROR_MAKER_JARS = {
  project: join(ROOT, 'test/system/other-languages/kafka/mirror-maker'),
  repository: JAVA_SDK.repository,
  jars: join(INSTALLED, 'mirror-maker'),
  installed: join(INSTALLED, 'mirror-maker/pom.xml'),
} as const;

export const SERVICE_BUS_JARS = {
  project: join(ROOT, 'test/system/other-languages/service-bus/java'),
  repository: JAVA_SDK.repository,
  jars: join(INSTALLED, 'service-bus'),
  installed: join(INSTALLED, 'service-bus/pom.xml'),
} as const;

/** Spring's messaging module with its STOMP broker relay. */
export const SPRING_JARS = {
  project: join(ROOT, 'test/system/other-languages/stomp/spring'),
  repository: JAVA_SDK.repository,
  jars: join(INSTALLED, 'spring'),
  installed: join(INSTALLED, 'spring/pom.xml'),
} as const;

/** RabbitMQ's AMQP 1.0 client and Qpid JMS. */
export const AMQP10_JARS = {
  project: join(ROOT, 'test/system/other-languages/amqp10/java'),
  repository: JAVA_SDK.repository,
  jars: join(INSTALLED, 'amqp10'),
  installed: join(INSTALLED, 'amqp10/pom.xml'),
} as const;

function javaLibraries(name: string, project: string): typeof JAVA_SDK {
  const jars = join(INSTALLED, name);
  return {
    project: join(ROOT, project),
    repository: JAVA_SDK.repository,
    jars,
    installed: join(jars, 'pom.xml'),
  };
}

/** Spring Cloud Azure's JMS starter. */
export const SERVICE_BUS_JMS_JARS = javaLibraries(
  'service-bus-jms',
  'test/system/other-languages/service-bus/jms',
);

/** AWS's Event Ruler, the library behind EventBridge's patterns. */
export const RULER_JARS = javaLibraries('event-ruler', 'test/system/other-languages/aws/ruler');

/** The libraries of the Spring Boot example. */
export const EXAMPLE_JARS = javaLibraries('example-spring-boot', 'examples/testing/spring-boot');

/** What the Java test kit is compiled against, and what its scenarios run with. */
export const KIT_JARS = {
  build: javaLibraries('kit-build', 'kits/java'),
  scenarios: javaLibraries('kit-scenarios', 'test/system/kits/java'),
  springBoot: javaLibraries('kit-spring-boot', 'test/system/kits/spring'),
} as const;

/** Apache Avro and the other Java parsers with which the schema registry is compared. */
export const AVRO_JARS = javaLibraries('avro', 'test/system/other-languages/kafka/schema-registry/java');

/** The schema registry's clients for Node.js. */
export const REGISTRY_NODE_CLIENTS = {
  manifest: join(ROOT, 'test/system/other-languages/kafka/schema-registry/node/package.json'),
  modules: join(INSTALLED, 'node-schema-registry/node_modules'),
  /** A copy of the manifest, written when all of its packages have been installed. */
  installed: join(INSTALLED, 'node-schema-registry/installed.json'),
} as const;

export const GO_PROGRAMS = {
  example: join(ROOT, 'examples/testing/go'),
  kit: join(ROOT, 'test/system/kits/go'),
  amqp10: join(ROOT, 'test/system/other-languages/amqp10/go'),
  aws: join(ROOT, 'test/clients/aws/programs/go'),
  pubsub: join(ROOT, 'test/clients/gcp/foreign/go'),
  kafka: join(ROOT, 'test/system/other-languages/kafka/go'),
  kafkaGo: join(ROOT, 'test/system/other-languages/kafka/kafka-go'),
  schemaRegistry: join(ROOT, 'test/system/other-languages/kafka/schema-registry/go'),
  serviceBus: join(ROOT, 'test/system/other-languages/service-bus/go'),
} as const;
