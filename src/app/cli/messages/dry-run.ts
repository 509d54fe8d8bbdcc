import * as v from 'valibot';
import type { ApiClient } from '../client/api-client.ts';
import type { Terminal } from '../terminal/output.ts';

export const dryRunAnswer = v.object({
  report: v.looseObject({ summary: v.string(), details: v.array(v.string()) }),
});

/** Prints what a move, a redrive or a deletion of messages would do. */
export async function printDryRun(
  api: ApiClient,
  terminal: Terminal,
  { path, body, json }: { path: string; body: object; json: boolean | undefined },
): Promise<void> {
  const { report } = await api.post(dryRunAnswer, path, { ...body, dryRun: true });
  terminal.out(
    `${json === true ? JSON.stringify(report) : [report.summary, ...report.details].join('\n')}\n`,
  );
}
