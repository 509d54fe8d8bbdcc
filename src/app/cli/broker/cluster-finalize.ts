import type { Command } from 'commander';
import * as v from 'valibot';
import type { ClusterStatus, FinalizeOutcome } from '../../../ops/cluster-status.ts';
import { addApi, ApiClient, ApiRefusal } from '../client/api-client.ts';
import { fieldsOf, responses } from '../client/response-fields.ts';
import { CommandFailure, type Terminal } from '../terminal/output.ts';

/** The controller first writes two checkpoints, which may be large. */
const WAIT_MS = 300_000;

const OUTCOMES: Readonly<Record<FinalizeOutcome, string>> = {
  finalized: 'The upgrade is finalized. Earlier releases can no longer join this cluster or open its store.',
  'already-finalized': 'The cluster was already finalized. Nothing was changed.',
  'not-needed': 'A cluster with one partition has nothing to finalize. Nothing was changed.',
};

export function addFinalize(group: Command, terminal: Terminal): void {
  const command = addApi(group.command('finalize'), terminal)
    .description('finish an upgrade to 0.7.0; this ends the way back to 0.6.0')
    .option('--json', 'print the result as JSON')
    .action(async () => {
      const api = new ApiClient(command);
      // This fails for a single node or a wrong address, before the outcome could be in doubt.
      await api.get(v.object(fieldsOf(responses.Cluster, 'node')), 'cluster');
      const answer = v.object(fieldsOf(responses.Finalized, 'outcome'));
      const result = await api
        .post(answer, 'cluster/finalize', undefined, { waitMs: WAIT_MS })
        .catch(explain);
      const { json } = command.opts<{ json?: boolean }>();
      terminal.out(`${json === true ? JSON.stringify(result) : OUTCOMES[result.outcome]}\n`);
    });
}

function explain(error: unknown): never {
  if (error instanceof ApiRefusal && error.status === 404)
    throw new CommandFailure(error.code, [
      'Cannot finalize the upgrade yet. The node that answered runs an older version of Polymq. Upgrade every node',
    ]);
  if (!(error instanceof CommandFailure) || (error instanceof ApiRefusal && error.status < 500)) throw error;
  throw new CommandFailure(error.code, [
    ...error.lines,
    'The upgrade may or may not be finalized. Run this command again.',
  ]);
}

/** Only a node of an earlier release reports one. */
export function formatPendingUpgrade(pending: ClusterStatus['pendingUpgrade']): string {
  if (pending === undefined) return '';
  const { olderNodes, command } = pending;
  return [
    '\nThe upgrade is not finalized, so a change of leader can still fail or repeat a call.\n',
    olderNodes.length > 0 ? `First upgrade these nodes: ${olderNodes.join(', ')}\n` : '',
    `To finalize it, which ends the way back to the earlier release, run: ${command}\n`,
  ].join('');
}

/** `counts` names each node that forwards connections, with their number. */
export function formatForwarded(counts: readonly string[]): string {
  if (counts.length === 0) return '';
  return `\nConnections that are forwarded to the controller's leader, and close when it changes: ${counts.join(', ')}\n`;
}
