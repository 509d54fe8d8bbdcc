import type { ServerContext } from '../kit/hosting/protocol.js';
import type { KafkaConfig } from './config.js';
import { GroupCoordinator } from './groups/coordinator.js';
import { groupOperations, type GroupOperations } from './groups/operations.js';
import { onController, type ControllerService } from './network/on-controller.js';
import type { PartitionedCoordinators } from './partitioned/coordinators.js';
import type { LedPartitionParts } from './partitioned/led-partition.js';
import { TransactionCoordinator } from './transactions/coordinator.js';
import { transactionOperations, type TransactionOperations } from './transactions/operations.js';

type Context = LedPartitionParts['context'] & Pick<ServerContext, 'placement' | 'nodes'>;

/** Decides where groups and transactions are coordinated: in the partitions of a finalized cluster, and otherwise on the controller's leader. */
export class Coordination {
  /** This and `transactions` are the controller's. */
  readonly groups: GroupCoordinator;
  readonly transactions: TransactionCoordinator;
  readonly groupService: ControllerService<GroupOperations>;
  readonly transactionService: ControllerService<TransactionOperations>;
  readonly #config: KafkaConfig;
  readonly #context: Context;
  #partitioned: PartitionedCoordinators | undefined;

  constructor(config: KafkaConfig, context: Context) {
    this.#config = config;
    this.#context = context;
    this.groups = new GroupCoordinator(config, context);
    this.transactions = new TransactionCoordinator(config, context, this.groups);
    this.groupService = onController(
      context,
      'kafka.groups',
      groupOperations(this.groups),
      () => this.partitioned()?.groups,
    );
    this.transactionService = onController(
      context,
      'kafka.transactions',
      transactionOperations(this.transactions),
      () => this.partitioned()?.transactions,
    );
  }

  readonly partitioned = (): PartitionedCoordinators | undefined =>
    this.#partitioned?.isInUse === true ? this.#partitioned : undefined;

  /** Call it with several partitions. The caller loads the class, which no other broker needs. */
  startInPartitions(
    Coordinators: typeof PartitionedCoordinators,
    parts: Pick<LedPartitionParts, 'placement' | 'observe'>,
  ): void {
    this.#partitioned = new Coordinators({
      ...parts,
      config: this.#config,
      context: this.#context,
      stopOnController: () => this.#stopOnController(),
    });
  }

  /** Call it on the controller's leader. */
  lead(): void {
    if (this.partitioned() !== undefined) return;
    this.groups.lead();
    this.transactions.lead();
  }

  async stop(): Promise<void> {
    this.groupService.stop();
    this.transactionService.stop();
    await Promise.all([this.#stopOnController(), this.#partitioned?.stop()]);
  }

  async #stopOnController(): Promise<void> {
    await this.transactions.stop();
    await this.groups.stop();
  }
}
