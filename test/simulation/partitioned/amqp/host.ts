import { clusterNodes } from '../../../../src/app/cluster/cluster-nodes.js';
import {
  answerWaitingClients,
  clientGraceMsMax,
  handOverController,
} from '../../../../src/app/cluster/departure.js';
import type { Membership } from '../../../../src/app/cluster/membership.js';
import { Serving } from '../../../../src/app/serving/serving.js';
import { settingsSchema } from '../../../../src/app/settings.js';
import { SeededIds } from '../../../../src/base/ids.js';
import type { Log } from '../../../../src/base/log.js';
import type { AdminContext } from '../../../../src/connectors/amqp/shovels/running.js';
import { MEMBERSHIP } from '../../../../src/connectors/amqp/topology/sharing.js';
import type { ChannelName } from '../../../../src/core/channel-name.js';
import { loadConfig } from '../../../../src/ops/config/load.js';
import { valuesSource } from '../../../../src/ops/config/source.js';
import type { Member } from '../member.js';
import type { Connectors, MemberParts } from '../node.js';
import type { AmqpWorld } from './world.js';

const SETTINGS = {
  'connectors.amqp.enable': true,
  'connectors.amqp.amqp10Enable': false,
  'connectors.amqp.spreadVhosts': '*',
};
/** RabbitMQ 4's quorum queues give a requeued message a new sequence. */
const CONFIGS = [SETTINGS, { ...SETTINGS, 'connectors.amqp.rabbitmqVersion': '4.2' }].map(
  (settings) => loadConfig(settingsSchema, [valuesSource('file', new Map(Object.entries(settings)))]).config,
);

/** One member of the cluster with the product's AMQP connector, which it starts and stops as `ClusterRoot` does. */
export class Host implements Connectors {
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
  /** The state of its AMQP connector, once that has been created. */
  amqp: AdminContext | undefined;
  readonly #world: AmqpWorld;
  readonly #departure: Parameters<typeof handOverController>[0];
  #takingOver: Promise<void> | undefined;
  #hasTakenOver = false;
  #isStopped = false;

  constructor(world: AmqpWorld, { member, election, coordinator, bus }: MemberParts) {
    const { node, process } = member;
    const { clock } = process;
    const log = world.logOf(coordinator.self.id);
    const config = CONFIGS[world.hasVersion ? 1 : 0]!;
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

  get accepts(): boolean {
    return this.isAlive && this.member.answers && (this.#hasTakenOver || this.listed.includes(this.id));
  }

  /** The nodes that serve AMQP, as far as this one knows. */
  get listed(): readonly string[] {
    return this.member.node.broker.registry.get<string[]>(MEMBERSHIP.kind, MEMBERSHIP.key)?.value ?? [];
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
    this.#world.onStarted(this);
  }

  async takeOver(): Promise<void> {
    // If this node will never lead, it is stopping.
    if ((await this.#departure.election.leading.catch(() => undefined)) === undefined || this.isStopping)
      return;
    const { serving } = this;
    await (this.#takingOver = serving.startWithRoutes(async () => {
      await serving.lead();
      this.member.node.lead();
    }));
    this.#hasTakenOver = true;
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

export function channelOf(queue: string): ChannelName {
  return `amqp.default.${queue}` as ChannelName;
}
