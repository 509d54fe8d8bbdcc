import { BrokerError } from '../../../core/errors.ts';
import type { LeaseCalls } from '../../../core/ports/lease-calls.ts';
import { LOG_WINDOWS, STORE_FEATURE_KIND, useStoreFeature } from '../../../core/ports/store-features.ts';
import type { WindowDescription, WindowName } from '../../../core/window-types.ts';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import { notOfType } from '../groups/group.ts';
import { requireGroupId } from '../groups/limits.ts';
import type { GroupOperations } from '../groups/operations.ts';
import { ErrorCode, KafkaError } from '../wire/errors.ts';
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
  readonly #groups: GroupOperations;
  #raisingFormat: Promise<unknown> | undefined;
  #hasWarned = false;

  constructor(context: ServerContext, groups: GroupOperations) {
    this.sessions = new ShareSessions(context.ownBroker, context.placement.node);
    this.finder = new SessionFinder(context.nodes?.peers, this.sessions);
    this.node = context.placement.node;
    this.leaseCalls = context.placement.leaseCalls;
    this.#context = context;
    this.#groups = groups;
  }

  /** Until then there is no window, and another node may not know the calls about them. */
  get isInUse(): boolean {
    return this.#context.ownBroker.registry.get(STORE_FEATURE_KIND, LOG_WINDOWS) !== undefined;
  }

  async describeWindow(name: WindowName): Promise<WindowDescription | undefined> {
    return this.isInUse ? this.#context.ownBroker.batches.describeWindow(name) : undefined;
  }

  /** Call it before a share group may be created. The first one raises the store's format. */
  async prepareFor(groupId: string): Promise<void> {
    if (this.isInUse) return;
    requireGroupId(groupId);
    const { type = 'share' } = (await this.#groups.describe({ groupId })) ?? {};
    if (type !== 'share') throw notOfType(groupId, 'share');
    await (this.#raisingFormat ??= this.#context.ownBroker
      .change([useStoreFeature(LOG_WINDOWS)])
      .catch((caught: unknown) => this.#refuse(caught))
      .finally(() => (this.#raisingFormat = undefined)));
  }

  /** Clients do not show the message, which names the node to upgrade. */
  #refuse(caught: unknown): never {
    const { kind, message } = BrokerError.from(caught);
    if (kind !== 'precondition') throw caught;
    if (!this.#hasWarned) this.#context.log.warn(message);
    this.#hasWarned = true;
    throw new KafkaError(ErrorCode.UNSUPPORTED_VERSION, message);
  }
}
