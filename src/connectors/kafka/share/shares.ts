import type { LeaseCalls } from '../../../core/ports/lease-calls.ts';
import { WINDOWS_USED, type WindowDescription, type WindowName } from '../../../core/window-types.ts';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import { ShareSessions } from './sessions.ts';
import { SessionFinder } from './session-finder.ts';

/** What the share requests of one node have in common. */
export class Shares {
  readonly sessions: ShareSessions;
  readonly finder: SessionFinder;
  /** See `WindowLease.node`. */
  readonly node: string | undefined;
  readonly leaseCalls: LeaseCalls;
  readonly #context: ServerContext;
  #noting: Promise<unknown> | undefined;

  constructor(context: ServerContext) {
    this.sessions = new ShareSessions(context.ownBroker, context.placement.node);
    this.finder = new SessionFinder(context.nodes?.peers, this.sessions);
    this.node = context.placement.node;
    this.leaseCalls = context.placement.leaseCalls;
    this.#context = context;
  }

  /**
   * Whether a node of the cluster may have a share session. Looking for one asks every node, so a cluster without share groups must
   * not do that: a silent node would hold up all metadata requests.
   */
  get mayHaveSessions(): boolean {
    return this.#context.ownBroker.registry.get(WINDOWS_USED.kind, WINDOWS_USED.key) !== undefined;
  }

  describeWindow(name: WindowName): Promise<WindowDescription | undefined> {
    return this.#context.ownBroker.batches.describeWindow(name);
  }

  /** Tells all nodes that share groups are in use. The member does not wait for the controller, and its next heartbeat retries a failure. */
  noteMember(): void {
    const { nodes, ownBroker, log } = this.#context;
    if (nodes?.peers === undefined || this.mayHaveSessions) return;
    this.#noting ??= ownBroker
      .change([{ do: 'put', ...WINDOWS_USED, value: true }])
      .catch((error: unknown) => log.debug('Failed to record that share groups are in use', { error }))
      .finally(() => (this.#noting = undefined));
  }
}
