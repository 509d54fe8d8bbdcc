import { nextTurn } from '../../base/turn.ts';
import { within } from '../../base/within.ts';
import { Baseline } from './baseline.ts';
import type { FoundMessage } from './message-search.ts';
import { finishHeldMessages } from './held-messages.ts';
import type { ResetParts } from './reset-parts.ts';
import { RestorePoints } from './restore-points.ts';
import {
  clockRequest,
  idleRequest,
  noMessageRequest,
  readQuery,
  readRequest,
  resetRequest,
  TEST_API_LIMITS,
  waitRequest,
} from './requests.ts';
import { Waits } from './waits.ts';
import { FaultApi } from './fault-api.ts';
import type { DeclarationHost } from '../declarations/host.ts';
import type { RouteHost } from '../routes/host.ts';
import { hasWaitingSlices } from '../../base/slices.ts';
import { TEST_KIT_POINTS } from './strict-points.ts';
import { waitForConsumer } from './consumer-wait.ts';

/** A reset empties the broker again while messages that were on their way between queues arrive, but at most this often. */
const EMPTYINGS_MAX = 5;
/** Each wait for paused work ends after this many turns, because a busy client may keep adding more. */
const PAUSED_TURNS_MAX = 200;

/** The result of a check that has passed. */
type Passed = { readonly warnings: readonly string[] } | undefined;

export interface TestApiParts extends ResetParts {
  readonly routes: RouteHost;
  /** Whether the store was in use before this start. */
  readonly hasStoredData: boolean;
  /** Applies the configured aliases. */
  readonly declarations: Pick<DeclarationHost, 'reloads' | 'restore'>;
}

/** Reset, clock and waits, for the HTTP routes and for `polymq/testing`. The methods take unchecked input and reject with BrokerError. */
export class TestApi {
  readonly faults: FaultApi;
  readonly #parts: TestApiParts;
  readonly #waits: Waits;
  readonly #resetHooks: (() => void)[] = [];
  #reloadsAtBaseline = 0;
  #baseline: Baseline | undefined;
  #restorePoints: RestorePoints | undefined;
  /** Whether the baseline may have resources that an earlier run left in the store. */
  #hasLeftovers: boolean;
  /** The last reset or jump. They run one after another. */
  #last: Promise<unknown> = Promise.resolve();

  constructor(parts: TestApiParts) {
    this.#parts = parts;
    this.#waits = new Waits(parts);
    this.faults = new FaultApi(parts.faults, this.#waits);
    this.onReset(() => this.faults.clear());
    this.#hasLeftovers = parts.hasStoredData;
  }

  /** Call it when the connectors have created the declared resources. */
  started(): Promise<void> {
    return this.#inTurn(async () => this.#takeBaseline());
  }

  /** Makes all resources that exist now the ones that a reset returns to. Init scripts need it, because only they know what they declare. */
  keepCurrentResources(): Promise<void> {
    this.#hasLeftovers = false;
    return this.started();
  }

  /** `clear` is called at the beginning of every reset. */
  onReset(clear: () => void): void {
    this.#resetHooks.push(clear);
  }

  /** Only in strict mode does it return the clock to real time. */
  async reset(input: unknown): Promise<Passed> {
    const { keepResources } = readRequest(resetRequest, input);
    const { broker, clock, connectors, routes, strict } = this.#parts;
    const warnings: string[] = [];
    await this.#inTurn(async () => {
      await this.#parts.faults.outage.dropHanging();
      for (const clear of this.#resetHooks) clear();
      const since = clock.real.now();
      warnings.push(...(await finishHeldMessages(this.#parts, this.#waits.returned)));
      if (!keepResources) warnings.push(...((await this.#restorePoints?.update()) ?? []));
      const before = [...broker.queues(''), ...broker.logs('')];
      // A route would otherwise deliver what it has already read, and repair the internal subscriptions that are being restored.
      await routes.running?.pause();
      try {
        // Before the broker is emptied, so that no message of a running producer keeps a time in the future.
        const rewinds = strict.enforces(TEST_KIT_POINTS['clock-after-reset']) && clock.aheadMs > 0;
        if (rewinds) clock.rewind();
        // Emptied first, so that restoring a queue's limits cannot dead-letter anything.
        await this.#empty();
        if (!keepResources) warnings.push(...(await this.#restore()));
        if (rewinds) await this.#baseline?.rewindTo(clock.now());
        await Promise.all(connectors.map(async (connector) => connector.clear()));
        if (broker.stats().messages > 0) await this.#empty();
      } finally {
        await routes.running?.resume();
        await this.faults.endOutage();
      }
      this.#parts.faults.consumers.forgetBefore(since);
      this.#waits.clear(before);
    });
    return this.#passed(warnings);
  }

  /** Message time, in Unix ms. */
  now(): { readonly now: number } {
    return { now: this.#parts.clock.now() };
  }

  /** Resolves when everything that fell due has happened, pushes included. */
  async advance(input: unknown): Promise<{ readonly now: number }> {
    const { advanceMs } = readRequest(clockRequest, input);
    const { clock } = this.#parts;
    let waitsForPushes = true;
    let pushRoundsLeft: number = TEST_API_LIMITS.pushRoundsMax;
    let { tracked } = clock;
    const settle = async (): Promise<boolean> => {
      const giveUpAt = clock.real.now() + TEST_API_LIMITS.pushPatienceMs;
      await this.#finishWrites();
      while (waitsForPushes && clock.work.size > 0) {
        await within(clock, giveUpAt - clock.real.now(), Promise.all(clock.work));
        waitsForPushes = clock.real.now() < giveUpAt;
        await this.#finishWrites();
      }
      if (clock.tracked > tracked) pushRoundsLeft--;
      tracked = clock.tracked;
      return pushRoundsLeft > 0;
    };
    await this.#inTurn(async () => {
      await settle();
      await clock.advance(advanceMs, settle);
    });
    return this.now();
  }

  async waitForMessage(input: unknown, signal?: AbortSignal): Promise<FoundMessage> {
    return this.#waits.forMessage(readQuery(waitRequest, input), signal);
  }

  async expectNoMessage(input: unknown, signal?: AbortSignal): Promise<Passed> {
    await this.#waits.forNoMessage(readQuery(noMessageRequest, input), signal);
    return this.#passed([]);
  }

  async waitUntilIdle(input: unknown, signal?: AbortSignal): Promise<Passed> {
    return this.#passed(await this.#waits.untilIdle(readRequest(idleRequest, input), signal));
  }

  waitForConsumer(input: unknown, signal?: AbortSignal): Promise<undefined> {
    const waits = this.#waits;
    return waits.whileRunning(signal, (ended) => waitForConsumer(input, { ...this.#parts, waits }, ended));
  }

  /** For the channel of a search of the trace that has found nothing. Rejects if nothing has that name. */
  checkTraced(channel: string): Promise<void> {
    return this.#waits.checkTraced(channel);
  }

  /** Ends the running waits, and what would keep the connectors from draining. */
  stop(): void {
    this.#waits.stop();
    this.faults.clear();
    void this.#parts.faults.outage.dropHanging();
  }

  #passed(own: readonly string[]): Passed {
    const warnings = [...own, ...this.#parts.strict.takeSilentEffects()];
    return warnings.length === 0 ? undefined : { warnings };
  }

  #inTurn(work: () => Promise<void>): Promise<void> {
    const done = this.#last.then(work);
    this.#last = done.catch(() => undefined);
    return done;
  }

  /** Waits for the writes that have begun, and for the writes that follow from them, such as a dead letter's. */
  async #finishWrites(): Promise<void> {
    const { broker } = this.#parts;
    await finishPausedWork();
    await broker.flush();
    await Promise.all(broker.queues('').flatMap((name) => broker.pendingDeadLetters(name) ?? []));
    await finishPausedWork();
  }

  #takeBaseline(): void {
    this.#reloadsAtBaseline = this.#parts.declarations.reloads;
    this.#baseline = new Baseline(this.#parts.broker, this.#parts.connectors);
    this.#restorePoints = new RestorePoints(this.#parts, this.#baseline);
  }

  async #restore(): Promise<readonly string[]> {
    const target = this.#restorePoints?.current;
    const warnings = (await target?.restore()) ?? [];
    const { declarations } = this.#parts;
    const removesAll = this.#hasLeftovers && target === this.#baseline;
    if (!removesAll && declarations.reloads === this.#reloadsAtBaseline) return warnings;
    // The declared resources cannot be told from the leftovers, so the first reset removes all and declares them again.
    if (removesAll) await this.#baseline?.removeStored();
    await declarations.restore();
    if (target !== this.#baseline) return warnings;
    this.#takeBaseline();
    this.#hasLeftovers = false;
    return warnings;
  }

  async #empty(): Promise<void> {
    const { broker } = this.#parts;
    for (let round = 0; round < EMPTYINGS_MAX; round++) {
      if (hasWaitingSlices()) await finishPausedWork();
      await broker.flush();
      await broker.empty();
      await finishPausedWork();
      if (broker.stats().messages === 0) return;
    }
  }
}

/** Waits for one turn, and then for the work that the broker has put off until later turns. */
async function finishPausedWork(): Promise<void> {
  await nextTurn();
  for (let turns = 0; turns < PAUSED_TURNS_MAX && hasWaitingSlices(); turns++) await nextTurn();
}
