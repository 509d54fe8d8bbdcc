import type { Identity, Json } from '../../model/clients.ts';
import type { Queue } from '../../model/types.ts';
import { announcedRules } from '../../rabbitmq-versions.ts';
import { AMQP_POINTS } from '../../strict-points.ts';
import type { Api } from '../api.ts';
import { badRequest } from '../http-error.ts';
import { ABOUT_BROKER, VISIBLE } from './rights.ts';
import { adminRoute, route, type Route } from './route.ts';

/** RabbitMQ's flags for the features that exist here. NServiceBus does not start without `stream_queue`. */
const FEATURE_FLAGS = Object.entries({
  implicit_default_bindings: 'Every queue is bound to the default exchange',
  quorum_queue: 'Quorum queues',
  stream_queue: 'Streams',
  user_limits: 'Limits on the connections and channels of a user',
  virtual_host_metadata: 'Descriptions and tags of virtual hosts',
}).map(([name, desc]) => ({
  name,
  desc,
  doc_url: '',
  state: 'enabled',
  stability: 'required',
  provided_by: 'rabbit',
}));

interface DeprecatedFeature {
  readonly name: string;
  /** The strict point that refuses it. */
  readonly point: keyof typeof AMQP_POINTS;
  /** Absent: its use leaves no trace. */
  readonly isUsedBy?: (queue: Queue) => boolean;
}

/** What RabbitMQ 4.3 refuses by default, and strict mode with it. */
const DEPRECATED_FEATURES: readonly DeprecatedFeature[] = [
  { name: 'amqp_address_v1', point: 'rabbitmq-address-v1' },
  {
    name: 'queue_master_locator',
    point: 'rabbitmq-master-locator',
    isUsedBy: (queue) => queue.arguments.has('x-queue-master-locator'),
  },
  {
    name: 'transient_nonexcl_queues',
    point: 'rabbitmq-transient-queue',
    isUsedBy: ({ durable, exclusiveTo }) => !durable && exclusiveTo === undefined,
  },
];

/** Routes about feature flags and deprecated features. */
export function featureRoutes(api: Api): readonly Route[] {
  return [
    route('GET', 'feature-flags', ABOUT_BROKER, () => ({ body: FEATURE_FLAGS })),
    // Every flag that exists here is enabled already.
    adminRoute('PUT', 'feature-flags/:/enable', ({ parameters: [name] }) => {
      if (!FEATURE_FLAGS.some((flag) => flag.name === name)) throw badRequest('unsupported');
      return {};
    }),
    route('GET', 'deprecated-features', ABOUT_BROKER, () => ({
      body: DEPRECATED_FEATURES.map((feature) => deprecatedJson(api, feature)),
    })),
    route('GET', 'deprecated-features/used', VISIBLE, ({ identity }) => ({
      body: DEPRECATED_FEATURES.filter((feature) => isUsed(api, identity, feature)).map((feature) =>
        deprecatedJson(api, feature),
      ),
    })),
  ];
}

/** Only the queues that the user sees count. */
function isUsed(api: Api, identity: Identity, { isUsedBy }: DeprecatedFeature): boolean {
  return api
    .vhosts(identity)
    .some((vhost) =>
      [...vhost.queues.values()].some(
        (queue) => isUsedBy?.(queue) === true && api.seesResource(vhost, identity, queue.name),
      ),
    );
}

function deprecatedJson({ context: { config, strict } }: Api, { name, point }: DeprecatedFeature): Json {
  const isDenied = announcedRules(config).deniesDeprecated && strict.enforces(AMQP_POINTS[point]);
  return {
    name,
    desc: AMQP_POINTS[point].rule,
    deprecation_phase: isDenied ? 'denied_by_default' : 'permitted_by_default',
    state: isDenied ? 'denied' : 'permitted',
    doc_url: '',
    provided_by: 'rabbit',
  };
}
