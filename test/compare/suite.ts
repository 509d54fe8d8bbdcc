/* What a protocol gives to the comparison. README.md in this folder explains the parts. */
import type { Variation, Varied } from '../explorer/variations/table.ts';
import type { VariedStep } from '../explorer/variations/varied-steps.ts';
import type { Endpoint, Login } from '../support/uniform-clients/client.ts';
import type { Environment } from '../support/deployments/program.ts';
import type { History } from '../support/history/history.ts';
import type { Patience } from '../support/harness/patience.ts';
import type { Random } from '../support/harness/random.ts';

export const PROTOCOLS = ['amqp', 'kafka', 'kafka-acls', 'mqtt', 'migration', 'pubsub'] as const;
export type Protocol = (typeof PROTOCOLS)[number];

export interface AnyStep {
  readonly do: string;
}

export interface Script<Step = AnyStep> extends Varied {
  readonly protocol: Protocol;
  readonly seed: number;
  readonly isCluster: boolean;
  readonly steps: readonly Step[];
}

/** For each observer, such as a channel or a queue's count, the lines that it has seen. Only one observer's lines are ordered. */
export type View = Readonly<Record<string, readonly string[]>>;

export interface Server {
  /** One for each node. A session spreads its connections over them. */
  readonly endpoints: readonly Endpoint[];
  /** Who calls its management API, if that needs a login. The endpoints have the clients' login. */
  readonly operator?: Login | undefined;
  /** The internal errors and crashes so far. Any of them fails the run. */
  problems?(): readonly string[];
  stop(): Promise<void>;
}

/** The clients of one script on one server. */
export interface Session<Step> {
  /** Takes a step, and forgets what the previous one showed. It must accept any step in any state, because shrinking removes steps. */
  perform(step: Step): Promise<void>;
  /** Waits until the server is quiet, and returns all that the clients have seen since the step began. It is called repeatedly. */
  observe(): Promise<View>;
  /**
   * Takes all that the server still has, until no confirmed message is missing or the patience is over. Returns the histories of the
   * script's messages. It needs `keepsBooks`.
   */
  drain(patience: Patience): Promise<readonly History[]>;
  /** Removes what the script has created. */
  close(): Promise<void>;
}

export interface SessionOptions {
  /** Unique for each run, and the same on both servers. Scripts run side by side, so all their resources carry it. */
  readonly name: string;
  /** The slower replay, in which a session waits longer wherever it relies on time. */
  readonly isSlow: boolean;
  /** Whether the session will be drained. */
  readonly keepsBooks?: boolean;
}

/** What two servers showed after the last of `steps`. */
export interface Outcome<Step = AnyStep> {
  readonly steps: readonly Step[];
  readonly reference: View;
  readonly polymq: View;
}

/** An intended difference. It has either `rewrite` or `explains`. */
export interface Difference<Step = AnyStep> {
  readonly name: string;
  readonly reason: string;
  /** Words with which the protocol's page describes it. */
  readonly documented: string;
  /** Another page than the protocol's. */
  readonly page?: string;
  /** Turns the reference's view into Polymq's, after which the script goes on. */
  rewrite?(outcome: Outcome<Step>): View;
  /** Whether this is the difference. The script then ends, because the servers' states have parted. */
  explains?(outcome: Outcome<Step>): boolean;
}

export interface Suite<Step extends AnyStep = AnyStep> {
  readonly referenceName: string;
  /** Why the reference cannot run here, or undefined if it can. */
  readonly missing: string | undefined;
  /** The protocol's page, from the repository's root. */
  readonly page: string;
  /** Polymq's settings. */
  readonly environment: Environment;
  readonly differences: readonly Difference<Step>[];
  /** The differences between a cluster and one node. */
  readonly clusterDifferences: readonly Difference<Step>[];
  /** The variations that its scripts can have. */
  readonly variations: readonly Variation[];
  /** Applies the variations that change steps. Both servers take the result. */
  vary?(steps: readonly Step[], variations: readonly Variation[]): readonly VariedStep<Step>[];
  /** Removes from a varied step what only Polymq understands. */
  forReference?(step: Step): Step;
  startReference(): Promise<Server>;
  generate(random: Random, isCluster: boolean): Step[];
  /** Simpler forms of a step, for shrinking. */
  simpler(step: Step): Iterable<Step>;
  open(server: Server, options: SessionOptions): Promise<Session<Step>>;
}

export async function loadSuite(protocol: Protocol): Promise<Suite> {
  return ((await import(`./${protocol}/suite.ts`)) as { suite: Suite }).suite;
}
