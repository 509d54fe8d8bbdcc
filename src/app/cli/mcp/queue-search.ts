import * as v from 'valibot';
import { inPath } from '../client/api-client.ts';
import { anyAnswer, type ToolContext } from './tool.ts';

/** One request examines a limited part of a queue. A call makes at most this many, and then returns its cursor. */
const STEPS_MAX = 20;

const searchStep = v.object({
  messages: v.array(anyAnswer),
  examined: v.optional(v.number(), 0),
  partlyDecoded: v.optional(v.number()),
  total: v.optional(v.number()),
  cursor: v.optional(v.string()),
});

interface Search {
  readonly queue: string;
  readonly filter: object;
  readonly state: string;
  readonly cursor?: string | undefined;
  readonly max: number;
}

/** Reads up to `max` matching messages where they are. It leases nothing and counts no delivery. */
export async function searchQueue(
  { api, signal }: ToolContext,
  { queue, max, ...request }: Search,
): Promise<v.InferOutput<typeof searchStep>> {
  let found: v.InferOutput<typeof searchStep> = { messages: [], examined: 0, cursor: request.cursor };
  for (let steps = 0; steps < STEPS_MAX; steps++) {
    const body = { ...request, cursor: found.cursor, max: max - found.messages.length };
    const step = await api.post(searchStep, `queues/${inPath(queue)}/search`, body, { signal });
    found = {
      ...step,
      messages: [...found.messages, ...step.messages],
      examined: found.examined + step.examined,
      partlyDecoded:
        step.partlyDecoded === undefined
          ? found.partlyDecoded
          : step.partlyDecoded + (found.partlyDecoded ?? 0),
    };
    if (found.cursor === undefined || found.messages.length >= max) break;
  }
  return found;
}
