import { FIRST_IN_FIRST_OUT } from '../../core/ports/faults.ts';
import type { ChannelHooks, CoreHooks } from '../kit/core-hooks.ts';
import type { HostedProtocol, ProtocolServer, ServerContext } from '../kit/hosting/protocol.ts';
import { Authorizer } from './access/authorizer.ts';
import { Compactor } from './compaction/compactor.ts';
import type { KafkaConfig } from './config.ts';
import { LeaderWaits } from './network/leader-waits.ts';
import { GroupCoordinator } from './groups/coordinator.ts';
import { FetchPositions } from './groups/fetch-positions.ts';
import { groupOperations } from './groups/operations.ts';
import { Brokers } from './network/brokers.ts';
import { whileLeading } from './network/while-leading.ts';
import { admittingTranslator } from './records/admission.ts';
import { FORMAT } from './records/translator.ts';
import { HANDLERS } from './requests/index.ts';
import { sampleGroups } from './resources/group-samples.ts';
import { lagMetrics } from './resources/metrics.ts';
import { runningResources } from './resources/operations.ts';
import { REGISTRY_LISTENER } from './schema-registry/config.ts';
import { RegistryService } from './schema-registry/service.ts';
import { keepingSchemas } from './schema-registry/store/reset.ts';
import { KafkaSession } from './session/session.ts';
import { newCounters, type Shared } from './shared.ts';
import { InjectedFaults, TOPIC_FAULT_KINDS } from './testing/injected-faults.ts';
import { Resets } from './testing/resets.ts';
import { channelOf, PREFIX, TOPIC_KIND } from './topics/names.ts';
import { Topics } from './topics/topics.ts';
import { TransactionCoordinator } from './transactions/coordinator.ts';
import { transactionOperations } from './transactions/operations.ts';
import { TRANSACTION_KIND } from './transactions/transaction.ts';
import { RecordTraces } from './tracing/record-traces.ts';
import { Logins } from '../kit/access/logins.ts';
import { ErrorCode } from './wire/errors.ts';
import { GroupSettings } from './groups/group-settings.ts';
import { Shares } from './share/shares.ts';
import { windowHooks } from './share/window-hooks.ts';

const HOOKS: Omit<CoreHooks, 'channels' | 'translators'> = {
  registryRules: { [TOPIC_KIND]: (name) => [{ kind: 'log', access: 'manage', channel: channelOf(name) }] },
  faultErrors: {
    [PREFIX]: { names: Object.keys(ErrorCode).filter((name) => name !== 'NONE'), partial: ['send'] },
  },
  routers: {},
};

/** `groups` and `transactions` work on this node's registry. With several partitions they stay idle, and `partitioned` does their work. */
interface Coordinators extends Pick<Shared, 'partitioned'> {
  readonly groups: GroupCoordinator;
  readonly transactions: TransactionCoordinator;
}

export async function loadProtocol(
  config: KafkaConfig,
  isPartitioned: boolean,
): Promise<HostedProtocol<Shared>> {
  const cluster = isPartitioned ? await import('./partitioned/coordinators.ts') : undefined;
  return {
    createServer(context) {
      const groups = new GroupCoordinator(config, context);
      const transactions = new TransactionCoordinator(config, context, groups);
      const partitioned =
        cluster && new cluster.PartitionedCoordinators({ config, context, placement: context.placement });
      return createServer(config, context, { groups, transactions, partitioned });
    },
    sessionsOf: (listener, shared, port) =>
      listener === REGISTRY_LISTENER
        ? import('./schema-registry/http/server.ts').then(({ registrySessions }) =>
            registrySessions(shared, port),
          )
        : (context) => new KafkaSession(context, shared, HANDLERS),
  };
}

function createShared(config: KafkaConfig, context: ServerContext, coordinators: Coordinators): Shared {
  const { groups, transactions, partitioned } = coordinators;
  const groupCalls = partitioned?.groups ?? whileLeading(context, groupOperations(groups));
  const traces = new RecordTraces(context, groups, transactions, partitioned);
  return {
    config,
    counters: newCounters(),
    users: new Logins(context.identity, context.credentials),
    authorizer: new Authorizer(config, context),
    quotas: context.identity.quotas,
    strict: context.strict,
    brokers: new Brokers(config, context.nodes),
    leaderWaits: new LeaderWaits(context.clock, context.placement.isPartitioned ? context.nodes : undefined),
    topics: new Topics(config, context),
    groups: groupCalls,
    fetchPositions: new FetchPositions(context.nodes?.peers),
    groupSettings: new GroupSettings(config, context.ownBroker),
    shares: new Shares(context),
    transactions: partitioned?.transactions ?? whileLeading(context, transactionOperations(transactions)),
    partitioned,
    traces,
    faults: new InjectedFaults(context, groupCalls, traces.reports),
    resets: new Resets(context, groups),
    schemaRegistry: new RegistryService(config, context),
    current: () => context.placement.current(),
  };
}

function topicHooks({ traces, faults }: Shared, groups: GroupCoordinator): ChannelHooks {
  return {
    view: traces.view,
    guaranteesOf: () => FIRST_IN_FIRST_OUT,
    logFaultKinds: TOPIC_FAULT_KINDS,
    findConsumers: (query) => faults.fetchers.findConsumers(groups, query),
  };
}

function createServer(
  config: KafkaConfig,
  context: ServerContext,
  coordinators: Coordinators,
): ProtocolServer<Shared> {
  const { groups, transactions, partitioned } = coordinators;
  const compactor = new Compactor(config, context);
  const shared = createShared(config, context, coordinators);
  const { traces } = shared;
  const windows = windowHooks(shared.groupSettings, context, traces, shared.authorizer);
  const resources = runningResources(context, shared);
  return {
    hooks: {
      ...HOOKS,
      channels: { [PREFIX]: topicHooks(shared, groups) },
      translators: {
        [FORMAT]: Object.assign(admittingTranslator(context.ownBroker.registry, config), { windows }),
      },
    },
    loadResources: async () => resources,
    slowMetrics: async () => [
      ...(await lagMetrics({ ...context, coordinated: partitioned?.registries })),
      ...shared.schemaRegistry.metrics(),
    ],
    sampleReaders: () => sampleGroups(shared, context.ownBroker),
    async join() {
      shared.shares.finder.start();
      shared.fetchPositions.start();
      partitioned?.start(traces.observe.bind(traces));
    },
    declared: async () =>
      (await import('./declared/declared-kinds.ts')).declaredResources(context, shared, resources),
    shared,
    status: () => ({ counters: { ...shared.counters } }),
    async lead() {
      if (partitioned === undefined) {
        groups.lead();
        transactions.lead();
      }
      await shared.topics.applyDefaults();
    },
    saveResources: () => keepingSchemas(context.ownBroker, shared.resets.saveResources(shared.topics)),
    keptOnReset: [TRANSACTION_KIND],
    async clear() {
      await transactions.clear();
      await groups.clear();
      await shared.resets.note();
      await traces.reports.settled();
    },
    async stop() {
      shared.authorizer.stop();
      shared.topics.stop();
      shared.faults.stop();
      shared.shares.finder.stop();
      shared.fetchPositions.stop();
      await Promise.all([
        compactor.stop(),
        partitioned?.stop(),
        transactions.stop().then(() => groups.stop()),
      ]);
      await traces.stop();
    },
  };
}
