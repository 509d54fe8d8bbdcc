import { eventsStore, native } from '../../../test/support/uniform-clients/native.ts';
import type { NativeClient } from '../../../test/support/protocol-helpers/native-client.ts';
import { askHttp } from '../http.ts';
import type { Load } from '../load.ts';
import { addQueue, addVisitors, WAIT_MS } from '../queues.ts';

const EVENTS = 'soak.events';
const QUERIES = 'soak.queries';

/** Queues, live and stored events, queries, and short-lived subscribers. */
export async function addNative(load: Load): Promise<void> {
  const receiver = await addQueue(load, native, {
    name: 'native',
    perSecond: 25,
    batch: 20,
    role: 'accepts',
  });
  const sender = await native.connect(load.endpoint);
  addEvents(load, sender.native, receiver.native);
  await addQueue(load, eventsStore, { name: 'stored-events', perSecond: 10, batch: 1, role: 'accepts' });
  addQueries(load, sender.native, receiver.native);
  addRest(load);
  // Subscribing has no answer. A later call on the same connection is answered after it.
  await receiver.native.call('Ping', {});

  addVisitors(load, native, 1, (client, turn) => {
    client.native.listen({ Channel: `${EVENTS}.${turn}` });
    return client.native.call('Ping', {});
  });
}

/** Live events have no confirmation, but a subscriber that keeps up must get them all. */
function addEvents(load: Load, sender: NativeClient, receiver: NativeClient): void {
  const flow = load.flow('events');
  const stream = sender.eventsStream();
  const subscription = receiver.listen({ Channel: EVENTS });
  load.consume('events', async () => {
    await subscription.has(1);
    for (const { Body } of subscription.events.splice(0)) flow.history.consume({ body: Body });
  });
  load.every('events', 25, () =>
    flow.send(8, async (messages) => {
      for (const { body } of messages)
        stream.write({ ClientID: sender.clientId, Channel: EVENTS, Body: Buffer.from(body) });
    }),
  );
}

function addQueries(load: Load, sender: NativeClient, receiver: NativeClient): void {
  const flow = load.flow('requests');
  const queries = receiver.serve({ Channel: QUERIES });
  load.consume('requests', async () => {
    await queries.has(1);
    await Promise.all(queries.events.splice(0).map((query) => receiver.respond(query, { Body: query.Body })));
  });
  load.every('requests', 25, () =>
    flow.send(1, async ([query]) => {
      const response = await sender.ask({
        Channel: QUERIES,
        Body: Buffer.from(query!.body),
        Timeout: WAIT_MS,
      });
      flow.history.consume({ body: response.Body });
    }),
  );
}

function addRest(load: Load): void {
  const post = async (path: string, input: object): Promise<{ Messages?: { Body: string }[] | null }> => {
    const request = { ClientID: 'bench', Channel: 'soak.rest', ...input };
    const text = await askHttp(load.endpoint, { listener: 'native-rest', path, body: request });
    const { is_error: isError, data } = JSON.parse(text);
    if (isError || data.IsError) throw new Error(`${path} failed: ${text}`);
    return data;
  };
  const flow = load.flow('rest');
  load.every('rest', 10, () =>
    flow.send(1, ([message]) => post('/queue/send', { Body: btoa(message!.body.toString()) })),
  );
  load.consume('rest', async () => {
    const { Messages } = await post('/queue/receive', {
      MaxNumberOfMessages: 1,
      WaitTimeSeconds: WAIT_MS / 1000,
    });
    for (const { Body } of Messages ?? []) flow.history.consume({ body: atob(Body) });
  });
}
