import { rejoining, shuttingDown } from '../../core/errors.ts';
import { FIRST_IN_FIRST_OUT } from '../../core/ports/faults.ts';
import type { HostedProtocol, ProtocolServer, ServerContext } from '../kit/hosting/protocol.ts';
import { Keys } from './access/keys.ts';
import type { ServiceBusConfig } from './config.ts';
import { Entities } from './entities/entities.ts';
import type { Entity } from './entities/entity.ts';
import { PREFIX, ENTITY_KIND } from './entities/names.ts';
import { DEAD_LETTER_SCHEME } from './entities/queue-settings.ts';
import { Usage } from './entities/usage.ts';
import { HttpServer } from './http/http-server.ts';
import { openSession, type SharedWithHttp } from './http/open-session.ts';
import { EntityWatch } from './links/entity-watch.ts';
import { DeadLetterNumbers } from './management/dead-letter-numbers.ts';
import { deadLetterRouter } from './messages/dead-letters.ts';
import { TRANSLATORS } from './messages/translator.ts';
import { Forwarder } from './publishing/forwarder.ts';
import { forwardingLoops } from './publishing/forwarding-loops.ts';
import { Publisher } from './publishing/publisher.ts';
import { Router } from './publishing/router.ts';
import { SendCounts } from './publishing/send-counts.ts';
import { runningResources } from './resources/operations.ts';
import { openAmqpSession } from './session/amqp-session.ts';
import { newCounters } from './shared.ts';
import { viewOf } from './tracing/view.ts';
import { PromisedSequences } from './transactions/promised-sequences.ts';
import { FAULT_ERRORS } from './errors.ts';
import { declaredResources } from './resources/declared-kinds.ts';

export async function loadProtocol(config: ServiceBusConfig): Promise<HostedProtocol<SharedWithHttp>> {
  return {
    createServer: (context) => createServer(config, context),
    sessionsOf: (_listener, shared) => (context) => openSession(context, shared, openAmqpSession),
  };
}

function createServer(config: ServiceBusConfig, context: ServerContext): ProtocolServer<SharedWithHttp> {
  const counters = newCounters();
  const entities = new Entities(config, context);
  const router = new Router(context);
  const sendCounts = new SendCounts(counters);
  const usage = new Usage(context, entities);
  const onSent = (entity: Entity, count: number): void => {
    sendCounts.add(entity, count);
    usage.touch(entity);
  };
  const forwarding = forwardingLoops(context, new Forwarder({ config, context, router, entities, onSent }));
  const shared: SharedWithHttp = {
    config,
    counters,
    entities,
    publisher: new Publisher(config, context, router, onSent),
    keys: new Keys(context),
    usage,
    http: new HttpServer(context),
    entityWatch: new EntityWatch(context.ownBroker.registry),
    deadLetterNumbers: new DeadLetterNumbers(),
    promisedSequences: new PromisedSequences(context.ownBroker),
    strict: context.strict,
    isClustered: context.placement.isPartitioned,
    stopError: () => (context.nodes?.isRejoining === true ? rejoining() : shuttingDown()),
    leads: (queue) => context.placement.isHere({ queue }),
    current: () => context.placement.current(),
    leaseCalls: context.placement.leaseCalls,
  };
  const resources = runningResources(context, shared, router);
  return {
    hooks: {
      channels: {
        [PREFIX]: { view: viewOf(context.ownBroker.registry), guaranteesOf: () => FIRST_IN_FIRST_OUT },
      },
      registryRules: {},
      translators: TRANSLATORS,
      faultErrors: { [PREFIX]: { names: Object.keys(FAULT_ERRORS) } },
      routers: { [DEAD_LETTER_SCHEME]: deadLetterRouter(context.strict) },
    },
    loadResources: async () => resources,
    declared: () => declaredResources(resources, context, entities),
    restore: async () => forwarding.start(),
    takePublishCounts: () => sendCounts.take(),
    shared,
    status: () => ({ counters: { ...shared.counters } }),
    clear: () => undefined,
    saveResources: () => ({
      timeFieldsOf: (kind) => (kind === ENTITY_KIND ? ['createdAt', 'updatedAt'] : undefined),
    }),
    stop: async () => {
      await Promise.all([forwarding.stop(), usage.stop()]);
    },
  };
}
