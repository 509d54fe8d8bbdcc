import * as v from 'valibot';
import type { MovableClock } from '../../base/movable-clock.ts';
import type { Faults } from '../../core/faults/faults.ts';
import type { ConsumerQuery, SeenConsumer } from '../../core/ports/consumers.ts';
import { filledText, structure, whole } from '../../input/schemas/shapes.ts';
import { ExpectationFailed } from './expectation-failed.ts';
import { readRequest, TEST_API_LIMITS } from './requests.ts';
import type { Waits } from './waits.ts';

/** An application may still be starting, and a rebalance takes several heartbeats. */
const DEFAULT_TIMEOUT_MS = 30_000;
const POLL_MS = 20;

export const consumerRequest = structure({
  channel: filledText,
  group: v.optional(filledText),
  count: v.optional(whole(1), 1),
  timeoutMs: v.optional(whole(0, TEST_API_LIMITS.timeoutMsMax), DEFAULT_TIMEOUT_MS),
});

type Request = v.InferOutput<typeof consumerRequest>;

interface Parts {
  readonly faults: Faults;
  readonly clock: MovableClock;
  readonly waits: Waits;
}

/** Resolves when enough clients consume the channel, or what a topic or exchange feeds. */
export async function waitForConsumer(input: unknown, parts: Parts, ended: AbortSignal): Promise<undefined> {
  const request = readRequest(consumerRequest, input);
  const { faults, clock, waits } = parts;
  const since = clock.real.now();
  for (;;) {
    // The application may create its queues and bindings during the wait.
    const { address, matches } = await waits.resolve(request.channel);
    const channels = await waits.channels();
    const fed = channels.fedBy(matches);
    const query: ConsumerQuery = {
      channel: address.channel,
      matches: (name) => matches(name) || fed.has(name),
      since,
    };
    const seen = faults.consumers.find(query);
    const problems = seen.flatMap((one) => problemOf(one, request) ?? []);
    const ready = seen.length - problems.length;
    if (ready >= request.count) return undefined;
    if (clock.real.now() >= since + request.timeoutMs) {
      const meant = channels.suggestionFor(address.channel, matches);
      const what = ready === 0 ? 'No consumer was' : `Only ${ready} of ${request.count} consumers were`;
      const lines = [
        `${what} ready at ${request.channel} within ${request.timeoutMs} ms.`,
        ...[...new Set(problems)].map((problem) => `  ${problem}`),
        ...(meant === undefined ? [] : [`Nothing is named ${request.channel}. Did you mean ${meant}?`]),
        ...(faults.outage.mode === undefined ? [] : ['An outage keeps clients out. End it first.']),
      ];
      throw new ExpectationFailed('timeout', lines.join('\n'), { ready });
    }
    await new Promise<void>((resolve) => clock.real.after(POLL_MS, resolve));
    ended.throwIfAborted();
  }
}

function problemOf({ group, problem }: SeenConsumer, request: Request): string | undefined {
  if (request.group === undefined || request.group === group) return problem;
  return `a consumer is in ${group === undefined ? 'no group' : `group ${group}`}, not in ${request.group}`;
}
