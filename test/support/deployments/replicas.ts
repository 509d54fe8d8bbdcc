import { jetstreamManager, type JetStreamManager } from '@nats-io/jetstream';
import { connect, type NodeConnectionOptions } from '@nats-io/transport-node';
import { readGroup } from '../../../src/journal/jetstream/group.ts';
import { journalNames } from '../../../src/journal/jetstream/index.ts';

const TIMEOUT_MS = 2_000;
const names = journalNames('polymq', 0);

interface Listed {
  readonly writer: number;
  readonly known: readonly {
    readonly id: string;
    readonly position: number;
    readonly firstSeq: number;
    readonly lastSeq: number;
  }[];
}

/**
 * Reports, for error messages, which parts of the listed checkpoints each server holds. A server answers direct gets
 * from its own replica if it can.
 */
export async function replicasReport(
  servers: readonly { readonly name: string; readonly address: string }[],
  login: NodeConnectionOptions,
): Promise<string> {
  const reports = servers.map(async ({ name, address }) => {
    try {
      return `--- ${name}'s replica: ${await replicaReport(address, login)}`;
    } catch (error) {
      return `--- ${name}'s replica: ${String(error)}`;
    }
  });
  return (await Promise.all(reports)).join('\n');
}

async function replicaReport(address: string, login: NodeConnectionOptions): Promise<string> {
  const nc = await connect({ ...login, servers: address, timeout: TIMEOUT_MS, reconnect: false });
  try {
    const { streams, direct } = await jetstreamManager(nc, { timeout: TIMEOUT_MS, checkAPI: false });
    const { cluster, state } = await streams.info(names.checkpoints);
    const head = await direct.getMessage(names.checkpoints, { last_by_subj: names.head });
    const { writer, known } = JSON.parse(head?.string() ?? '{"writer":0,"known":[]}') as Listed;
    const lines = known.map(async ({ id, position, firstSeq, lastSeq }) => {
      const seqs = Array.from({ length: lastSeq - firstSeq + 1 }, (_, i) => firstSeq + i);
      const found = await Promise.all(seqs.map((seq) => direct.getMessage(names.checkpoints, { seq })));
      const held = found.map((message) => message?.subject.split('.').at(-1) ?? 'none');
      return `${id} at ${position}, ${firstSeq}-${lastSeq}: ${held.join(' ')}`;
    });
    return [
      `led by ${cluster?.leader ?? 'nobody'}, ${state.first_seq}-${state.last_seq}, head ${head?.seq ?? 0} of ${writer}`,
      ...(await Promise.all(lines)),
    ].join('\n    ');
  } finally {
    await nc.close();
  }
}

/** How many of a stream's newest messages are compared, and how many differences are reported for each stream. */
const COMPARED = 100;
const TOLD_MAX = 6;

/** Where the replicas of a journal or of its checkpoints hold different messages under one sequence. */
export async function divergences(
  addresses: readonly string[],
  login: NodeConnectionOptions,
): Promise<readonly string[]> {
  const connections = await Promise.all(
    addresses.map((servers) => connect({ ...login, servers, timeout: TIMEOUT_MS, reconnect: false })),
  );
  try {
    const managers = await Promise.all(
      connections.map((nc) => jetstreamManager(nc, { timeout: TIMEOUT_MS, checkAPI: false })),
    );
    const lines: string[] = [];
    for (const { config, state } of (await managers[0]?.streams.list().next()) ?? []) {
      if (!config.allow_direct) continue;
      const seqs = Array.from({ length: Math.min(COMPARED, state.last_seq) }, (_, i) => state.last_seq - i);
      const found = await Promise.all(seqs.map((seq) => difference(managers, config.name, seq)));
      lines.push(...found.flat().slice(-TOLD_MAX));
    }
    return lines;
  } finally {
    await Promise.all(connections.map((nc) => nc.close()));
  }
}

/** A message that a replica lacks is not a difference, because it may be in replication or being removed. */
async function difference(
  managers: readonly JetStreamManager[],
  name: string,
  seq: number,
): Promise<string[]> {
  const found = await Promise.all(managers.map(({ direct }) => direct.getMessage(name, { seq })));
  const held = found.flatMap((one) => one ?? []);
  if (new Set(held.map(({ timestamp }) => timestamp)).size <= 1) return [];
  const told = held.map(
    ({ timestamp, data }) => `${timestamp} ${JSON.stringify(readGroup(data) ?? data.length)}`,
  );
  return [`${name} ${seq}: ${told.join(' | ')}`];
}
