/** Port by listener: `aws`, `gcp`, `amqp`, `native-grpc`. */
export type Ports = Readonly<Record<string, number>>;

/** A server under load. */
export interface Server {
  readonly pid: number;
  readonly ports: Ports;
  /** Of a cluster: all nodes that clients come to. */
  readonly nodes?: readonly Ports[];
  /** Ends it and removes what it stored. */
  stop(): Promise<void>;
}

export interface Contender {
  readonly name: string;
  /** No broker, but what the runtime allows: nothing can be received from it. */
  readonly isCeiling?: boolean;
  /** Why it cannot be had on this machine, or undefined. */
  absent(): string | undefined;
  /** Untimed run before the others, when more than the usual is needed until it is at speed. */
  readonly warmUpSeconds?: number;
  /** Of several processes: that others than its first are busy is no disturbance. */
  readonly isCluster?: boolean;
  /** `main`: the `dist/app/main.js` of another build of Polymq, which other servers ignore. */
  start(main?: string): Promise<Server>;
}
