/** The names of the soak test's parts, which are the bystanders. */
export type Protocol =
  | 'aws'
  | 'eventbridge'
  | 'pubsub'
  | 'service-bus'
  | 'amqp'
  | 'amqp10'
  | 'stomp'
  | 'kafka'
  | 'mqtt'
  | 'native'
  | 'cloudevents';

export type Kind =
  | 'stops-reading'
  | 'never-settles'
  | 'floods'
  | 'open-transactions'
  | 'reconnects'
  | 'churns'
  | 'costly'
  | 'mix';

/** What a case may use while it runs. It is also the `Endpoint` of the rig's clients. */
export interface Scene {
  /** The loopback port of a listener, by its name in the broker's `ready` line. */
  readonly port: (listener: string) => number;
  /** Chooses between the benchmark's size and the test's. */
  readonly size: (full: number, small: number) => number;
  /** Names what follows, so that the report can say where the longest turn was. */
  readonly step: (name: string) => Promise<void>;
  /** Runs `action` in so many loops at once: for some seconds, or twice in the test. Each call gets a new number. */
  readonly repeat: (loops: number, action: (serial: number) => Promise<unknown>) => Promise<void>;
  /** Registers what closes a client or deletes a resource. These run after the case, the last one first. */
  readonly defer: (cleanUp: () => unknown) => void;
  /** The sum of the series that begin with `polymq_` and this name, which may end with all its labels. */
  readonly metric: (name: string) => Promise<number>;
}

/** One way to misbehave. Cases can share a broker, so each uses names of its own and deletes what it stored. */
export interface Case {
  readonly protocol: Protocol;
  readonly kind: Kind;
  /** Tells apart the cases of one protocol and kind. */
  readonly variant?: string;
  /** The case of the kind `mix` runs it too, so the test does not run it alone. */
  readonly isInMix?: true;
  /** Rejects if the broker does not treat the misbehaving clients as it should. */
  readonly run: (scene: Scene) => Promise<unknown>;
}

export function caseName({ protocol, kind, variant }: Case): string {
  return variant === undefined ? `${protocol}/${kind}` : `${protocol}/${kind}/${variant}`;
}
