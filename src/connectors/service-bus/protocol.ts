import { rejoining, shuttingDown } from '../../core/errors.js';
import { FIRST_IN_FIRST_OUT } from '../../core/ports/faults.js';
import type { HostedProtocol, ProtocolServer, ServerContext } from '../kit/hosting/protocol.js';
import { Keys } from './access/keys.js';
import type { ServiceBusConfig } from './config.js';
import { Entities } from './entities/entities.js';
import type { Entity } from './entities/entity.js';
import { PREFIX, ENTITY_KIND } from './entities/names.js';
import { DEAD_LETTER_SCHEME } from './entities/queue-settings.js';
import { Usage } from './entities/usage.js';
import { HttpServer } from './http/http-server.js';
import { openSession, type SharedWithHttp } from './http/open-session.js';
import { EntityWatch } from './links/entity-watch.js';
import { DeadLetterNumbers } from './management/dead-letter-numbers.js';
import { deadLetterRouter } from './messages/dead-letters.js';
import { TRANSLATORS } from './messages/translator.js';
import { Forwarder } from './publishing/forwarder.js';
import { forwardingLoops } from './publishing/forwarding-loops.js';
import { Publisher } from './publishing/publisher.js';
import { Router } from './publishing/router.js';
import { SendCounts } from './publishing/send-counts.js';
import { declarationsOf, runningResources } from './resources/operations.js';
import { openAmqpSession } from './session/amqp-session.js';
import { newCounters } from './shared.js';
import { viewOf } from './tracing/view.js';
import { PromisedSequences } from './transactions/promised-sequences.js';
import { resourceSteps } from '../kit/resources/declarations.js';
import { FAULT_ERRORS } from './errors.js';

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
    declarations: () => resourceSteps(resources, declarationsOf(config)),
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
