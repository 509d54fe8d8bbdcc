import { clusterNodes } from '../../../../src/app/cluster/cluster-nodes.ts';
import {
  answerWaitingClients,
  clientGraceMsMax,
  handOverController,
} from '../../../../src/app/cluster/departure.ts';
import type { Membership } from '../../../../src/app/cluster/membership.ts';
import { Serving } from '../../../../src/app/serving/serving.ts';
import { settingsSchema } from '../../../../src/app/settings.ts';
import { SeededIds } from '../../../../src/base/ids.ts';
import type { Log } from '../../../../src/base/log.ts';
import { loadConfig } from '../../../../src/ops/config/load.ts';
import { valuesSource } from '../../../../src/ops/config/source.ts';
import type { Member } from '../member.ts';
import type { Connectors, MemberParts } from '../node.ts';
import type { PartitionedWorld } from '../world.ts';

/** The configuration of a node with these settings, which are named by their keys in the file. */
export function configOf(settings: object) {
  return loadConfig(settingsSchema, [valuesSource('file', new Map(Object.entries(settings)))]).config;
}

/** One member of the cluster with the product's connectors, which it starts and stops as `ClusterRoot` does. */
export class ConnectorHost implements Connectors {
  readonly graceMs = 3_000;
  readonly member: Member;
  readonly id: string;
  readonly serving: Serving;
  readonly log: Log;
  /** Further work that stops with the connectors. */
  readonly workers: { drain(graceMs: number): Promise<void>; stop(): Promise<void> }[] = [];
  /** Until when a fault has affected it. Its clients are promised less about that time. */
  troubledUntil = -Infinity;
  /** When its stop began to close connections. */
  closesSince = Infinity;
  protected hasTakenOver = false;
  readonly #world: PartitionedWorld;
  readonly #departure: Parameters<typeof handOverController>[0];
  #takingOver: Promise<void> | undefined;
  #isStopped = false;

  constructor(
    world: PartitionedWorld,
    { member, election, coordinator, bus }: MemberParts,
    config: ReturnType<typeof configOf>,
  ) {
    const { node, process } = member;
    const { clock } = process;
    const log = world.logOf(coordinator.self.id);
    const serving = new Serving({ config, clock, ids: new SeededIds(world.random.below(2 ** 32)), log });
    // Clients connect only where they are served, so no connection is forwarded.
    // eslint-disable-next-line @typescript-eslint/no-unsafe-class-instance-assignment -- only its cluster is used
    const membership = { cluster: { coordinator, bus } } as Membership;
    serving.nodes = clusterNodes(membership, election, () => node);
    this.#world = world;
    this.member = member;
    this.id = coordinator.self.id;
    this.serving = serving;
    this.log = log;
    this.#departure = { node, election, membership, serving, clock };
  }

  get isAlive(): boolean {
    return !this.#isStopped && !this.member.process.clock.ended;
  }

  get isStopping(): boolean {
    return this.member.process.isStopping;
  }

  wasTroubledSince(time: number): boolean {
    return this.troubledUntil > time;
  }

  async start(): Promise<void> {
    const { serving } = this;
    const { broker, placement } = this.member.node;
    await serving.securityStage().start();
    serving.serve(broker, placement);
    await serving.startConnectors();
  }

  async takeOver(): Promise<void> {
    // If this node will never lead, it is stopping.
    if ((await this.#departure.election.leading.catch(() => undefined)) === undefined || this.isStopping)
      return;
    const { serving } = this;
    await (this.#takingOver = serving.lead({
      start: async () => {
        await serving.takeOver();
        this.member.node.lead();
      },
      // What a simulation declares is valid, so it needs no rehearsal.
      brokerOf: () => ({
        live: serving.target(),
        withScratch: () => Promise.reject(new Error('A simulated node has no scratch broker')),
        isDisposable: true,
        hasMessages: true,
      }),
    }));
    this.hasTakenOver = true;
  }

  async leave(graceMs: number): Promise<void> {
    await this.#takingOver?.catch(() => undefined);
    await handOverController(this.#departure, graceMs);
    if (graceMs === 0) return answerWaitingClients(this.#departure);
    const leftMs = Math.min(graceMs, clientGraceMsMax(this.#departure.election, 'workers'));
    await Promise.all([this.#stage().drain?.(graceMs), ...this.workers.map((one) => one.drain(leftMs))]);
  }

  #stage() {
    const { member, serving } = this;
    return serving.connectorsStage(
      () => Promise.resolve(),
      () => ({
        beginStop: () => {
          this.closesSince = Math.min(this.closesSince, this.#world.time.now);
          member.node.beginStop();
        },
        drain: () => member.drain(),
      }),
      (name) => clientGraceMsMax(this.#departure.election, name),
    );
  }

  async stop(): Promise<void> {
    await Promise.all([this.#stage().stop(), ...this.workers.map((one) => one.stop())]);
    await this.serving.securityStage().stop();
    this.#isStopped = true;
  }
}
