// The one way to store a send that may be too large for one journal entry. It is refused as a whole, or it finishes.
import { Slice, type Steps } from '../../../base/slices.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import type { SendOutcome } from '../../../core/queue-types.ts';
import { isTransfer, type SendOptions } from '../../../core/send-types.ts';
import { inParts, withMemory, type FanOutBroker, type FanOutContext } from './part-writer.ts';
import {
  BUILT_PART,
  fitInOneEntry,
  largestOf,
  MOVED_PART,
  partsOf,
  planBytesOf,
  planOf,
  type Part,
  type PlannedCopy,
} from './parts.ts';
import { Targets } from './targets.ts';

/** A fan-out whose copies take less is built without a reservation. */
const UNCHARGED_BYTES_MAX = 64 * 1024;
const COPIES_PER_STEP = 256;
const NONE: readonly never[] = [];

/** Copies that have yet to be built. */
export interface Unbuilt<Copy extends PlannedCopy> {
  readonly copies: readonly Copy[];
  /** Makes one message for each of these copies. It is called for each part, in order, just before the part is stored. */
  readonly build: (copies: readonly Copy[]) => Steps<readonly OutgoingMessage[]>;
}

export interface FanOut<Copy extends PlannedCopy> extends Unbuilt<Copy> {
  /** The options that the send would have if it were one entry. Its source is removed with the last part. */
  readonly options: SendOptions;
  /** For events of `options.append` that a log copies to its subscribers. */
  readonly subscribers?: Subscribers;
}

interface Subscribers {
  readonly eventsPerEntry: number;
  /** See `LogTarget`. */
  readonly unreached: readonly ChannelName[];
}

/**
 * Like `broker.send`, for any number of messages. If they fit in one entry, it is that call, in the same tick. Otherwise see `storeFanOut`.
 */
export function sendInParts(
  context: FanOutContext,
  broker: FanOutBroker,
  messages: readonly OutgoingMessage[],
  options: SendOptions,
): Promise<readonly SendOutcome[]> {
  if (fitInOneEntry(messages) && fitInOneEntry(options.append ?? NONE)) return broker.send(messages, options);
  return storeFanOut(context, broker, { ...builtAlready(messages), options });
}

/** Like `broker.append`, for events that a log copies to so many subscribers that they need several entries. */
export async function appendFanOut(
  context: FanOutContext,
  broker: FanOutBroker,
  append: readonly OutgoingMessage[],
  subscribers: Subscribers,
): Promise<void> {
  await storeFanOut(context, broker, {
    ...builtAlready(NONE),
    options: { form: 'send', append },
    subscribers,
  });
}

/** The messages, followed by copies that have yet to be built. */
export function followedBy(
  messages: readonly OutgoingMessage[],
  rest: Unbuilt<PlannedCopy>,
): Unbuilt<PlannedCopy> {
  let next = 0;
  function* build(part: readonly PlannedCopy[]): Steps<readonly OutgoingMessage[]> {
    const own = messages.slice(next, (next += part.length));
    return [...own, ...(yield* rest.build(part.slice(own.length)))];
  }
  return { copies: [...planOf(messages), ...rest.copies], build };
}

export function builtAlready(messages: readonly OutgoingMessage[]): Unbuilt<PlannedCopy> {
  let next = 0;
  function* build({ length }: readonly PlannedCopy[]): Steps<readonly OutgoingMessage[]> {
    yield;
    return messages.slice(next, (next += length));
  }
  return { copies: planOf(messages), build };
}

/**
 * Builds and stores the copies, one journal entry at a time, and returns their outcomes as `broker.send` does. It may first wait for
 * memory, so a later send can overtake it.
 *
 * A fan-out of several entries is admitted once. If that fails, nothing is stored. Afterwards only its own queue can refuse a copy: one
 * that was deleted meanwhile, even with `allOrNothing`, or a full one without it. If the broker fails in between, the error's code is
 * `outcome-unknown`.
 */
export function storeFanOut<Copy extends PlannedCopy>(
  context: FanOutContext,
  broker: FanOutBroker,
  fanOut: FanOut<Copy>,
  slice = new Slice(),
): Promise<readonly SendOutcome[]> {
  const { copies, build, options, subscribers } = fanOut;
  const { append = NONE } = options;
  const isMove = (options.acks ?? options.positions ?? NONE).length > 0;
  const limits = isMove && partsOf(copies, MOVED_PART).length === 1 ? MOVED_PART : BUILT_PART;
  const parts = partsOf(copies, limits);
  const events = append.length === 0 ? NONE : planOf(append).map((event) => ({ ...event, isShared: false }));
  const eventParts = partsOf(
    events,
    subscribers === undefined ? limits : { ...limits, copies: subscribers.eventsPerEntry },
  );
  if (parts.length > 1 || eventParts.length > 1)
    return storeParts(context, broker, { ...fanOut, parts, events, eventParts }, slice);
  const store = (): Promise<readonly SendOutcome[]> => {
    const built = slice.run(build(copies));
    return built instanceof Promise
      ? built.then((all) => broker.send(all, options))
      : broker.send(built, options);
  };
  const partBytes = largestOf(parts);
  if (partBytes <= UNCHARGED_BYTES_MAX) return store();
  return withMemory(context, { planBytes: planBytesOf(copies), partBytes, key: undefined }, store);
}

interface Parted {
  readonly parts: readonly Part[];
  readonly events: readonly PlannedCopy[];
  /** The first of them shares its entry with the last of `parts`. */
  readonly eventParts: readonly Part[];
}

async function storeParts<Copy extends PlannedCopy>(
  context: FanOutContext,
  broker: FanOutBroker,
  { copies, build, options, subscribers, parts, events, eventParts }: FanOut<Copy> & Parted,
  slice: Slice,
): Promise<readonly SendOutcome[]> {
  const targets = new Targets(broker);
  for (const [i, copy] of copies.entries()) {
    targets.addCopy(copy);
    if ((i + 1) % COPIES_PER_STEP === 0 && slice.isSpent()) await slice.next();
  }
  for (const event of events) targets.addEvent(event, subscribers?.unreached ?? NONE);
  const planBytes = planBytesOf(copies) + planBytesOf(events);
  const partBytes = Math.max(largestOf(parts), largestOf(eventParts));
  const count = parts.length + eventParts.length - 1;
  const needsAllQueues = options.allOrNothing === true && options.createMissing !== true;
  const outcomes: SendOutcome[] = [];
  const state = { isAdmitted: false };
  try {
    await inParts(
      context,
      broker,
      { options, targets, needsAllQueues, planBytes, partBytes },
      async (writer) => {
        state.isAdmitted = true;
        for (let i = 0; i < count; i++) {
          if (slice.isSpent()) await slice.next();
          const part = parts[i];
          const eventPart = eventParts[i - parts.length + 1];
          const messages =
            part === undefined ? NONE : await slice.run(build(copies.slice(part.from, part.to)));
          const append = (eventPart && options.append?.slice(eventPart.from, eventPart.to)) ?? NONE;
          for (const outcome of await writer.write(messages, append, i === count - 1 ? 'last' : 'earlier'))
            outcomes.push(outcome);
        }
      },
    );
  } catch (caught) {
    // One entry reports a full or missing queue in its outcomes.
    const error = BrokerError.from(caught);
    const isOfQueue = error.kind === 'not-found' || (error.kind === 'limit' && !isTransfer(options));
    if (state.isAdmitted || !isOfQueue || options.allOrNothing !== true || copies.length === 0) throw caught;
    return copies.map(() => ({ ok: false, error }));
  }
  return outcomes;
}
