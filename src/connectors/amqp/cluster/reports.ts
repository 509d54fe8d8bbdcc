import type { ResourceAlarm } from '../../../core/queue-types.js';
import type { Occupant } from '../model/clients.js';
import type { ShovelStatus } from '../model/shovels.js';
import { resourceKey } from '../topology/records.js';
import { CLUSTER_LIMITS } from './limits.js';
import type { Nodes, Call } from './nodes.js';
import type { ShovelAction, NodeReports } from '../topology/sharing.js';

interface Report {
  /** Empty unless a virtual host or a user has a limit. */
  readonly occupants: readonly Occupant[];
  readonly shovels: Readonly<Record<string, ShovelStatus>>;
  readonly alarms: readonly ResourceAlarm[];
}

type ShovelRequest = readonly [action: ShovelAction, key: string];

const EMPTY = JSON.stringify({ occupants: [], shovels: {}, alarms: [] });

export class Reports implements NodeReports {
  readonly #nodes: Nodes;
  readonly #tell: Call<Report, null>;
  readonly #askToTell: Call<null, unknown>;
  readonly #afterShovel: Call<ShovelRequest, Report>;
  readonly #received = new Map<string, Report>();
  /** The report that each node has, as JSON. */
  readonly #sent = new Map<string, string>();
  #isDue = false;

  constructor(nodes: Nodes) {
    this.#nodes = nodes;
    this.#tell = nodes.define('report', (report: Report, from) => {
      this.#received.set(from, report);
      return null;
    });
    this.#askToTell = nodes.define('send-report', (_: null, from) => this.#sendTo(from, this.#own()));
    const act = async ([action, key]: ShovelRequest): Promise<Report> => {
      await nodes.context.shovels[action](key);
      return this.#own();
    };
    this.#afterShovel = nodes.define('shovel', act, CLUSTER_LIMITS.slowAnswerMs);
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

  refresh(): Promise<unknown> | undefined {
    return this.#nodes.isShared ? this.#askToTell.all(null, () => true) : undefined;
  }

  async afterShovel(...action: ShovelRequest): Promise<void> {
    for (const [node, report] of (await this.#afterShovel.all(action)).answers)
      this.#received.set(node, report);
  }

  sendSoon(): void {
    if (this.#isDue || this.#nodes.context.limits.isEmpty) return;
    this.#isDue = true;
    setImmediate(() => this.send());
  }

  send(): void {
    const { listed = [], self } = this.#nodes;
    this.#isDue = false;
    for (const known of [this.#received, this.#sent])
      for (const node of known.keys()) if (!listed.includes(node)) known.delete(node);
    const report = this.#own();
    const text = JSON.stringify(report);
    for (const node of listed)
      if (node !== self && (this.#sent.get(node) ?? EMPTY) !== text) void this.#sendTo(node, report);
  }

  async #sendTo(node: string, report: Report): Promise<void> {
    this.#sent.set(node, JSON.stringify(report));
    const answer = await this.#tell.one(node, report).catch(() => undefined);
    if (answer === undefined) this.#sent.set(node, '');
  }

  #own(): Report {
    const { connections, limits, shovels } = this.#nodes.context;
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
      shovels: shovels.statuses(),
      alarms: this.#nodes.peers.resourceAlarms(),
    };
  }
}
