import { setTimeout as pause } from 'node:timers/promises';
import { expect, vi } from 'vitest';
import type { Carried, PortOf } from '../../support/stored-samples/contents.ts';
import { ask, bodiesIn, browse, createResource } from '../http.ts';
import { publishMqtt } from './mqtt.ts';

/** One route from each sort of source. An MQTT filter is no resource. */
const SOURCES = [
  { kind: 'sqs-queue', from: 'sqs.routed' },
  { kind: 'kafka-topic', from: 'kafka.routed' },
  { kind: 'native-log', from: 'routed' },
  { kind: 'sns-topic', from: 'sns.routed' },
  { kind: 'pubsub-topic', from: 'gcp.routed' },
  { kind: 'servicebus-topic', from: 'servicebus.routed' },
  { kind: 'eventbridge-bus', from: 'eventbridge.routed' },
  { kind: 'amqp-exchange', from: 'amqp.default.routed', id: '%2F/routed', more: { type: 'topic' } },
  { kind: 'mqtt', from: 'mqtt.routed/+' },
].map((source) => ({ ...source, to: `from-${source.kind}` }));

const bodyOf = (number: number): string => JSON.stringify({ number });

async function publish(portOf: PortOf, number: number): Promise<void> {
  const message = { body: bodyOf(number), attributes: { colour: 'red' } };
  for (const { kind, id = 'routed' } of SOURCES) {
    if (kind === 'mqtt') await publishMqtt(portOf, 'routed/a', message.body);
    else
      await ask(portOf, ['api', `POST /api/v1/resources/${kind}/${encodeURIComponent(id)}/publish`, message]);
  }
}

async function createTargets(portOf: PortOf): Promise<void> {
  for (const { to } of SOURCES) await createResource(portOf, 'native-queue', { name: to });
}

async function expectAtTargets(portOf: PortOf, numbers: readonly number[]): Promise<void> {
  // An event bus passes on the whole event, with the body as its detail.
  const bodies = numbers.map((number) => expect.stringContaining(bodyOf(number)));
  for (const { to } of SOURCES)
    await vi.waitFor(async () => expect(await bodiesIn(portOf, to), to).toEqual(bodies), 30_000);
}

/** Routes that have moved one message and hold two more, because their targets are missing, and a route with a dead letter. */
export class RoutesSample implements Carried {
  readonly name = 'routes';

  async fill(portOf: PortOf): Promise<void> {
    await createTargets(portOf);
    for (const { kind, from, to, more } of SOURCES) {
      if (kind !== 'mqtt') await createResource(portOf, kind, { name: 'routed', ...more });
      await createResource(portOf, 'route', { from, to });
    }
    await publish(portOf, 1);
    for (const { to } of SOURCES) while ((await browse(portOf, to)).length === 0) await pause(100);
    for (const { to } of SOURCES) await ask(portOf, ['api', `DELETE /api/v1/resources/native-queue/${to}`]);
    for (const number of [2, 3]) await publish(portOf, number);

    await createResource(portOf, 'native-queue', { name: 'binary' });
    await createResource(portOf, 'sqs-queue', { name: 'text' });
    await createResource(portOf, 'route', { name: 'refused', from: 'binary', to: 'sqs.text' });
    await ask(portOf, [
      'api',
      'POST /api/v1/queues/binary/publish',
      { body: '/w==', bodyEncoding: 'base64' },
    ]);
  }

  async takeSome(portOf: PortOf): Promise<void> {
    await publish(portOf, 4);
    await createTargets(portOf);
    await expectAtTargets(portOf, [2, 3, 4]);
  }

  async takeRest(portOf: PortOf): Promise<void> {
    await publish(portOf, 5);
    await expectAtTargets(portOf, [2, 3, 4, 5]);
    for (const { to } of SOURCES.filter(({ kind }) => kind !== 'eventbridge-bus'))
      for (const { attributes } of await browse(portOf, to)) expect(attributes['colour'], to).toBe('red');
    expect(await browse(portOf, 'routes.refused.dead-letters')).toMatchObject([
      { body: '/w==', attributes: { 'polymq-reason': expect.stringContaining('UTF-8') } },
    ]);
  }
}
