import type { ClusterHealth } from '../../../ops/cluster-status.ts';
import { CommandFailure, EXIT } from '../terminal/output.ts';
import { table } from '../terminal/table.ts';

/** The exit code of `--check` when the answer is not known. */
const EXIT_UNKNOWN = 3;
const QUESTION = 'Can this cluster lose a host right now?';
const MIB = 1 << 20;

function formatMib(bytes: number | undefined): string {
  return bytes === undefined ? 'unknown' : `${Math.round(bytes / MIB)} MiB`;
}

/** The NATS servers, the answer and its reasons. */
export function formatHealth(health: ClusterHealth): string {
  const servers = table(health.servers, [
    { heading: 'NATS SERVER', value: ({ name }) => name },
    { heading: 'STATE', value: ({ state }) => state },
    { heading: 'REPLICAS', value: ({ replicas }) => replicas },
    { heading: 'BEHIND', value: ({ replicasBehind }) => replicasBehind },
    {
      heading: 'SYNCS',
      value: ({ syncsAlways }) =>
        syncsAlways === undefined ? 'unknown' : syncsAlways ? 'always' : 'periodically',
    },
    { heading: 'USED', value: ({ usedBytes }) => formatMib(usedBytes) },
    { heading: 'LIMIT', value: ({ limitBytes }) => formatMib(limitBytes) },
  ]);
  return [
    health.servers.length > 0 ? `\n${servers}` : '',
    `Free storage: ${formatMib(health.freeBytes)}\n`,
    `\n${QUESTION} ${health.canLoseHost}\n`,
    ...health.reasons.map(({ message }) => `- ${message}\n`),
  ].join('');
}

/** Ends the command with the exit code of the answer, unless that is yes. */
export function requireYes(health: ClusterHealth): void {
  if (health.canLoseHost === 'yes') return;
  throw new CommandFailure(health.canLoseHost === 'no' ? EXIT.failed : EXIT_UNKNOWN, []);
}

/** A node that gives no answer has not said no. */
export function asUnknown(error: unknown): unknown {
  if (!(error instanceof CommandFailure) || error.code !== EXIT.failed) return error;
  return new CommandFailure(EXIT_UNKNOWN, [...error.lines, `${QUESTION} unknown`]);
}
