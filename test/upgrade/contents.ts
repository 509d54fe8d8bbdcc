import { describe, it } from 'vitest';
import { SystemClock, type Clock } from '../../src/base/clock.js';
import type { RunningBroker, StartOptions } from '../../src/app/index.js';
import { AmqpCarried } from '../support/stored-samples/amqp.js';
import { AwsCarried } from '../support/stored-samples/aws.js';
import type { Carried } from '../support/stored-samples/contents.js';
import { GcpCarried } from '../support/stored-samples/gcp.js';
import { NativeCarried } from '../support/stored-samples/native.js';
import { readGolden } from './archive.js';
import { OtherResources } from './other-resources.js';

/** What the clients remembered when the release had written its store. */
export interface Recording {
  readonly writtenAt: number;
  readonly clients: readonly object[];
}

export const NATS_LAYOUT = { replicas: 1, partitions: 3 };

/** The first is filled last and read first, because it describes the resources of the others too. */
export const newContents = (): Carried[] => [
  new OtherResources(),
  new AwsCarried(),
  new GcpCarried(),
  new AmqpCarried(),
  Object.assign(new NativeCarried(), { hasCrashed: true }),
];

/** A running clock that starts at the time of the recording, so that the stored messages have not expired. */
export function clockOfRecording(): Clock {
  const real = new SystemClock();
  const behindMs = real.now() - (readGolden('clients') as Recording).writtenAt - 10_000;
  return { now: () => real.now() - behindMs, after: (ms, run) => real.after(ms, run) };
}

/** Every listener on a free port. The stored endpoints are not ours any more, so the broker may call none of them. */
export function releasedStoreOptions(): StartOptions {
  const nowhere = 'nothing.invalid';
  const on = { enable: true, port: 0 };
  return {
    clock: clockOfRecording(),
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
      },
    },
  };
}

/** Tests that real clients find everything that they left in the recorded store, with a restart of this version halfway. */
export function testReleasedContents(broker: () => RunningBroker, restart: () => Promise<void>): void {
  const { clients } = readGolden('clients') as Recording;
  const contents = newContents().map((one, i) => Object.assign(one, clients[i]));
  const portOf = (listener: string): number => broker().address(listener).port;
  it.each(contents)('has what $name stored', (one) => one.takeSome(portOf));
  describe('after a restart', () => {
    it('opens again', restart);
    it.each(contents)('has the rest of what $name stored', (one) => one.takeRest(portOf));
  });
}
