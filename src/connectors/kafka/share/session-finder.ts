import type { ChannelName } from '../../../core/channel-name.ts';
import type { ClusterNodes, PartitionedNode } from '../../kit/cluster-nodes.ts';
import { pause } from '../../kit/delivery/pause.ts';
import type { Connection } from '../session/connection.ts';
import { SHARED_LOGS, type ClientName } from './services.ts';
import type { ShareSessions } from './sessions.ts';
import type { ServingNodes } from '../network/brokers.ts';

/**
 * A node that has not answered is asked again, because questions are lost while a node moves to another NATS server. Until it has left the
 * cluster, a silent node holds up each metadata request for these attempts.
 */
const ATTEMPTS_MAX = 3;
const ATTEMPT_PAUSE_MS = 250;

async function askOthers(
  peers: PartitionedNode,
  client: ClientName,
): Promise<ReadonlyMap<string, readonly ChannelName[]>> {
  const found = new Map<string, readonly ChannelName[]>();
  for (let attempt = 1; ; attempt++) {
    const nodes = peers.members().filter((node) => !found.has(node));
    const { answers, unreachable } = await SHARED_LOGS.askAll(peers, client, { nodes });
    for (const [node, logs] of answers) found.set(node, logs);
    if (unreachable === 0 || attempt === ATTEMPTS_MAX) return found;
    await pause(peers.clock, ATTEMPT_PAUSE_MS);
  }
}

/** A metadata request does not name its member, and may come on another connection. So this is all that links it to a session. */
function clientNameOf({ socket, clientId }: Connection): ClientName {
  return { host: socket.remoteAddress ?? '', clientId };
}

/**
 * Finds the nodes at which a client has share sessions. When a client learns that a partition has another leader, it drops the
 * acknowledgements of the records that it holds, as Kafka would refuse them. So it is told the node that serves it already.
 */
export class SessionFinder {
  readonly #peers: ClusterNodes['peers'];
  readonly #sessions: Pick<ShareSessions, 'logsOf'>;
  #unserve: (() => void) | undefined;

  constructor(peers: ClusterNodes['peers'], sessions: Pick<ShareSessions, 'logsOf'>) {
    this.#peers = peers;
    this.#sessions = sessions;
  }

  /** Starts answering the other nodes. */
  start(): void {
    this.#unserve ??=
      this.#peers && SHARED_LOGS.serve(this.#peers, (client) => this.#sessions.logsOf(client));
  }

  stop(): void {
    this.#unserve?.();
    this.#unserve = undefined;
  }

  /** Never rejects. A node that does not answer in time counts as having no session. */
  async find(connection: Connection): Promise<ServingNodes> {
    const peers = this.#peers;
    if (peers === undefined) return new Map();
    const client = clientNameOf(connection);
    const answers = await askOthers(peers, client);
    const found = new Map<ChannelName, string[]>();
    for (const [node, logs] of [...answers, [peers.self, this.#sessions.logsOf(client)] as const])
      for (const log of logs) found.getOrInsert(log, []).push(node);
    return found;
  }
}
