import { describe, it } from 'vitest';
import { SystemClock, type Clock } from '../../src/base/clock.js';
import type { RunningBroker, StartOptions } from '../../src/app/index.js';
import { AmqpCarried } from '../support/stored-samples/amqp.js';
import { AwsCarried } from '../support/stored-samples/aws.js';
import type { Carried } from '../support/stored-samples/contents.js';
import { GcpCarried } from '../support/stored-samples/gcp.js';
import { NativeCarried } from '../support/stored-samples/native.js';
import { readGolden } from './archive.js';
import { AmqpPluginsSample } from './samples/amqp-plugins.js';
import { EventBridgeSample } from './samples/eventbridge.js';
import { KafkaSample } from './samples/kafka.js';
import { MqttSample } from './samples/mqtt.js';
import { OtherResources } from './samples/other-resources.js';
import { RoutesSample } from './samples/routes.js';
import { ServiceBusSample } from './samples/service-bus.js';

/** What the clients remembered when the release had written its store. */
export interface Recording {
  readonly writtenAt: number;
  readonly clients: readonly object[];
}

export const NATS_LAYOUT = { replicas: 1, partitions: 3 };

const firstProtocols = (): Carried[] => [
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

/** What the store of each release holds, by the release's commit, which also names its folder of fixtures. */
const SAMPLES: Readonly<Record<string, () => Carried[]>> = {
  '939d9ab': firstProtocols,
  '95c202c': firstProtocols,
  '950a20b2': everyProtocol,
};

export const RELEASES = Object.keys(SAMPLES);

/** The first is filled last and read first, because it describes the resources of the others too. */
export const newContents = (release: string): Carried[] => [new OtherResources(), ...SAMPLES[release]!()];

/** A running clock that starts at the time of the recording, so that the stored messages have not expired. */
export function clockOfRecording(release: string): Clock {
  const real = new SystemClock();
  const behindMs = real.now() - (readGolden(`${release}/clients`) as Recording).writtenAt - 10_000;
  return { now: () => real.now() - behindMs, after: (ms, run) => real.after(ms, run) };
}

/** Every listener on a free port. The stored endpoints are not ours any more, so the broker may call none of them. */
export function releasedStoreOptions(release: string): StartOptions {
  const nowhere = 'nothing.invalid';
  const on = { enable: true, port: 0 };
  return {
    clock: clockOfRecording(release),
    clusterClock: new SystemClock(),
    config: {
      host: '127.0.0.1',
      api: { port: 0 },
      grpc: on,
      rest: on,
      connectors: {
        aws: { ...on, webhookAllow: nowhere },
        gcp: { enable: true },
        pubSub: { port: 0, pushAllow: nowhere },
        amqp: { ...on, managementEnable: true, managementPort: 0 },
        stomp: { ...on, tlsPort: 0, webSocketPort: 0 },
        kafka: { ...on, tlsPort: 0, groupInitialRebalanceDelayMs: 0 },
        serviceBus: on,
        mqtt: { ...on, tlsPort: 0, wsPort: 0 },
      },
    },
  };
}

/** Tests that real clients find everything that they left in the recorded store, with a restart of this version halfway. */
export function testReleasedContents(
  release: string,
  broker: () => RunningBroker,
  restart: () => Promise<void>,
): void {
  const { clients } = readGolden(`${release}/clients`) as Recording;
  const contents = newContents(release).map((one, i) => Object.assign(one, clients[i]));
  const portOf = (listener: string): number => broker().address(listener).port;
  it.each(contents)('has what $name stored', (one) => one.takeSome(portOf));
  describe('after a restart', () => {
    it('opens again', restart);
    it.each(contents)('has the rest of what $name stored', (one) => one.takeRest(portOf));
  });
}
