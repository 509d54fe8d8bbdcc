import { RABBITMQ_4, startRabbitMq } from '../../clients/amqp/rabbitmq.ts';
import { suite as amqp } from '../amqp/suite.ts';
import type { Server, Suite } from '../suite.ts';
import { DIFFERENCES } from './differences.ts';
import { EstateSession } from './session.ts';
import { generate, type Step } from './steps.ts';

const PLUGINS = ['shovel', 'shovel_management', 'federation', 'random_exchange'].map(
  (name) => `rabbitmq_${name}`,
);

let rabbit: Server | undefined;

export const suite: Suite<Step> = {
  referenceName: 'The unmigrated copy',
  missing: amqp.missing,
  page: 'docs/migrate/rabbitmq.md',
  environment: amqp.environment,
  differences: DIFFERENCES,
  clusterDifferences: [],
  variations: ['storage-quota', 'rate-quota', 'pauses', 'disk'],
  async startReference() {
    const started = await startRabbitMq(RABBITMQ_4, undefined, PLUGINS);
    const port = (listener: string): number => (listener === 'amqp' ? started.port : started.managementPort);
    return (rabbit = { endpoints: [{ port }], stop: () => started.stop() });
  },
  generate,
  simpler: () => [],
  open(server, options) {
    if (rabbit === undefined) throw new Error('A migration begins in RabbitMQ, so it excludes --cluster.');
    return new EstateSession(rabbit, server === rabbit ? undefined : server, options).start();
  },
};
