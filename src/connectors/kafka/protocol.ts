import { FIRST_IN_FIRST_OUT } from '../../core/ports/faults.js';
import type { ChannelHooks, CoreHooks } from '../kit/core-hooks.js';
import type { HostedProtocol, ProtocolServer, ServerContext } from '../kit/hosting/protocol.js';
import { declarationsIn, resourceSteps, type Declaration } from '../kit/resources/declarations.js';
import { Authorizer } from './access/authorizer.js';
import { accessDeclarations } from './access/declared.js';
import { Compactor } from './compaction/compactor.js';
import type { KafkaConfig } from './config.js';
import { LeaderWaits } from './network/leader-waits.js';
import { GroupCoordinator } from './groups/coordinator.js';
import { groupOperations } from './groups/operations.js';
import { Brokers } from './network/brokers.js';
import { whileLeading } from './network/while-leading.js';
import { admittingTranslator } from './records/admission.js';
import { FORMAT } from './records/translator.js';
import { HANDLERS } from './requests/index.js';
import { sampleGroups } from './resources/group-samples.js';
import { lagMetrics } from './resources/metrics.js';
import { runningResources } from './resources/operations.js';
import { REGISTRY_LISTENER } from './schema-registry/config.js';
import { RegistryService } from './schema-registry/service.js';
import { keepingSchemas } from './schema-registry/store/reset.js';
import { KafkaSession } from './session/session.js';
import { newCounters, type Shared } from './shared.js';
import { InjectedFaults, TOPIC_FAULT_KINDS } from './testing/injected-faults.js';
import { Resets } from './testing/resets.js';
import { channelOf, INTERNAL_TOPICS, PREFIX, TOPIC_KIND } from './topics/names.js';
import { findTopic, Topics } from './topics/topics.js';
import { TransactionCoordinator } from './transactions/coordinator.js';
import { transactionOperations } from './transactions/operations.js';
import { TRANSACTION_KIND } from './transactions/transaction.js';
import { RecordTraces } from './tracing/record-traces.js';
import { Logins } from '../kit/access/logins.js';
import { ErrorCode } from './wire/errors.js';
import { GroupSettings } from './groups/group-settings.js';
import { Shares } from './share/shares.js';
import { windowHooks } from './share/window-hooks.js';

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
  const cluster = isPartitioned ? await import('./partitioned/coordinators.js') : undefined;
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
        ? import('./schema-registry/http/server.js').then(({ registrySessions }) =>
            registrySessions(shared, port),
          )
        : (context) => new KafkaSession(context, shared, HANDLERS),
  };
}

/** Set-ups that were written for Kafka may list its internal topics, which must not prevent the start. */
function declaredTopics({ topics }: KafkaConfig, { ownBroker, log }: ServerContext): Declaration[] {
  return declarationsIn('connectors.kafka.topics', 'kafka-topic', topics).filter(
    ({ definition: { name } }) => {
      if (!INTERNAL_TOPICS.has(name) || findTopic(ownBroker.registry, name) !== undefined) return true;
      log.warn("Skipped a declared Kafka topic, because it has the name of one of Kafka's internal topics", {
        topic: name,
      });
      return false;
    },
  );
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
    groupSettings: new GroupSettings(config, context.ownBroker),
    shares: new Shares(context, groupCalls),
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
      partitioned?.start(traces.observe.bind(traces));
    },
    declarations: async () => [
      ...accessDeclarations(shared, context.log),
      ...resourceSteps(resources, declaredTopics(config, context)),
      ...shared.groupSettings.declarations(),
      ...(await shared.schemaRegistry.declarations()),
    ],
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
      await Promise.all([
        compactor.stop(),
        partitioned?.stop(),
        transactions.stop().then(() => groups.stop()),
      ]);
      await traces.stop();
    },
  };
}
