// Admits a fan-out of several journal entries once, and then stores its parts, which no limit refuses (ADR-0099).
import { realTime, type Clock } from '../../../base/clock.ts';
import type { MemoryAccount } from '../../../base/memory/account.ts';
import type { FanOutNeed } from '../../../base/memory/fan-out-memory.ts';
import type { Broker, BrokerView } from '../../../core/broker-api.ts';
import { BrokerError, NOT_ADMITTED, OUTCOME_UNKNOWN } from '../../../core/errors.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import type { SendOutcome } from '../../../core/queue-types.ts';
import { isSharedBatch, writerOf, type AdmittedFanOut, type SendOptions } from '../../../core/send-types.ts';
import { pause } from '../delivery/pause.ts';
import type { Targets } from './targets.ts';

/** How a part waits for a slow journal, a full outbox, or an alarm whose reserve is used up. */
export const PART_WAIT = { retryMs: 50, msMax: 60_000 } as const;

export type FanOutBroker = Pick<Broker, 'send' | 'admit'> & BrokerView;

export interface FanOutContext {
  readonly memory: Pick<MemoryAccount, 'fanOuts'>;
  readonly clock: Clock;
}

export interface Admission extends Omit<FanOutNeed, 'key' | 'partBytes'> {
  /** The options that the send would have if it were one entry. */
  readonly options: SendOptions;
  readonly targets: Targets;
  /** See `AdmitRequest`. */
  readonly needsAllQueues: boolean;
  /** The content of the largest part. */
  readonly partBytes: number;
}

/** Runs `work` with the memory that it needs. It starts in this tick if the memory is free. Rejects with `not-admitted` if there is none. */
export async function withMemory<T>(
  { memory }: FanOutContext,
  need: FanOutNeed,
  work: () => Promise<T>,
): Promise<T> {
  // A part is in memory twice: as messages, and in its entry.
  const reserved = memory.fanOuts.reserve({ ...need, partBytes: 2 * need.partBytes });
  const release = reserved instanceof Promise ? await reserved : reserved;
  if (release === undefined)
    throw new BrokerError(
      'unavailable',
      'Too many large fan-outs are waiting for memory (see REQUESTS_MEMORY_MAX_BYTES). Try again',
      NOT_ADMITTED,
    );
  try {
    return await work();
  } finally {
    release();
  }
}

/**
 * Waits for the fan-out's turn, admits it, and runs `write`. It rejects without calling `write` if the fan-out is refused. Fan-outs that
 * begin at the same channel take turns, so that each is admitted with the copies of the one before it counted.
 */
export function inParts<T>(
  context: FanOutContext,
  broker: FanOutBroker,
  { options, targets, needsAllQueues, planBytes, partBytes }: Admission,
  write: (writer: PartWriter) => Promise<T>,
): Promise<T> {
  const via = writerOf(targets.first, options);
  return withMemory(context, { planBytes, partBytes, key: via?.channel }, async () => {
    const admitted = await broker.admit({
      form: options.form,
      allOrNothing: options.allOrNothing === true,
      needsAllQueues,
      mayDrop: options.mayDrop ?? [],
      source: options.acks?.[0]?.channel,
      via: isOneEntry(options) ? via : undefined,
      queues: targets.queues,
      logs: targets.logs,
      largestMessageBytes: targets.largestBytes,
      largestPartBytes: partBytes,
    });
    return write(new PartWriter(realTime(context.clock), broker, options, admitted));
  });
}

/** Whether a cluster would write the send in one partition. */
function isOneEntry({ together, allOrNothing, acks, positions, append = [] }: SendOptions): boolean {
  return together === true || allOrNothing === true || (acks ?? positions) !== undefined || append.length > 0;
}

/** Stores the parts of one admitted fan-out. Await each part before the next. */
export class PartWriter {
  readonly #clock: Clock;
  readonly #broker: FanOutBroker;
  readonly #options: SendOptions;
  readonly #partOf: AdmittedFanOut;
  #hasStored = false;

  constructor(clock: Clock, broker: FanOutBroker, options: SendOptions, partOf: AdmittedFanOut) {
    this.#clock = clock;
    this.#broker = broker;
    this.#options = options;
    this.#partOf = partOf;
  }

  /** Only the last part removes the source. So a crash can repeat the copies of the parts before it, but cannot lose one. */
  async write(
    messages: readonly OutgoingMessage[],
    append: readonly OutgoingMessage[],
    which: 'last' | 'earlier',
  ): Promise<readonly SendOutcome[]> {
    const options = {
      ...(which === 'last' ? this.#options : withoutSource(this.#options)),
      partOf: this.#partOf,
    };
    try {
      const outcomes = await this.#sendToExisting(messages, { ...options, append });
      this.#hasStored = true;
      return outcomes;
    } catch (caught) {
      const error = BrokerError.from(caught);
      if (!this.#hasStored || error.kind !== 'unavailable') throw caught;
      throw new BrokerError(
        'unavailable',
        `Only some of the copies were stored: ${error.message}`,
        OUTCOME_UNKNOWN,
      );
    }
  }

  /** A queue that was deleted after the admission refuses only its own copies, as if it had been deleted after the fan-out. */
  async #sendToExisting(
    messages: readonly OutgoingMessage[],
    options: SendOptions,
  ): Promise<readonly SendOutcome[]> {
    const outcomes = await this.#sendWhenAdmitted(messages, options);
    const refusal = options.allOrNothing === true ? outcomes.find((one) => !one.ok) : undefined;
    // After a refusal, a batch of all or nothing has no stored message.
    if (refusal === undefined || outcomes.some(({ ok }) => ok)) return outcomes;
    const broker = this.#broker;
    const exists = messages.map(({ channel }) => broker.queueStats(broker.baseOf(channel)) !== undefined);
    if (refusal.error.kind !== 'not-found' || !exists.includes(false)) throw refusal.error;
    const rest = await this.#sendToExisting(
      messages.filter((_, i) => exists[i]),
      options,
    );
    let next = 0;
    return exists.map((is) => (is ? (rest[next++] as SendOutcome) : refusal));
  }

  async #sendWhenAdmitted(
    messages: readonly OutgoingMessage[],
    options: SendOptions,
  ): Promise<readonly SendOutcome[]> {
    const outcomes = new Array<SendOutcome>(messages.length);
    let places = messages.map((_, i) => i);
    for (let waitedMs = 0; ; waitedMs += PART_WAIT.retryMs) {
      const mayWait = waitedMs < PART_WAIT.msMax;
      try {
        const given = await this.#broker.send(
          places.map((i) => messages[i] as OutgoingMessage),
          options,
        );
        for (const [at, i] of places.entries()) outcomes[i] = given[at] as SendOutcome;
        // One of several partitions may have had no room for its messages.
        places = places.filter((i) => outcomes[i]?.ok === false && mustWait(outcomes[i].error));
        if (places.length === 0 || !mayWait) return outcomes;
      } catch (caught) {
        if (!mayWait || !mustWait(BrokerError.from(caught))) throw caught;
      }
      await pause(this.#clock, PART_WAIT.retryMs);
    }
  }
}

function mustWait({ errorCode }: BrokerError): boolean {
  return errorCode === 'not-admitted';
}

function withoutSource(options: SendOptions): SendOptions {
  if (isSharedBatch(options)) return { ...options, acks: [] };
  if ((options.acks ?? options.positions) === undefined) return options;
  const { allOrNothing = false, createMissing = false, onlyAsLeader = false } = options;
  return { form: 'send', allOrNothing, createMissing, onlyAsLeader };
}
