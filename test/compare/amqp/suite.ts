import { ALL_VARIATIONS } from '../../explorer/variations/table.ts';
import { RABBITMQ_4, rabbitMq4Installed, startRabbitMq } from '../../clients/amqp/rabbitmq.ts';
import type { Suite } from '../suite.ts';
import { CLUSTER_DIFFERENCES, SCRIPT_DIFFERENCES } from './differences/index.ts';
import { generateWithRetries } from './generate.ts';
import { AmqpSession } from './session.ts';
import { simpler, type Step } from './steps.ts';
import { forReference, vary } from './variations.ts';

export const suite: Suite<Step> = {
  referenceName: 'RabbitMQ',
  missing: rabbitMq4Installed ? undefined : 'RabbitMQ 4.2 is missing. `npm run test:setup` installs it.',
  page: 'docs/reference/amqp.md',
  environment: {
    CONNECTORS_AMQP_RABBITMQ_VERSION: '4.2',
    STRICT_POINTS: 'rabbitmq-quorum-conditional-delete,rabbitmq-quorum-reject-publish-dlx',
    CONNECTORS_AMQP_MANAGEMENT_ENABLE: 'true',
    CONNECTORS_AMQP_SPREAD_VHOSTS: '*',
  },
  differences: SCRIPT_DIFFERENCES,
  clusterDifferences: CLUSTER_DIFFERENCES,
  variations: ALL_VARIATIONS,
  vary,
  forReference,
  async startReference() {
    const rabbit = await startRabbitMq(RABBITMQ_4);
    const port = (listener: string): number => (listener === 'amqp' ? rabbit.port : rabbit.managementPort);
    return { endpoints: [{ port }], stop: () => rabbit.stop() };
  },
  generate: generateWithRetries,
  simpler,
  open: (server, options) => new AmqpSession(server, options).start(),
};
