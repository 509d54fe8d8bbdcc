import type { ResourceAlarm } from '../../../core/queue-types.ts';
import type { Occupant } from '../model/clients.ts';
import type { ShovelStatus } from '../model/shovels.ts';
import { resourceKey } from '../topology/records.ts';
import type { NodeReports } from '../channel/cluster-ports.ts';
import type { ConnectionContext } from '../connection/context.ts';
import type { ShovelAction } from '../shovels/running.ts';
import { NODE_CALLS, type Report } from './calls.ts';
import type { NodeList } from './node-list.ts';

export interface ReportsParts extends Pick<ConnectionContext, 'connections' | 'limits'> {
  readonly shovelStatuses: () => Report['shovels'];
}

/** What nodes tell each other unasked: the connections that count against limits, alarms, and the status of shovels. */
export class Reports implements NodeReports {
  readonly #nodes: NodeList;
  readonly #parts: ReportsParts;
  readonly #received = new Map<string, Report>();
  /** The report that each node is known to have, as JSON. */
  readonly #sent = new Map<string, string>();
  /** The nodes that have yet to answer a request for their report. */
  readonly #asked = new Set<string>();
  #isDue = false;

  constructor(nodes: NodeList, parts: ReportsParts) {
    this.#nodes = nodes;
    this.#parts = parts;
  }

  take(node: string, report: Report): void {
    this.#received.set(node, report);
  }

  /** The clients of a failed node reconnect at once, so its connections stop counting when it leaves the cluster. */
  *occupants(): Iterable<Occupant> {
    for (const node of this.#nodes.peers.members()) yield* this.#received.get(node)?.occupants ?? [];
  }

  alarms(): readonly ResourceAlarm[] {
    const { peers } = this.#nodes;
    const elsewhere = peers.members().flatMap((node) => this.#received.get(node)?.alarms ?? []);
    return [...new Set([...peers.resourceAlarms(), ...elsewhere])];
  }

  shovelStatus(key: string): ShovelStatus | undefined {
    const [status] = this.#nodes.peers
      .members()
      .flatMap((node) => this.#received.get(node)?.shovels[key] ?? []);
    // JSON has no Infinity.
    return (
      status && { ...status, remaining: Number.isFinite(status.remaining) ? status.remaining : Infinity }
    );
  }

  refresh(): Promise<unknown> {
    const audience = this.#nodes.audience(() => true);
    return NODE_CALLS.askAll(this.#nodes.peers, ['send-report', null], audience);
  }

  async afterShovel(action: ShovelAction, key: string): Promise<void> {
    const nodes = this.#nodes;
    const { answers } = await NODE_CALLS.askAll(nodes.peers, ['shovel', [action, key]], nodes.audience());
    for (const [node, report] of answers) this.take(node, report);
  }

  sendSoon(): void {
    if (this.#isDue || this.#parts.limits.isEmpty) return;
    this.#isDue = true;
    setImmediate(() => this.send());
  }

  send(): void {
    const { listed, self } = this.#nodes;
    this.#isDue = false;
    for (const known of [this.#received, this.#sent])
      for (const node of known.keys()) if (!listed.includes(node)) known.delete(node);
    const report = this.own();
    const text = JSON.stringify(report);
    for (const node of listed)
      if (node !== self && this.#sent.get(node) !== text) void this.sendTo(node, report);
    for (const node of listed) if (node !== self && !this.#received.has(node)) void this.#askFor(node);
  }

  /** A node sends its report only when that changes, so it does not know that this node has dropped one while it was not listed here. */
  async #askFor(node: string): Promise<void> {
    if (this.#asked.has(node)) return;
    this.#asked.add(node);
    // The next tick asks again.
    await NODE_CALLS.ask(this.#nodes.peers, node, ['send-report', null]).catch(() => undefined);
    this.#asked.delete(node);
  }

  /** For a node that takes the report from an answer. That may be lost or late, so it gets the next report in any case. */
  answerTo(node: string): Report {
    this.#sent.set(node, '');
    return this.own();
  }

  async sendTo(node: string, report: Report): Promise<void> {
    this.#sent.set(node, JSON.stringify(report));
    const answer = await NODE_CALLS.ask(this.#nodes.peers, node, ['report', report]).catch(() => undefined);
    if (answer === undefined) this.#sent.set(node, '');
  }

  own(): Report {
    const { connections, limits, shovelStatuses } = this.#parts;
    const sums = new Map<string, Occupant>();
    for (const connection of limits.isEmpty ? [] : connections.values()) {
      const session = connection.info()?.session;
      if (session === undefined) continue;
      const place = { vhost: session.vhost.name, user: session.identity.user };
      const key = resourceKey(place.vhost, place.user);
      const sum = sums.get(key);
      sums.set(key, {
        ...place,
        connections: (sum?.connections ?? 0) + 1,
        channels: (sum?.channels ?? 0) + session.channels.count,
      });
    }
    return {
      occupants: [...sums.values()],
      shovels: shovelStatuses(),
      alarms: this.#nodes.peers.resourceAlarms(),
    };
  }
}
