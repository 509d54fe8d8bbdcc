import { describe, it } from 'vitest';
import { SystemClock, type Clock } from '../../src/base/clock.ts';
import type { RunningBroker, StartOptions } from '../../src/app/start.ts';
import { AmqpCarried } from '../support/stored-samples/amqp.ts';
import { AwsCarried } from '../support/stored-samples/aws.ts';
import type { Carried } from '../support/stored-samples/contents.ts';
import { GcpCarried } from '../support/stored-samples/gcp.ts';
import { NativeCarried } from '../support/stored-samples/native.ts';
import { readGolden } from './archive.ts';
import { ADMIN } from './http.ts';
import { AmqpPluginsSample } from './samples/amqp-plugins.ts';
import { EventBridgeSample } from './samples/eventbridge.ts';
import { IndexPagesSample } from './samples/index-pages.ts';
import { KafkaSample } from './samples/kafka.ts';
import { MessageGroupsSample } from './samples/message-groups.ts';
import { ModulusHashSample } from './samples/modulus-hash.ts';
import { MqttSample } from './samples/mqtt.ts';
import { OtherResources } from './samples/other-resources.ts';
import { OwnGroupsSample } from './samples/own-groups.ts';
import { RouteOptionsSample } from './samples/route-options.ts';
import { RoutesSample } from './samples/routes.ts';
import { SchemasSample } from './samples/schemas.ts';
import { ServiceBusSample } from './samples/service-bus.ts';
import { ShareGroupSample } from './samples/share-group.ts';
import { SharedUsersSample } from './samples/shared-users.ts';
import { SpreadQueuesSample } from './samples/spread-queues.ts';
import { StandardJsonSample } from './samples/standard-json.ts';
import { StoredAccessSample } from './samples/stored-access.ts';
import { UsersSample } from './samples/users.ts';

/** What the clients remembered when the release had written its store. */
export interface Recording {
  readonly writtenAt: number;
  readonly clients: readonly object[];
}

export const NATS_LAYOUT = { replicas: 1, partitions: 3 };

const firstProtocols = (): Carried[] => [
  // It comes first, because it describes the resources of the others too.
  new OtherResources(),
  new AwsCarried(),
  new GcpCarried(),
  new AmqpCarried(),
  Object.assign(new NativeCarried(), { hasCrashed: true }),
];

const everyProtocol = (): Carried[] => [
  ...firstProtocols(),
  new KafkaSample(),
  new ServiceBusSample(),
  new MqttSample(),
  new EventBridgeSample(),
  new AmqpPluginsSample(),
  new RoutesSample(),
];

const formatsUpTo10 = (): Carried[] => [
  new UsersSample(),
  new RouteOptionsSample(),
  new SchemasSample(),
  new IndexPagesSample(),
];

const formatsUpTo12 = (): Carried[] => [...formatsUpTo10(), new StandardJsonSample(), new OwnGroupsSample()];

const spreadOverPartitions = (): Carried[] => [...everyProtocol(), new SpreadQueuesSample()];

const groups = (): Carried[] => [new ShareGroupSample(), new MessageGroupsSample()];

/** A store that a release has written. */
export interface ReleasedStore {
  /** Its folder of fixtures, which begins with the release's commit. */
  readonly name: string;
  /** They are filled from the last to the first, and read from the first to the last. */
  readonly samples: () => Carried[];
  readonly hasBackup?: true;
  /** Users close every port to clients without a login, so they are in a release's second store. */
  readonly hasUsers?: true;
  readonly isolatesUsers?: true;
  readonly rabbitmqVersion?: '4.3';
  /**
   * The clients filled a cluster with spread AMQP queues, whose node was then killed. It has only the fixture `jetstream`,
   * which the other stores get by importing their export.
   */
  readonly isCluster?: true;
}

export const STORES: readonly ReleasedStore[] = [
  { name: '939d9ab', samples: firstProtocols },
  { name: '95c202c', samples: firstProtocols },
  { name: '950a20b2', samples: everyProtocol },
  { name: '28700c20', samples: everyProtocol, hasBackup: true },
  { name: '28700c20/secured', samples: formatsUpTo10, hasBackup: true, hasUsers: true },
  { name: 'c7eba409', samples: everyProtocol, hasBackup: true },
  { name: 'c7eba409/secured', samples: formatsUpTo12, hasBackup: true, hasUsers: true, isolatesUsers: true },
  { name: 'c7eba409/cluster', samples: spreadOverPartitions, isCluster: true },
  { name: '5f5888db', samples: everyProtocol, hasBackup: true },
  { name: '5f5888db/secured', samples: formatsUpTo12, hasBackup: true, hasUsers: true, isolatesUsers: true },
  { name: '5f5888db/cluster', samples: spreadOverPartitions, isCluster: true },
  { name: 'a2c56579', samples: everyProtocol, hasBackup: true },
  {
    name: 'a2c56579/secured',
    samples: () => [...formatsUpTo12(), new StoredAccessSample()],
    hasBackup: true,
    hasUsers: true,
    isolatesUsers: true,
  },
  {
    name: 'a2c56579/groups',
    samples: () => [...groups(), new ModulusHashSample()],
    hasBackup: true,
    rabbitmqVersion: '4.3',
  },
  {
    name: 'a2c56579/cluster',
    samples: () => [...spreadOverPartitions(), ...groups()],
    isCluster: true,
  },
  { name: 'e0fc84b6', samples: everyProtocol, hasBackup: true },
  {
    name: 'e0fc84b6/secured',
    samples: () => [...formatsUpTo12(), new StoredAccessSample()],
    hasBackup: true,
    hasUsers: true,
    isolatesUsers: true,
  },
  {
    name: 'e0fc84b6/shared-users',
    samples: () => [new SharedUsersSample()],
    hasBackup: true,
    hasUsers: true,
  },
  {
    name: 'e0fc84b6/groups',
    samples: () => [...groups(), new ModulusHashSample()],
    hasBackup: true,
    rabbitmqVersion: '4.3',
  },
  {
    name: 'e0fc84b6/cluster',
    samples: () => [...spreadOverPartitions(), ...groups()],
    isCluster: true,
  },
];

export const RELEASES = STORES.map(({ name }) => name).filter((name) => !name.includes('/'));

export const isOfNewestRelease = ({ name }: ReleasedStore): boolean => name.startsWith(RELEASES.at(-1)!);

export const AUTHENTICATION = { enable: true, users: [ADMIN] };

/** A running clock that starts at the time of the recording, so that the stored messages have not expired. */
export function clockOfRecording(store: ReleasedStore): Clock {
  const real = new SystemClock();
  const behindMs = real.now() - (readGolden(`${store.name}/clients`) as Recording).writtenAt - 10_000;
  return { now: () => real.now() - behindMs, after: (ms, run) => real.after(ms, run) };
}

/** Every listener on a free port. The stored endpoints are not ours any more, so the broker may call none of them. */
export function releasedStoreOptions(store: ReleasedStore): StartOptions {
  const nowhere = 'nothing.invalid';
  const on = { enable: true, port: 0 };
  return {
    clock: clockOfRecording(store),
    clusterClock: new SystemClock(),
    config: {
      host: '127.0.0.1',
      ...(store.hasUsers && { authentication: { ...AUTHENTICATION, metrics: false } }),
      ...(store.isolatesUsers && { authorization: { isolateUsers: true } }),
      api: { port: 0 },
      grpc: on,
      rest: on,
      connectors: {
        aws: { ...on, webhookAllow: nowhere },
        gcp: { enable: true },
        pubSub: { port: 0, pushAllow: nowhere },
        amqp: {
          ...on,
          managementEnable: true,
          managementPort: 0,
          ...(store.isCluster && { spreadVhosts: '*' }),
          ...(store.rabbitmqVersion && { rabbitmqVersion: store.rabbitmqVersion }),
        },
        stomp: { ...on, tlsPort: 0, webSocketPort: 0 },
        kafka: { ...on, tlsPort: 0, schemaRegistryPort: 0, groupInitialRebalanceDelayMs: 0 },
        serviceBus: on,
        amqp10: { enable: store.hasUsers === true },
        mqtt: { ...on, tlsPort: 0, wsPort: 0 },
      },
    },
  };
}

/** Tests that real clients find everything that they left in the recorded store, with a restart of this version halfway. */
export function testReleasedContents(
  store: ReleasedStore,
  broker: () => RunningBroker,
  restart: () => Promise<void>,
): void {
  const { clients } = readGolden(`${store.name}/clients`) as Recording;
  const contents = store.samples().map((one, i) => Object.assign(one, clients[i]));
  const portOf = (listener: string): number => broker().address(listener).port;
  it.each(contents)('has what $name stored', (one) => one.takeSome(portOf));
  describe('after a restart', () => {
    it('opens again', restart);
    it.each(contents)('has the rest of what $name stored', (one) => one.takeRest(portOf));
  });
}
