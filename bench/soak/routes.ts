import { setTimeout as sleep } from 'node:timers/promises';
import { Aws } from './aws-client.js';
import type { Load } from './load.js';
import { mqttPublisher } from './mqtt.js';

const QUEUE = 'soak-routed';
const BATCH = 5;
/** A route subscribes to its source a moment after its creation. */
const SUBSCRIBE_MS = 1000;

/** A route from an MQTT filter to an SQS queue. */
export async function addRoutes(load: Load, port: (listener: string) => number): Promise<void> {
  const aws = new Aws(port('aws'));
  const url = await aws.createQueue(QUEUE);
  const response = await fetch(`http://127.0.0.1:${port('api')}/api/v1/resources/route`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ name: 'soak', from: 'mqtt.routed/+', to: `sqs.${QUEUE}` }),
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`Creating the route failed with HTTP ${response.status}: ${text}`);
  await sleep(SUBSCRIBE_MS);

  const flow = load.flow('route');
  const publish = await mqttPublisher(load, port('mqtt'));
  load.every('route', 10, (turn) =>
    flow.send(BATCH, (bodies) => Promise.all(bodies.map((body) => publish(`routed/${turn}`, body)))),
  );
  load.consume('route', () => aws.poll(url, (body) => flow.process(body)));
}
