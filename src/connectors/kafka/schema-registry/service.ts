import { ON_CONTROLLER } from '../../../core/ports/placement.ts';
import type { MetricFamily } from '../../kit/connector.ts';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import type { KafkaConfig } from '../config.ts';
import { SCHEMA_KIND, VERSION_KIND } from './store/records.ts';
import type { SchemaStore } from './store/schema-store.ts';

/** The Kafka connector's hold on the built-in registry. It imports the registry's code only when that is used. */
export class RegistryService {
  readonly counters = { requests: 0, errors: 0, incompatible: 0 };
  readonly #config: KafkaConfig;
  readonly #context: ServerContext;
  #isUsed = false;

  constructor(config: KafkaConfig, context: ServerContext) {
    this.#config = config;
    this.#context = context;
  }

  /** With `isUse` false, the metrics do not begin. */
  async openStore({ isUse = true } = {}): Promise<SchemaStore> {
    const { ownBroker, placement, strict } = this.#context;
    const { SchemaStore } = await import('./store/schema-store.ts');
    this.#isUsed ||= isUse;
    return new SchemaStore(ownBroker, this.#config.maxSchemas, () => placement.current(), strict);
  }

  /** In a cluster, only the controller's leader reports the gauges, so that a sum over the nodes is right. */
  metrics(): readonly MetricFamily[] {
    const {
      ownBroker: { registry },
      placement,
    } = this.#context;
    const hasGauges = placement.isHere(ON_CONTROLLER);
    if (!this.#isUsed && !(hasGauges && registry.count(SCHEMA_KIND) > 0)) return [];
    const { requests, errors, incompatible } = this.counters;
    const counters = [
      metric('requests_total', 'Requests to the schema registry.', requests),
      metric(
        'errors_total',
        'Requests to the schema registry that failed with a status other than 404.',
        errors,
      ),
      metric('incompatible_total', 'Schemas that were refused because they are incompatible.', incompatible),
    ];
    if (!hasGauges) return counters;
    return [
      ...counters,
      metric('schemas', 'Number of schemas in the schema registry.', registry.count(SCHEMA_KIND)),
      metric(
        'versions',
        'Versions of all subjects in the schema registry, with the soft-deleted ones.',
        registry.count(VERSION_KIND),
      ),
    ];
  }
}

function metric(name: string, help: string, value: number): MetricFamily {
  return {
    name: `polymq_kafka_schema_registry_${name}`,
    help,
    type: name.endsWith('_total') ? 'counter' : 'gauge',
    samples: [{ value }],
  };
}
