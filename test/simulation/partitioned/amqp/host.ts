import type { AdminContext } from '../../../../src/connectors/amqp/shovels/running.ts';
import { MEMBERSHIP } from '../../../../src/connectors/amqp/topology/sharing.ts';
import type { ChannelName } from '../../../../src/core/channel-name.ts';
import { configOf, ConnectorHost } from '../connectors/connector-host.ts';
import type { MemberParts } from '../node.ts';
import type { AmqpWorld } from './world.ts';

const SETTINGS = {
  'connectors.amqp.enable': true,
  'connectors.amqp.amqp10Enable': false,
  'connectors.amqp.spreadVhosts': '*',
};
/** RabbitMQ 4's quorum queues give a requeued message a new sequence. */
const CONFIGS = [SETTINGS, { ...SETTINGS, 'connectors.amqp.rabbitmqVersion': '4.2' }].map(configOf);

/** One member of the cluster with the product's AMQP connector. */
export class Host extends ConnectorHost {
  /** The state of its AMQP connector, once that has been created. */
  amqp: AdminContext | undefined;
  readonly #world: AmqpWorld;

  constructor(world: AmqpWorld, parts: MemberParts) {
    super(world, parts, CONFIGS[world.hasVersion ? 1 : 0]!);
    this.#world = world;
  }

  get accepts(): boolean {
    return this.isAlive && this.member.answers && (this.hasTakenOver || this.listed.includes(this.id));
  }

  /** The nodes that serve AMQP, as far as this one knows. */
  get listed(): readonly string[] {
    return this.member.node.broker.registry.get<string[]>(MEMBERSHIP.kind, MEMBERSHIP.key)?.value ?? [];
  }

  override async start(): Promise<void> {
    await super.start();
    this.#world.onStarted(this);
  }
}

export function channelOf(queue: string): ChannelName {
  return `amqp.default.${queue}` as ChannelName;
}
