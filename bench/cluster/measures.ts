import type { RealMeasure } from '../real/measures.ts';
import { measureCosts } from './costs.ts';
import { measureFailover } from './failover.ts';
import { measureIdleCluster } from './idle.ts';
import { kafkaTraffic } from './kafka-traffic.ts';
import { measureClusterPerfTest } from './perftest.ts';
import { amqpTraffic, sqsTraffic } from './queue-traffic.ts';
import { measureScaling, type Scaling } from './scale.ts';

function scaling(name: string, load: Scaling): RealMeasure {
  return { id: `cluster-scale-${name}`, run: (id, options) => measureScaling(id, load, options) };
}

/** Three nodes on three NATS servers that sync every write. */
export const CLUSTER_MEASURES: readonly RealMeasure[] = [
  { id: 'cluster-failover', run: measureFailover },
  scaling('sqs', { title: 'SQS in tens', protocol: sqsTraffic }),
  scaling('kafka', { title: 'Kafka with committing groups', protocol: kafkaTraffic }),
  scaling('amqp', { title: 'AMQP with confirms', protocol: amqpTraffic, alsoAtLeaders: true }),
  { id: 'cluster-perftest', run: measureClusterPerfTest },
  { id: 'cluster-idle', run: measureIdleCluster },
  { id: 'cluster-costs', run: measureCosts },
];
