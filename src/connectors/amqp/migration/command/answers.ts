// Checks Polymq's answers. A field that is missing must stop the step, and not count as "stored" or "empty".
import * as v from 'valibot';
import { BrokerError } from '../../../../core/errors.ts';
import type { MigrationRun } from '../../../kit/migration.ts';
import type { CallStep, Step } from '../steps.ts';

const count = v.number();
const list = v.array(v.unknown());

/** The fields on which the command's decisions depend. */
const REQUIRED: Readonly<Record<Step, v.GenericSchema>> = {
  plan: v.object({
    skipped: list,
    differences: list,
    existing: list,
    users: list,
    additions: list,
    migrated: list,
    comparison: v.object({}),
  }),
  import: v.object({}),
  room: v.object({ room: count, position: count }),
  store: v.object({ stored: count }),
  repeats: v.object({ total: count }),
  subscribers: v.object({ version: count, subscribers: list }),
  counts: v.object({
    usage: v.array(v.object({ messages: count, consumers: count, isPolled: v.boolean(), expired: count })),
  }),
};

export function checkedCall(run: MigrationRun): CallStep {
  const call = async (step: Step, request: object): Promise<unknown> => {
    const answer = await run.call(step, request);
    const [issue] = v.safeParse(REQUIRED[step], answer).issues ?? [];
    if (issue === undefined) return answer;
    throw new BrokerError(
      'precondition',
      `Polymq's answer to the step '${step}' lacks the field '${v.getDotPath(issue) ?? ''}'. Check --api, and use the command of the broker's version.`,
    );
  };
  return call as CallStep;
}
