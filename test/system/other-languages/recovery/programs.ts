// The client libraries that recover by themselves, and the programs that run them. README.md has the others.
import { join } from 'node:path';
import {
  goWithModulesOf,
  javaWith,
  program,
  pythonWithSdk,
  rubyWith,
} from '../../../support/harness/foreign.ts';
import {
  AMQP10_JARS,
  GO_PROGRAMS,
  KAFKA_JARS,
  KIT_JARS,
  PYTHON_SDKS,
  SERVICE_BUS_JARS,
  SPRING_JARS,
} from '../../../support/harness/sdks.ts';

export interface ClientProgram {
  readonly name: string;
  /** Undefined if the libraries are not installed. */
  readonly command: readonly string[] | undefined;
  /** The program's arguments. Each is a library, a hyphen and the kind of its login. */
  readonly clients: readonly string[];
}

/** A stored user's password needs NATS, and a token needs the identity provider. */
const both = (...libraries: string[]): string[] =>
  libraries.flatMap((library) => [`${library}-password`, `${library}-token`]);
/** The stored user's signing key. */
const signed = (...libraries: string[]): string[] => libraries.map((library) => `${library}-key`);

const script = (interpreter: string | undefined, file: string): string[] | undefined =>
  interpreter === undefined ? undefined : [interpreter, join(import.meta.dirname, file)];

function java(libraries: typeof KAFKA_JARS, file: string): string[] | undefined {
  const found = javaWith(libraries);
  const classPath = join(libraries.jars, '*');
  return found === undefined
    ? undefined
    : [found, '--class-path', classPath, join(import.meta.dirname, file)];
}

/** Each is in the module that pins its library. */
function go(module: string): string[] | undefined {
  const found = goWithModulesOf(module);
  // `go run` would leave the program running when the test ends it.
  const steps =
    '"$0" -C "$1" build -buildvcs=false -o "$SCRATCH/$$" ./recovery && shift && exec "$SCRATCH/$$" "$@"';
  return found === undefined ? undefined : ['sh', '-c', steps, found, module];
}

export const PROGRAMS: readonly ClientProgram[] = [
  {
    name: 'Node.js',
    command: script(process.execPath, 'clients.mjs'),
    clients: [
      ...both(
        'kafkajs',
        'amqplib',
        'rabbitmqclient',
        'cloudamqp',
        'rhea',
        'stompjs',
        'mqttjs',
        'pubsubjs',
        'kubemqjs',
      ),
      'kafkajsscram-password',
      ...signed('sqsconsumer', 'snsjs', 'eventbridgejs', 'servicebusjs'),
    ],
  },
  {
    name: 'Kombu',
    command: script(pythonWithSdk(PYTHON_SDKS.examples), 'clients.py'),
    clients: both('kombu'),
  },
  { name: 'Paho', command: script(pythonWithSdk(PYTHON_SDKS.mqtt), 'clients.py'), clients: both('paho') },
  {
    name: 'librdkafka',
    command: script(pythonWithSdk(PYTHON_SDKS.kafka), 'clients.py'),
    clients: both('librdkafka'),
  },
  {
    name: 'KubeMQ for Python',
    command: script(pythonWithSdk(PYTHON_SDKS.kubemq), 'clients.py'),
    clients: both('kubemqpy'),
  },
  {
    name: 'Pub/Sub for Python',
    command: script(pythonWithSdk(PYTHON_SDKS.pubsub), 'clients.py'),
    clients: both('pubsubpy'),
  },
  {
    name: 'Service Bus for Python',
    command: script(pythonWithSdk(PYTHON_SDKS.serviceBus), 'clients.py'),
    clients: signed('servicebuspy'),
  },
  { name: 'boto3', command: script(pythonWithSdk(PYTHON_SDKS.aws), 'clients.py'), clients: signed('boto3') },
  { name: 'Bunny', command: script(rubyWith('bunny'), 'clients.rb'), clients: both('bunny') },
  ...both('mosquitto').map((name) => ({
    name,
    command: script(program('mosquitto_sub', '') === undefined ? undefined : 'sh', 'mosquitto.sh'),
    clients: [name],
  })),
  { name: 'Kafka for Java', command: java(KAFKA_JARS, 'Kafka.java'), clients: both('kafkajava') },
  {
    name: "Spring AMQP and RabbitMQ's Java client",
    command: java(KIT_JARS.springBoot, 'Amqp.java'),
    clients: both('spring', 'rabbitjava'),
  },
  {
    name: 'AMQP 1.0 for Java',
    command: java(AMQP10_JARS, 'Amqp10.java'),
    clients: both('amqp10java', 'qpidjms'),
  },
  { name: "Spring's broker relay", command: java(SPRING_JARS, 'Stomp.java'), clients: both('springrelay') },
  {
    name: 'Service Bus for Java',
    command: java(SERVICE_BUS_JARS, 'ServiceBus.java'),
    clients: signed('servicebusjava'),
  },
  { name: 'Pub/Sub for Go', command: go(GO_PROGRAMS.pubsub), clients: both('pubsubgo') },
  { name: 'franz-go', command: go(GO_PROGRAMS.kafka), clients: both('franzgo') },
  { name: 'kafka-go', command: go(GO_PROGRAMS.kafkaGo), clients: both('kafkago') },
  { name: 'AMQP 1.0 for Go', command: go(GO_PROGRAMS.amqp10), clients: both('amqp10go') },
  { name: 'Service Bus for Go', command: go(GO_PROGRAMS.serviceBus), clients: signed('servicebusgo') },
];
