import { byAccomplice, type Plant } from '../planted.ts';
import { MqttSession } from './session.ts';
import type { Step } from './steps.ts';

const connect = (receiveMaximum: number): Step => ({
  do: 'connect',
  client: 'a',
  version: 5,
  expiry: 'long',
  receiveMaximum,
});

const subscribe = (noLocal?: true): Step => ({
  do: 'subscribe',
  client: 'a',
  filters: [{ filter: 'a/1', qos: 1, noLocal }],
});

const publish = (client: string, ...ids: number[]): Step => ({
  do: 'publish',
  client,
  messages: ids.map((id) => ({ id, topic: 'a/1', qos: 1 })),
});

const publishAgain = (id: number) =>
  byAccomplice<Step>(
    (server, options) => new MqttSession(server, options),
    [{ do: 'connect', client: 'x', version: 5, clean: true }, publish('x', id)],
  );

/** Removes the messages that wait for the Receive Maximum. */
const purge: Plant['tamper'] = async ({ endpoints }, { name }) => {
  const url = `http://127.0.0.1:${endpoints[0]!.port('api')}/api/v1/queues/mqtt.~session.${name}a/purge`;
  const response = await fetch(url, { method: 'POST' });
  if (!response.ok) throw new Error(await response.text());
  return undefined;
};

const HOLD: Step = { do: 'hold', client: 'a' };
const REPLACED = {
  entry: 'Mosquitto keeps the options of a replaced subscription',
  steps: [connect(1), subscribe(true), subscribe(), HOLD, publish('a', 1, 2)],
};
const LOWERED = {
  entry: 'Mosquitto exceeds a Receive Maximum',
  steps: [connect(2), subscribe(), HOLD, publish('a', 1, 2, 3), connect(1)],
};

export const PLANTS: readonly Plant<Step>[] = [
  { ...REPLACED, tamper: purge, finds: ['lost', 'm2'] },
  { ...REPLACED, tamper: publishAgain(1), finds: ['repeated', 'm1'] },
  { ...LOWERED, tamper: purge, finds: ['lost', 'm3'] },
  { ...LOWERED, tamper: publishAgain(2), finds: ['repeated', 'm2'] },
];
