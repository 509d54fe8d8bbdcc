import type { ChannelName } from '../../../core/channel-name.js';
import type { ClusterNodes } from '../../kit/cluster-nodes.js';
import type { Connection } from '../session/connection.js';
import { SHARED_LOGS, type ClientName } from './services.js';
import type { ShareSessions } from './sessions.js';
import type { ServingNodes } from '../network/brokers.js';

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
    const { answers } = await SHARED_LOGS.askAll(peers, client);
    const found = new Map<ChannelName, string[]>();
    for (const [node, logs] of [...answers, [peers.self, this.#sessions.logsOf(client)] as const])
      for (const log of logs) found.set(log, [...(found.get(log) ?? []), node]);
    return found;
  }
}
