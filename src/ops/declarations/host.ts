// What every node has of declarations. The reconciler's code is imported when there is something to reconcile.
import type { Clock, Timer } from '../../base/clock.ts';
import type { IdSource } from '../../base/ids.ts';
import type { Log } from '../../base/log.ts';
import type { DeclaredLists } from '../../connectors/kit/declared/declared-kinds.ts';
import type { Client } from '../../core/access/gatekeeper.ts';
import { BrokerError } from '../../core/errors.ts';
import { SINGLE_NODE, type NodeBus } from '../../core/ports/node-bus.ts';
import type { Json } from '../api/responses/json.ts';
import { encodeLists, type EncodedLists } from './encoded-lists.ts';
import type { Leader } from './leader.ts';
import { FILE_KIND } from './marks.ts';
import type { Applied } from './reconciler.ts';
import {
  CONFIGURATIONS,
  type ConfigurationCall,
  type DeclarationAdmin,
  type OfferAnswer,
  type RunCall,
} from './services.ts';
import {
  NOTHING_APPLIED,
  RETRY_MS,
  type Difference,
  type LedBroker,
  type NodeConfiguration,
  type Skipped,
} from './types.ts';
import type { NodeVersions } from './versions.ts';

export interface HostParts {
  /** Checks the lists that a client or another node has sent. Rejects with `invalid-argument`. */
  readonly checkLists: (lists: EncodedLists) => Promise<DeclaredLists>;
  /** Writes the changes that a configuration has caused to the audit log. */
  readonly audit: (changes: readonly string[]) => void;
  /** Real time. */
  readonly clock: Clock;
  readonly ids: IdSource;
  readonly log: Log;
}

/** What a cluster node adds. */
export interface ClusterRole {
  /** Whether it still holds the controller's leadership. */
  readonly leads: () => boolean;
  readonly onSkippedChange: () => void;
}

export class DeclarationHost implements DeclarationAdmin {
  cluster: ClusterRole | undefined;
  /** How often this node's declarations have changed since it began to lead. */
  reloads = 0;
  readonly #parts: HostParts;
  #configuration: NodeConfiguration = { versions: [], readAt: 0 };
  #bus: NodeBus = SINGLE_NODE;
  /** Set when this node begins to lead. */
  #broker: LedBroker | undefined;
  #loading: Promise<Leader> | undefined;
  #leader: Leader | undefined;
  /** It has applied its own configuration as the leader. */
  #hasStarted = false;
  #isFollowing = false;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(parts: HostParts) {
    this.#parts = parts;
  }

  /** What this node, as the leader, could not apply of its own configuration. */
  get skipped(): readonly Skipped[] {
    return this.#leader?.configured.skipped ?? [];
  }

  /** Sets this node's configuration. One that leads or follows applies it. */
  async configure(configuration: NodeConfiguration): Promise<void> {
    const before = this.#configuration;
    const isSame = (field: 'digest' | 'writtenAt'): boolean => {
      const textOf = ({ versions }: NodeVersions): string =>
        versions.map((one) => `${one.name} ${one[field]}`).join();
      return before.readAt !== 0 && textOf(before) === textOf(configuration);
    };
    // An older file that is written again is a rollback.
    if (isSame('digest') && isSame('writtenAt')) return;
    if (!isSame('digest') && this.#broker !== undefined) this.reloads++;
    this.#configuration = configuration;
    if (this.#broker !== undefined) await (await this.#load()).reload(() => this.#configuration);
    else if (this.#isFollowing) this.#offerAfter(0);
  }

  /** Not for a gateway, which never leads and whose declarations do not count. */
  join(bus: NodeBus): void {
    this.#bus = bus;
    CONFIGURATIONS.serve(bus, (request, from) => this.#answer(request, from));
  }

  /** From now on, this node brings its configuration to the controller's leader. Call it when the configuration has passed its check. */
  follow(): void {
    this.#isFollowing = true;
    if (this.#broker === undefined) this.#offerAfter(0);
  }

  /** Applies this node's configuration as the controller's leader, which it then stays. */
  async lead(broker: LedBroker): Promise<Applied> {
    this.#timer?.cancel();
    this.#broker ??= broker;
    const isUnused =
      this.#configuration.versions.every(({ digest }) => digest === '') &&
      broker.live.broker.registry.count(FILE_KIND) === 0;
    const applied = isUnused ? NOTHING_APPLIED : await (await this.#load()).start(this.#configuration);
    this.#hasStarted = true;
    return applied;
  }

  /** For the test API's reset, which has returned to earlier resources: applies this node's configuration again. */
  async restore(): Promise<void> {
    if (this.#broker !== undefined) await this.lead(this.#broker);
  }

  async run(call: RunCall): Promise<Json<'DeclarationRun'>> {
    if (!this.#hasStarted) throw notLeading();
    return (await this.#load()).runs.answer(call);
  }

  led(): LedBroker {
    if (this.#broker !== undefined && !this.#isStopped) return this.#broker;
    throw new BrokerError('unavailable', 'The broker is starting or stopping. Try again.');
  }

  async differences(client: Client, hasText: (name: string) => boolean): Promise<readonly Difference[]> {
    const isUsed =
      (this.#broker?.live.broker.registry.count(FILE_KIND) ?? 0) > 0 || this.#leader !== undefined;
    if (!this.#hasStarted || !isUsed) return [];
    const [{ findDifferences }, leader] = await Promise.all([import('./differences.ts'), this.#load()]);
    return findDifferences(leader, client, hasText);
  }

  /** Resolves when nothing is being applied any more. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer?.cancel();
    await this.#leader?.stop();
  }

  #load(): Promise<Leader> {
    const broker = this.#broker;
    if (broker === undefined || this.#isStopped) return Promise.reject(notLeading());
    return (this.#loading ??= import('./leader.ts').then(
      ({ Leader }) =>
        (this.#leader = new Leader({
          ...this.#parts,
          broker,
          leads: () => !this.#isStopped && (this.cluster?.leads() ?? true),
          onSkippedChange: () => this.cluster?.onSkippedChange(),
          mayRefuseStart: this.cluster === undefined || broker.isDisposable,
          members: () => this.#bus.members(),
          askOthers: (except) => this.#askOthers(except),
        })),
    ));
  }

  /** The configurations of all nodes but one, by default this one. */
  async #askOthers(except: string | undefined): Promise<readonly NodeVersions[] | undefined> {
    if (this.cluster === undefined) return undefined;
    const { answers } = await CONFIGURATIONS.askAll(this.#bus, { do: 'versions' });
    const others = [...answers].filter(([node]) => node !== except).map(([, versions]) => versions);
    return except === undefined ? others : [...others, this.#versions];
  }

  get #versions(): NodeVersions {
    const { versions, readAt } = this.#configuration;
    return { versions: versions.map(({ name, digest, writtenAt }) => ({ name, digest, writtenAt })), readAt };
  }

  async #answer(request: ConfigurationCall['request'], from: string): Promise<ConfigurationCall['answer']> {
    const leads = this.#hasStarted && !this.#isStopped;
    if (request.do === 'versions') return { ...this.#versions, leads };
    if (!leads) return 'later';
    const leader = await this.#load();
    return request.do === 'offer' ? leader.consider(from, request.node) : leader.accept(from, request.node);
  }

  #offerAfter(delayMs: number): void {
    this.#timer?.cancel();
    if (this.#isStopped || this.#broker !== undefined) return;
    const timer = this.#parts.clock.after(delayMs, () => {
      void this.#offer()
        .catch((error: unknown) =>
          this.#parts.log.debug("Failed to bring the declarations to the controller's leader", { error }),
        )
        .then((answer) => {
          const nextMs = Math.min(Math.max(2 * delayMs, RETRY_MS.first), RETRY_MS.max);
          if (answer !== 'applied' && this.#timer === timer) this.#offerAfter(nextMs);
        });
    });
    this.#timer = timer;
  }

  async #offer(): Promise<OfferAnswer | undefined> {
    const bus = this.#bus;
    const { answers } = await CONFIGURATIONS.askAll(bus, { do: 'versions' });
    const [leader, theirs] = [...answers].find(([, { leads }]) => leads) ?? [];
    if (leader === undefined) return 'later';
    const isEmpty = (one: NodeVersions | undefined): boolean =>
      one?.versions.every(({ digest }) => digest === '') === true;
    if (isEmpty(theirs) && isEmpty(this.#configuration)) return 'applied';
    const answer = await CONFIGURATIONS.ask(bus, leader, { do: 'offer', node: this.#versions });
    if (answer !== 'send') return answer;
    const { versions, readAt } = this.#configuration;
    const files = versions.map((file) => ({ ...file, lists: encodeLists(file.lists) }));
    return CONFIGURATIONS.ask(bus, leader, { do: 'submit', node: { versions: files, readAt } });
  }
}

function notLeading(): BrokerError {
  return new BrokerError(
    'unavailable',
    'Declarations cannot be applied while the broker starts or stops. Try again.',
  );
}
