import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import type { Load } from '../load.js';

const CHANNEL = 'soak.cloudevents';
const DATA_LINE = 'data:';

/** Stored events that are posted in structured mode and read as server-sent events. */
export async function addCloudEvents(load: Load): Promise<void> {
  const base = `http://127.0.0.1:${load.endpoint.port('native-rest')}/ce`;
  const flow = load.flow('cloudevents');
  const { ok, status, body } = await fetch(
    `${base}/subscribe/events-store?client_id=soak&channel=${CHANNEL}`,
  );
  if (!ok || body === null) throw new Error(`The CloudEvents subscription failed with HTTP ${status}`);
  createInterface({ input: Readable.fromWeb(body) })
    .on('line', (line) => {
      if (line.startsWith(DATA_LINE))
        flow.history.consume({ body: JSON.parse(line.slice(DATA_LINE.length)).data });
    })
    .on('error', (error) => load.fail('CloudEvents subscription', error));

  load.every('cloudevents', 10, () =>
    flow.send(1, async ([message]) => {
      const data = message!.body;
      const response = await fetch(`${base}/send/event-store`, {
        method: 'POST',
        headers: { 'content-type': 'application/cloudevents+json' },
        body: JSON.stringify({ specversion: '1.0', type: 'soak', source: 'soak', subject: CHANNEL, data }),
      });
      const text = await response.text();
      if (!response.ok) throw new Error(`HTTP ${response.status}: ${text}`);
    }),
  );
}
