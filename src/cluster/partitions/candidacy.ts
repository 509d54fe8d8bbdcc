import { deferred, type Deferred } from '../../base/deferred.js';
import type { Log } from '../../base/log.js';
import type { OpenBroker } from '../../core/broker.js';
import { BrokerError } from '../../core/errors.js';
import type { Journal } from '../../core/ports/journal.js';
import type { Tenure } from '../../core/ports/tenure.js';
import type { Claim } from '../contract.js';
import type { Opened, OwnPartition } from './own-partition.js';

/** A follower with fewer messages of the stream to read than this keeps up. */
const KEEPS_UP_MAX = 1_000;
/** What is left then is read while nobody serves: so in its first looks, while it still gains on the owner, it has to be this near. */
const NEAR_MAX = 32;
const GAINING_LOOKS = 6;

/** How a journal is opened: with the epoch of a claim, or, to follow its owner until then, with the promise of one. */
export interface JournalRequest {
  readonly partition: number;
  readonly claim: number | Promise<number>;
  readonly onFollow: (lag: number) => void;
  readonly onDeposed: (reason: string) => void;
}

export interface CandidacyParts {
  readonly openJournal: (request: JournalRequest) => Promise<Journal>;
  /** Reads the journal; closes it when that fails. */
  readonly openBroker: (parts: {
    readonly partition: number;
    readonly journal: Journal;
    readonly tenure: Tenure;
    readonly lastCheckpoint: () => boolean;
  }) => Promise<OpenBroker>;
  /** See `CatalogAccess.caughtUp`. */
  readonly caughtUp: () => Promise<void>;
  readonly serve: (opened: Opened) => OwnPartition;
  /** It keeps up, serves, or serves no more. */
  readonly changed: () => void;
  readonly log: Log;
}

/** This node's one go at a partition: it follows the journal, serves once it has the claim, and gives all back at the end. */
export class Candidacy {
  readonly partition: number;
  claim: Claim | undefined;
  serving: OwnPartition | undefined;
  /** Messages of the journal that it had still to read when it last looked. */
  lag = 0;
  keepsUp = false;
  isEnding = false;
  /** Resolves when the journal is closed and the claim given back; true when it failed. Never rejects. */
  readonly done: Promise<boolean>;
  readonly #p: CandidacyParts;
  readonly #claimed = deferred<number>();
  readonly #ending: Deferred<void> = deferred();
  readonly #handingOver: Deferred<void> = deferred();
  #isFollowed = false;
  #looks = 0;

  constructor(partition: number, claim: Claim | undefined, parts: CandidacyParts) {
    this.partition = partition;
    this.#p = parts;
    // The journal hears of it, if it got so far.
    this.#claimed.promise.catch(() => undefined);
    if (claim !== undefined) this.grant(claim);
    this.done = this.#run();
  }

  grant(claim: Claim): void {
    this.claim = claim;
    this.#claimed.resolve(claim.epoch);
    void claim.lost.then((reason) => this.#lose(reason));
  }

  /** Ends for a successor that has the state already, as soon as that takes no time. */
  handOver(): void {
    if (this.serving === undefined) this.end(true);
    else this.#handingOver.resolve();
  }

  /** `isFollowed`: somebody has the state already, and needs no checkpoint. */
  end(isFollowed = false): void {
    if (this.isEnding) return;
    this.isEnding = true;
    this.#isFollowed = isFollowed;
    this.#claimed.reject(
      new BrokerError('draining', 'This node is no longer a candidate to lead the partition'),
    );
    this.#ending.resolve();
    const { serving } = this;
    this.serving = undefined;
    serving?.end();
    this.#p.changed();
  }

  #lose(reason: string): void {
    if (!this.isEnding)
      this.#p.log.warn('Lost leadership of a partition', { partition: this.partition, reason });
    this.end(true);
  }

  async #run(): Promise<boolean> {
    const { partition } = this;
    const { log, caughtUp, serve, changed } = this.#p;
    let broker: OpenBroker | undefined;
    let failed = false;
    try {
      const opened = await this.#open();
      broker = opened.broker;
      // An earlier owner may have made a channel that this node has not heard of, and would delete.
      await Promise.race([caughtUp(), this.#ending.promise]);
      if (!this.isEnding && this.claim !== undefined) {
        this.serving = serve({ ...opened, number: partition, claim: this.claim });
        log.info('This node is now the leader of a partition', { partition, epoch: this.claim.epoch });
        changed();
      }
      await Promise.race([this.#ending.promise, this.#handingOver.promise.then(() => opened.broker.rest())]);
      this.end(true);
    } catch (error) {
      failed = !this.isEnding;
      if (failed) log.warn('Failed to open a partition', { partition, error: String(error) });
    }
    this.end();
    await broker?.close().catch((error: unknown) => {
      log.warn('Failed to close a partition cleanly', { partition, error: String(error) });
    });
    await this.claim?.release();
    return failed;
  }

  async #open(): Promise<Pick<Opened, 'broker' | 'journal'>> {
    const { partition } = this;
    const journal = await this.#p.openJournal({
      partition,
      claim: this.claim?.epoch ?? this.#claimed.promise,
      onFollow: (lag) => this.#followed(lag),
      onDeposed: (reason) => this.#lose(reason),
    });
    const isHeld = (): boolean => this.claim?.held === true;
    const tenure = {
      get held() {
        return isHeld();
      },
    };
    const lastCheckpoint = (): boolean => !this.#isFollowed && isHeld();
    return { journal, broker: await this.#p.openBroker({ partition, journal, tenure, lastCheckpoint }) };
  }

  /** The first look comes before anything is read. */
  #followed(lag: number): void {
    this.lag = lag;
    this.#looks++;
    const isAsNearAsItGets =
      this.keepsUp || this.#looks > GAINING_LOOKS || lag <= (this.#looks > 1 ? NEAR_MAX : 0);
    const keepsUp = lag < KEEPS_UP_MAX && isAsNearAsItGets;
    if (keepsUp === this.keepsUp) return;
    this.keepsUp = keepsUp;
    this.#p.changed();
  }
}
