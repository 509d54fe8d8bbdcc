import * as v from 'valibot';
import { filledText, oneOf, structure, tableOf, whole } from '../../input/schemas/shapes.ts';
import { BrokerError } from '../../core/errors.ts';
import { MESSAGE_EVENT_KINDS } from '../../core/ports/observer.ts';
import { readBody } from '../api/messages/message-json.ts';
import { queryProblem } from './plain-data.ts';

export const TEST_API_LIMITS = {
  /** The longest single jump: a year. */
  advanceMsMax: 366 * 24 * 60 * 60 * 1000,
  /** The longest wait. */
  timeoutMsMax: 10 * 60 * 1000,
  /** Waits at the same time. */
  waitsMax: 500,
  /** A JSON body is compared with `body` only if it has at most this many values. Parsing it cannot be interrupted. */
  jsonValuesMax: 100_000,
  /** How long a jump waits for an endpoint to answer a push. After that it waits for no more pushes. */
  pushPatienceMs: 5_000,
  /** After this many stops with pushes, a jump goes straight to its end. An endpoint that keeps failing may be tried for ever. */
  pushRoundsMax: 500,
} as const;

/** Below the 5 seconds that Vitest and Jest give a test, so that they report the wait's error instead of their own. */
const DEFAULT_TIMEOUT_MS = 4_000;
/** The default of `waitUntilIdle` is longer once a log has had work left, because Kafka's clients commit only every five seconds. */
export const IDLE_TIMEOUT_MS = { queues: DEFAULT_TIMEOUT_MS, logs: 15_000 } as const;
const DEFAULT_NO_MESSAGE_MS = 200;

const timeout = (fallback: number) => v.optional(whole(0, TEST_API_LIMITS.timeoutMsMax), fallback);

const attributeValue = v.union(
  [v.string(), v.number(), v.bigint(), v.boolean()],
  'must be text, a number, true or false',
);

const conditions = {
  channel: v.optional(filledText),
  event: v.optional(oneOf(MESSAGE_EVENT_KINDS)),
  messageId: v.optional(filledText),
  body: v.optional(v.unknown()),
  text: v.optional(filledText),
  attributes: v.optional(tableOf(attributeValue)),
  count: v.optional(whole(1), 1),
};

export const waitRequest = structure({ ...conditions, timeoutMs: timeout(DEFAULT_TIMEOUT_MS) });
export const noMessageRequest = structure({ ...conditions, timeoutMs: timeout(DEFAULT_NO_MESSAGE_MS) });
export const idleRequest = structure({
  channel: conditions.channel,
  timeoutMs: v.optional(whole(0, TEST_API_LIMITS.timeoutMsMax)),
});
export const clockRequest = structure({ advanceMs: whole(0, TEST_API_LIMITS.advanceMsMax) });
export const resetRequest = structure({ keepResources: v.optional(v.boolean(), false) });

/** Checks a call's input. Errors name it "the request", because `body` is one of a wait's conditions. */
export function readRequest<S extends v.GenericSchema>(shape: S, input: unknown): v.InferOutput<S> {
  return readBody(shape, input, 'the request');
}

/** Like `readRequest`, for the conditions of a wait, in which no value may be undefined. */
export function readQuery(shape: typeof waitRequest, input: unknown): MessageQuery {
  const fault = queryProblem(input);
  if (fault !== undefined) throw new BrokerError('invalid-argument', fault);
  return readRequest(shape, input);
}

export type MessageQuery = v.InferOutput<typeof waitRequest>;
export type IdleQuery = v.InferOutput<typeof idleRequest>;
