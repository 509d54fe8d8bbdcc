import type { Broker } from '../../../core/broker-api.js';
import { lastUseOf } from './idle-queues.js';
import { NO_LOCKS } from './name-locks.js';
import { queueChange } from './records.js';
import { TRANSIENT, type Sharing } from './sharing.js';
import type { Topology } from './topology.js';
import { ON_CONTROLLER } from '../../../core/ports/placement.js';

const nothing = (): undefined => undefined;

/** A node that has the connector to itself: a single node, or the leader of a cluster with one partition. */
export function localSharing(broker: Broker, topology: Topology): Sharing {
  return {
    node: '',
    isShared: false,
    servesHere: true,
    hasTopology: true,

    // The dead-letter router is not installed yet, so messages that expired while the broker was down stay in their queues until then.
    restore: () => topology.completeStrategies(),
    start: () => topology.completeStreams(),
    async takeOver() {
      // Only a store from a cluster's backup or export has them.
      if (broker.registry.hasKinds(TRANSIENT)) await (await import('./transient.js')).dropTransient(broker);
    },
    prepareToLead: nothing,
    lead: nothing,
    stop: nothing,

    locks: NO_LOCKS,
    stores: (durable) => durable,
    spreads: () => false,
    queueChange: (vhost, queue) => queueChange(vhost.name, queue),
    announce(_vhost, plan) {
      const changes = plan();
      return changes.length === 0 ? undefined : broker.change(changes);
    },
    shareTracing: nothing,
    bound: nothing,
    reviewDelays: nothing,
    untilRoutesSubscribe: nothing,
    catchUp: nothing,

    lastUse: (queue) => lastUseOf(broker, queue),
    noteConsumer: nothing,
    select: (_source, compile) => ({ selector: compile() }),
    beforeDeclare: nothing,
    afterCancel: nothing,
    beforeCancelNotice: nothing,
    deleteQueue: (vhost, queue, conditions) => topology.deleteQueue(vhost, queue, conditions),
    deleteUnused: (vhost, names, where) => topology.deleteQueues(vhost, names, { where }),
    expire: (vhost, queue) => topology.deleteQueue(vhost, queue),
    forget: () => [],
    holdEnded: nothing,

    mayBeOvertaken: nothing,
    repeatAfterFailover: (first) => first,
    mayFailOver: () => false,
    openSender: nothing,
    commits: {
      prepare: nothing,
      needsValidAcks: false,
      isInDoubt: () => false,
      errorFor: (caught) => caught,
    },

    replies: { suffix: '', find: nothing, verify: nothing },
    login: (check) => check(),
    reports: {
      sendSoon: nothing,
      occupants: () => [],
      refresh: nothing,
      alarms: () => broker.resourceAlarms(),
      shovelStatus: nothing,
      afterShovel: nothing,
    },
    clients: async () => [],
    refreshStats: nothing,
    placeOfShovel: () => ON_CONTROLLER,
  };
}
