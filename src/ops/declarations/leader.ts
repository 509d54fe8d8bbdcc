// The declarations on the controller's leader, where configurations and clients take turns to use the reconciler.
import { within } from '../../base/within.ts';
import { outsideConnections } from '../../transport/net/connection-scope.ts';
import { ConfiguredDeclarations, type ConfiguredParts } from './configured.ts';
import type { HostParts } from './host.ts';
import { Reconciler, type Applied, type ReconcilerParts } from './reconciler.ts';
import { Runs } from './runs.ts';
import type { OfferAnswer, Submitted } from './services.ts';
import type { NodeConfiguration, Target } from './types.ts';
import type { NodeVersions } from './versions.ts';

const RUNS_WAIT_MS = 2_000;

interface LeaderParts
  extends
    HostParts,
    ReconcilerParts,
    Pick<ConfiguredParts, 'askOthers' | 'mayRefuseStart' | 'onSkippedChange'> {
  /** The ids of the cluster's nodes. */
  readonly members: () => readonly string[];
}

export class Leader {
  readonly live: Target;
  readonly configured: ConfiguredDeclarations;
  readonly runs: Runs;
  readonly #parts: LeaderParts;
  #last: Promise<unknown> = Promise.resolve();

  constructor(parts: LeaderParts) {
    this.#parts = parts;
    this.live = parts.broker.live;
    const shared = { ...parts, live: this.live, reconciler: new Reconciler(parts), inTurn: this.#inTurn };
    this.configured = new ConfiguredDeclarations(shared);
    this.runs = new Runs(shared);
  }

  /** Waits briefly for the runs that have begun, during which a resource may be ahead of its mark. */
  async awaitRuns(): Promise<void> {
    await within(this.#parts.clock, RUNS_WAIT_MS, this.#last);
  }

  /** Why a running node's configuration is not in force, once for each reason. */
  get unapplied(): readonly string[] {
    const members = ['', ...this.#parts.members()];
    const { unapplied } = this.configured;
    for (const node of unapplied.keys()) if (!members.includes(node)) unapplied.delete(node);
    return [...new Set(unapplied.values())];
  }

  start(own: NodeConfiguration): Promise<Applied> {
    return this.#inTurn(() => this.configured.start(own));
  }

  reload(latest: () => NodeConfiguration): Promise<void> {
    return this.#inTurn(() => this.configured.reload(latest()));
  }

  /** Says whether another node's files are needed. */
  consider(node: string, versions: NodeVersions): Promise<OfferAnswer> {
    return this.#inTurn(async () => {
      const { newer, older } = await this.configured.standingsOf(versions, node);
      if (newer.length > 0) return 'send';
      return this.configured.noteStanding(node, older, []) ? 'applied' : 'later';
    });
  }

  async accept(node: string, { versions, readAt }: Submitted): Promise<OfferAnswer> {
    const checked: NodeConfiguration['versions'][number][] = [];
    for (const file of versions) checked.push({ ...file, lists: await this.#parts.checkLists(file.lists) });
    const isApplied = await this.#inTurn(() => this.configured.accept(node, { versions: checked, readAt }));
    return isApplied ? 'applied' : 'later';
  }

  async stop(): Promise<void> {
    this.configured.stop();
    await this.#last;
  }

  readonly #inTurn = <T>(work: () => Promise<T>): Promise<T> => {
    const done = this.#last.then(() => outsideConnections(work));
    this.#last = done.catch(() => undefined);
    return done;
  };
}
