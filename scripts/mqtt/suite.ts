import { connectAsync } from 'mqtt';
import { startHostedBroker } from '../../src/app/testing/hosted-broker.ts';

export interface Result {
  readonly test: string;
  readonly failure: string | undefined;
}

/** The tests of another project, which are read from a clone of it. */
export interface Suite {
  readonly name: string;
  /** Its tests were read for the addresses that they use. Read them again before you change it. */
  readonly commit: string;
  readonly path: string;
  /** The intended failures. `tests` matches the name of a test, a colon and its failure. */
  readonly differences: readonly { readonly tests: RegExp; readonly cause: string }[];
  /** `folder` has a copy of `path`. */
  run(folder: string): Promise<readonly Result[]>;
}

/** Runs `work` with the MQTT port of a new broker on loopback. */
export async function withBroker<T>(config: object, work: (port: number) => Promise<T>): Promise<T> {
  const { ports, methods } = await startHostedBroker({ config, protocols: ['mqtt'] });
  try {
    const port = ports['mqtt'];
    if (port === undefined) throw new Error('The broker has no MQTT port');
    // Paho waits only a fraction of a second for its first CONNACK, so another client waits for the connector's code to load.
    await (await connectAsync({ host: '127.0.0.1', port, reconnectPeriod: 0 })).endAsync();
    return await work(port);
  } finally {
    await methods.stop();
  }
}
