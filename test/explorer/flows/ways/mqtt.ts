/* MQTT's topics, and the bridge between them and an exchange. */
import { amqp } from '../../../support/uniform-clients/amqp.ts';
import { mqtt } from '../../../support/uniform-clients/mqtt.ts';
import { AMQP_QUEUES, bind } from './amqp.ts';
import { createTargets, type Way } from './way.ts';

export const MQTT_WAYS: Readonly<Record<string, Way>> = {
  'mqtt-inbox': {
    into: ['mqtt'],
    fansOut: true,
    needs: 'bridge',
    async build(order) {
      const topic = `${order.scene.name}-topic`;
      return {
        entry: {
          protocol: amqp,
          address: '/exchanges/amq.topic',
          dress: (message) => ({ ...message, key: topic }),
        },
        targets: await createTargets(order, { topic }),
      };
    },
  },
  'mqtt-to-exchange': {
    into: AMQP_QUEUES,
    fansOut: true,
    needs: 'bridge',
    async build(order) {
      const topic = `${order.scene.name}-topic`;
      const targets = await createTargets(order);
      await bind(order, 'amq.topic', targets, `${topic}.#`);
      return { entry: { protocol: mqtt, address: topic }, targets };
    },
  },
  'mqtt-topic': {
    into: ['mqtt'],
    fansOut: true,
    async build(order) {
      const targets = await createTargets(order, { topic: `${order.scene.name}-topic` });
      return { entry: targets[0]!, targets };
    },
  },
};
