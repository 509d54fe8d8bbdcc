import type { ClusterNode } from '../../../src/cluster/node.ts';
import type { BrokerError } from '../../../src/core/errors.ts';
import type { Consumer } from '../../../src/core/queue-types.ts';
import { Violation } from '../history.ts';
import { FAN_OUT_KIND, SUBSCRIBED, TAP, TOPIC } from './channels.ts';
import type { PartitionedProcess } from './node.ts';
import type { PartitionedWorld } from './world.ts';
import type { Coordinator } from '../../../src/cluster/contract.ts';

/** A node with the state that connectors keep on it for as long as it runs: a log's fan-out and a waiting consumer. */
export class Member {
  readonly name: string;
  readonly node: ClusterNode;
  readonly process: PartitionedProcess;
  readonly coordinator: Coordinator;
  /** Whether the node accepts client calls. */
  isServing = false;
  /** How many messages its consumer of `TAP` has received. Its credit is one. */
  tapped = 0;
  readonly #world: PartitionedWorld;
  #consumer: Consumer | undefined;
  #isDraining = false;

  constructor(
    world: PartitionedWorld,
    process: PartitionedProcess,
    node: ClusterNode,
    coordinator: Coordinator,
  ) {
    this.coordinator = coordinator;
    this.#world = world;
    this.process = process;
    this.node = node;
    this.name = `${process.name}.${world.time.now.toFixed()}`;
  }

  /** Whether a client's call would run now. */
  get answers(): boolean {
    return this.isServing && !this.process.isPaused && !this.process.clock.ended;
  }

  /** Call this when the catalog is current. */
  begin(): void {
    const { registry } = this.node.broker;
    registry.watch(FAN_OUT_KIND, () => this.#setUp());
    if (this.node.access.catalog.registry.get(FAN_OUT_KIND, TOPIC) !== undefined) this.#setUp();
    this.isServing = true;
  }

  drain(): void {
    this.#isDraining = true;
    this.node.drain();
  }

  end(): void {
    this.isServing = false;
    this.#consumer?.cancel();
  }

  #setUp(): void {
    const { broker } = this.node;
    broker.setFanOut(
      TOPIC,
      SUBSCRIBED.map((queue) => ({ queue })),
    );
    this.#consumer ??= broker.consume({
      channel: TAP,
      credit: 1,
      dispatchMode: { kind: 'auto' },
      onDeliveries: (deliveries) => (this.tapped += deliveries.length),
      onCancel: (reason) => this.cancelled(reason),
    });
  }

  /** A consumer of a queue that is never deleted may end only with its node. */
  cancelled(reason: BrokerError): void {
    if (!this.#isDraining && !this.process.clock.ended)
      this.#world.fail(new Violation(`a consumer at ${this.name} is cancelled: ${String(reason)}`));
  }
}
