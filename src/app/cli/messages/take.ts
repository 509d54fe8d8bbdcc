// The requests of `polymq redrive` and `discard`, and what they share with `search`.
import * as v from 'valibot';
import { Warnings } from '../broker/warnings.ts';
import type { ApiClient } from '../client/api-client.ts';
import { CommandFailure, EXIT, type Terminal } from '../terminal/output.ts';
import { Progress } from '../terminal/progress.ts';
import { countOf } from '../terminal/table.ts';
import { printDryRun } from './dry-run.ts';
import { CALL_MESSAGES_MAX } from './message-commands.ts';
import { notePartlyDone } from './partly-done.ts';

export const progressFields = {
  examined: v.optional(v.number(), 0),
  partlyDecoded: v.optional(v.number(), 0),
  total: v.optional(v.number()),
  cursor: v.optional(v.string()),
};
const result = v.looseObject({ ref: v.string(), status: v.string(), error: v.optional(v.string()) });
const takeStep = v.object({ done: v.number(), results: v.array(result), ...progressFields });

const LEFT: Readonly<Record<string, string>> = {
  gone: 'Consumed, requeued or removed meanwhile.',
  'in-flight': 'Held by a consumer. Add --state in-flight to take it from that consumer.',
};
/** With `--state in-flight`, the broker leaves only a message that it is reading or writing. */
const IN_TRANSIT = 'On its way to a consumer. Try again.';

export interface TakeBody {
  readonly refs?: readonly string[];
  readonly rate?: number | undefined;
  readonly [field: string]: unknown;
}

interface Options {
  readonly state?: string;
  readonly dryRun?: boolean;
  readonly json?: boolean;
}

/** A message that seems to be missing is often delayed, or held by a consumer. */
export function noteOtherStates(terminal: Terminal, { state, json }: Options): void {
  if (state !== 'ready' || json === true) return;
  terminal.error(
    'Only ready messages were examined. Add --state delayed or --state in-flight for the others.\n',
  );
}

export function warnOfPartlyDecoded(terminal: Terminal, count: number): void {
  if (count > 0)
    new Warnings(terminal).print([`${countOf(count)} did not match, but could be decoded only in part.`]);
}

/** Repeats a request until its search or its references end. Fails if any selected message was left. */
export async function take(
  api: ApiClient,
  terminal: Terminal,
  { path, body, verb, options }: { path: string; body: TakeBody; verb: string; options: Options },
): Promise<void> {
  if (options.dryRun === true) return printDryRun(api, terminal, { path, body, json: options.json });
  const progress = new Progress(terminal, verb);
  const left = new Map<string, number>();
  const refs = [...(body.refs ?? [])];
  let done = 0;
  let partlyDecoded = 0;
  let cursor: string | undefined;
  const stopped = (error: unknown): never => {
    progress.end();
    if (options.json !== true) notePartlyDone(terminal, error, { done, verb });
    throw error;
  };
  do {
    const part = body.refs && refs.splice(0, Math.min(body.rate ?? Infinity, CALL_MESSAGES_MAX));
    const step = await api.post(takeStep, path, { ...body, refs: part, cursor }).catch(stopped);
    for (const one of step.results) {
      if (options.json === true) terminal.out(`${JSON.stringify(one)}\n`);
      const isInTransit = one.status === options.state;
      const why = one.error ?? (isInTransit ? IN_TRANSIT : (LEFT[one.status] ?? one.status));
      if (one.status !== verb) left.set(why, (left.get(why) ?? 0) + 1);
    }
    done += step.done;
    partlyDecoded += step.partlyDecoded;
    cursor = step.cursor;
    if (options.json !== true) progress.show(done, terminal.clock.now());
  } while (cursor !== undefined || refs.length > 0);
  progress.end();
  warnOfPartlyDecoded(terminal, partlyDecoded);
  if (options.json !== true) terminal.out(`${countOf(done)} ${verb}\n`);
  if (done === 0 && left.size === 0) noteOtherStates(terminal, options);
  if (left.size > 0)
    throw new CommandFailure(
      EXIT.failed,
      [...left].map(([why, count]) => `${countOf(count)} not ${verb}: ${why}`),
    );
}
