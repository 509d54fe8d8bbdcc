import { createInterface } from 'node:readline';
import { askHttp, openHttp } from '../http.ts';
import type { Load } from '../load.ts';

const CHANNEL = 'soak.cloudevents';
const DATA_LINE = 'data:';
const LISTENER = 'native-rest';

/** Stored events that are posted in structured mode and read as server-sent events. */
export async function addCloudEvents(load: Load): Promise<void> {
  const flow = load.flow('cloudevents');
  const input = await openHttp(load.endpoint, {
    listener: LISTENER,
    path: `/ce/subscribe/events-store?client_id=soak&channel=${CHANNEL}`,
  });
  createInterface({ input })
    .on('line', (line) => {
      if (line.startsWith(DATA_LINE))
        flow.history.consume({ body: JSON.parse(line.slice(DATA_LINE.length)).data });
    })
    .on('error', (error) => load.fail('CloudEvents subscription', error));

  load.every('cloudevents', 10, () =>
    flow.send(1, ([message]) =>
      askHttp(load.endpoint, {
        listener: LISTENER,
        path: '/ce/send/event-store',
        contentType: 'application/cloudevents+json',
        body: { specversion: '1.0', type: 'soak', source: 'soak', subject: CHANNEL, data: message!.body },
      }),
    ),
  );
}
