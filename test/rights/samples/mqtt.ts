import type { IConnectPacket, Packet } from 'mqtt-packet';
import { MQTT_RIGHTS } from '../../../src/connectors/mqtt/topics/declarations.ts';
import { persistent, RawMqtt } from '../../support/protocol-helpers/mqtt-wire.ts';
import { api } from '../http.ts';
import { format, guarded, held, open, step, witnessed, type Protocol, type Step } from '../sample.ts';
import type { Caller } from '../scene.ts';

const FIRST_ERROR_CODE = 0x80;

function check(packet: object | undefined): unknown {
  const { reasonCode = 0, granted = [] } = (packet ?? {}) as { reasonCode?: number; granted?: number[] };
  const code = Math.max(reasonCode, ...granted);
  if (code >= FIRST_ERROR_CODE) throw new Error(`Reason code ${code}: ${format(packet)}`);
  return packet;
}

function clientOf(caller: Caller, options: Partial<IConnectPacket> = {}): Promise<RawMqtt> {
  return caller.reuse('mqtt', async () => {
    const client = await RawMqtt.open(caller.port('mqtt'), {
      username: caller.user,
      password: Buffer.from(caller.password),
      ...options,
    });
    check(client.connack);
    caller.track(() => client.socket.destroy(), client.socket);
    return client;
  });
}

const connect = (options: Partial<IConnectPacket>): Step =>
  step('connect', options, async (caller, input) => (await clientOf(caller, input)).rest());

function mqtt(cmd: Packet['cmd'], fields: object = {}): Step {
  return step(cmd, fields, async (caller, input) => {
    const client = await clientOf(caller);
    client.send({ cmd, messageId: 1, ...input } as Packet);
    return cmd === 'puback' || cmd === 'pubcomp' ? client.rest() : check(await client.next());
  });
}

const publish = (qos: number, retain: boolean) =>
  mqtt('publish', { topic: '$a', payload: '$secret', qos, retain });
const subscribe = (topic: string) => mqtt('subscribe', { subscriptions: [{ topic, qos: 2 }] });
const receive = step('receive', '$a', async (caller) => (await clientOf(caller)).next());
const session = [
  connect(persistent('$b')),
  subscribe('$a'),
  api('POST resources/mqtt-topic/$a/publish', { body: '$secret' }),
  receive,
];
const exactlyOnce = [connect(persistent('$b')), publish(2, true), mqtt('pubrel'), subscribe('$a'), receive];

export const MQTT: Protocol = {
  name: 'MQTT',
  operations: MQTT_RIGHTS,
  refusal: /Reason code 135/,
  samples: [
    guarded('write mqtt.$a', connect({ will: { topic: '$a', payload: 'x' } })),
    ...witnessed(
      api('GET resources/mqtt-retained/$a'),
      ...[1, 2].map((qos) => guarded('write mqtt.$a', publish(qos, true), publish(1, true))),
    ),
    guarded('read mqtt.$a', subscribe('$a'), publish(1, true)),
    guarded('read mqtt.$a', subscribe('$share/group/$a')),
    guarded('read mqtt.#', subscribe('#'), publish(1, true)),
    open(connect(persistent('$b')), ...session),
    open(connect({ clientId: '$b' }), ...session),
    held('', mqtt('puback'), ...session),
    held('', mqtt('pubrec'), ...exactlyOnce),
    held('', mqtt('pubcomp'), ...exactlyOnce, mqtt('pubrec')),
    held('', mqtt('pubrel'), publish(2, false)),
    open(mqtt('unsubscribe', { unsubscriptions: ['$a'] }), ...session),
    open(mqtt('pingreq')),
    open(mqtt('disconnect'), ...session),
  ],
};
