import { expect, onTestFinished } from 'vitest';
import { amqp } from '../../../../support/uniform-clients/amqp.ts';
import { amqp10 } from '../../../../support/uniform-clients/amqp10.ts';
import type { Protocol } from '../../../../support/uniform-clients/client.ts';
import { kafka } from '../../../../support/uniform-clients/kafka.ts';
import { MqttConnection } from '../../../../support/uniform-clients/mqtt-connection.ts';
import { mqtt, mqttWs } from '../../../../support/uniform-clients/mqtt.ts';
import { native } from '../../../../support/uniform-clients/native.ts';
import { pubSub } from '../../../../support/uniform-clients/pubsub.ts';
import { serviceBus } from '../../../../support/uniform-clients/service-bus.ts';
import { sqs } from '../../../../support/uniform-clients/sqs.ts';
import { stomp } from '../../../../support/uniform-clients/stomp.ts';
import { WireClient } from '../../../../support/protocol-helpers/amqp10-wire.ts';
import { RawStomp } from '../../../../support/protocol-helpers/raw-stomp.ts';
import { bodies, type Scene } from '../scene.ts';
import { saying, type Cause, type Incident, type Row } from './incident.ts';

/** The client is repaired by not coming back. */
function repeating(scene: Scene, sentence: RegExp, meanwhile: () => Promise<unknown>): Incident {
  return {
    expected: { message: saying(sentence), address: '127.0.0.1' },
    meanwhile,
    repair: () => scene.step(),
  };
}

function wrongPassword(protocol: Protocol): Cause {
  return async (scene) => {
    const attempt = async (): Promise<void> => {
      const client = await scene.connect(protocol, { user: 'admin', token: 'an-old-secret' });
      await client.send(scene.name, bodies(1));
    };
    const sentence = /^(?!.*old-secret).* at 127\.0\.0\.1 has kept failing to log in on the listener \S+\./;
    return repeating(scene, sentence, () => expect(attempt()).rejects.toThrow());
  };
}

const withoutSasl: Cause = async (scene) =>
  repeating(scene, /client 'forgetful' .* failing to log in on the listener kafka/, async () => {
    const wire = await scene.kafkaWire('forgetful');
    await expect(wire.call('Metadata', 9, { topics: [] })).rejects.toThrow();
  });

const redeclaring: Cause = async (scene) => {
  await (await scene.connect(amqp)).channel.assertQueue(scene.name, { durable: true });
  return repeating(scene, /user 'admin' .* listener amqp.* inequivalent arg 'durable'/, async () => {
    const client = await scene.connect(amqp);
    await expect(client.channel.assertQueue(scene.name, { durable: false })).rejects.toThrow('406');
    client.cut();
  });
};

const missingQueue: Cause = async (scene) =>
  repeating(scene, /user 'admin' .* listener stomp.* NOT_FOUND/, async () => {
    const raw = await RawStomp.open(scene.port('stomp'));
    onTestFinished(() => void raw.socket.destroy());
    await raw.call('CONNECT', ['accept-version:1.2', 'login:admin', `passcode:${scene.login!.token}`]);
    const answer = await raw.call('SUBSCRIBE', ['id:1', `destination:/amq/queue/${scene.name}`]);
    expect(answer.command).toBe('ERROR');
  });

const badFrame: Cause = async (scene) =>
  repeating(scene, /failing and reconnecting .* A frame has the type 1/, async () => {
    const sasl = { mechanism: 'PLAIN', response: `\0admin\0${scene.login!.token}` };
    const client = await WireClient.connect(scene.port('amqp'), { sasl });
    onTestFinished(() => void client.stream.destroy());
    client.raw(Buffer.from([0, 0, 0, 8, 2, 1, 0, 0]));
    await client.ended;
  });

const sharingAnId: Cause = async (scene) => {
  const connect = async (): Promise<MqttConnection> => {
    const connection = await MqttConnection.open(scene, { clientId: 'sensor-1' });
    onTestFinished(() => connection.lifetime.cut());
    return connection;
  };
  await connect();
  const incident = repeating(scene, /client 'sensor-1' .* Another connection uses this client id/, connect);
  return { ...incident, expected: { ...incident.expected, advice: 'Give each client its own client id.' } };
};

export const CLIENT_RECONNECTING: Row = {
  native: { 'a wrong token': wrongPassword(native) },
  aws: { 'a wrong secret key': wrongPassword(sqs) },
  gcp: { 'a wrong token': wrongPassword(pubSub) },
  amqp: {
    'a wrong password in 0-9-1': wrongPassword(amqp),
    'a wrong password in 1.0': wrongPassword(amqp10),
    'a wrong password in STOMP': wrongPassword(stomp),
    'a declaration with other settings': redeclaring,
    'a bad frame in 1.0': badFrame,
    'a missing queue in STOMP': missingQueue,
  },
  kafka: { 'a wrong password': wrongPassword(kafka), 'no login': withoutSasl },
  'service-bus': { 'a wrong key': wrongPassword(serviceBus) },
  mqtt: {
    'two clients with one id': sharingAnId,
    'a wrong password': wrongPassword(mqtt),
    'a wrong password in a WebSocket': wrongPassword(mqttWs),
  },
};
