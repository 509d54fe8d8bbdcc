import { readdir, readFile } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { residentBytes } from '../../../../base/memory/usage.ts';
import { realTime } from '../../../../base/clock.ts';
import type { ServerContext } from '../../../kit/hosting/protocol.ts';
import type { ConnectionContext } from '../../connection/context.ts';

/** What the stats of the node are read from. */
export type NodeFacts = Pick<ServerContext, 'memory' | 'ports' | 'storeSpace'>;

/** Stands for no limit. Zero would make tools report that the node is exhausted. */
const UNLIMITED = Number.MAX_SAFE_INTEGER;
/** RabbitMQ's default limit on Erlang processes. It also stands for an unknown limit, in the fields that clients read as 32-bit integers. */
const COUNT_MAX = 1_048_576;

/** What the node uses of its memory, disk and descriptors, with the limits. */
export async function nodeUsage(
  { broker, clock, config, connections, reports }: ConnectionContext,
  facts: NodeFacts,
) {
  const { memory, ports, storeSpace } = facts;
  const alarms = reports?.alarms() ?? broker.resourceAlarms();
  const { freeBytes = UNLIMITED, minFreeBytes = 0 } = storeSpace?.() ?? {};
  const files = (await openFiles()) ?? { used: connections.size, limit: COUNT_MAX };
  const usedBytes = residentBytes();
  // The alarm watches stored state and not the whole process, so the limit is the size at which it would begin.
  const roomBytes = alarms.includes('memory') ? 0 : Math.max(memory.limits.stored - memory.storedBytes, 1);
  return {
    uptime: realTime(clock).now() - ports.startedAt,
    processors: availableParallelism(),
    mem_used: usedBytes,
    mem_limit: Math.min(Math.round(usedBytes + roomBytes), UNLIMITED),
    mem_alarm: alarms.includes('memory'),
    disk_free: freeBytes,
    disk_free_limit: minFreeBytes,
    disk_free_alarm: alarms.includes('disk'),
    fd_used: files.used,
    fd_total: files.limit,
    sockets_used: connections.size,
    sockets_total: config.maxConnections || files.limit,
    proc_used: 1,
    proc_total: COUNT_MAX,
  };
}

/** Undefined on systems other than Linux. */
async function openFiles(): Promise<{ used: number; limit: number } | undefined> {
  try {
    const [open, limits] = await Promise.all([
      readdir('/proc/self/fd'),
      readFile('/proc/self/limits', 'utf8'),
    ]);
    const limit = Number(/^Max open files +(\d+)/m.exec(limits)?.[1] ?? COUNT_MAX);
    return { used: open.length, limit };
  } catch {
    return undefined;
  }
}
