import { once } from 'node:events';
import { expect } from 'vitest';
import { WebSocket } from 'ws';
import { NativeClient } from '../../support/protocol-helpers/native-client.ts';
import type { Life } from './rig.ts';

async function manage(client: NativeClient, action: string, type: string, channel: string) {
  const Tags = { channel_type: type, channel };
  const answer = await client.ask({
    Channel: 'kubemq.cluster.internal.requests',
    Metadata: action === 'list' ? 'list-channels' : `${action}-channel`,
    Tags,
  });
  expect(answer.Error).toBe('');
  return Buffer.from(answer.Body).toString();
}

export const NATIVE_LIVES: Record<string, Life> = {
  async queue(rig, name) {
    const client = new NativeClient(`127.0.0.1:${rig.port('native-grpc')}`, name);
    const upstream = client.upstream();
    await upstream.request({ Messages: [{ Channel: name, ClientID: name, Body: Buffer.from(name) }] });
    await client.send({ Channel: name, Body: Buffer.from(name), Policy: { DelaySeconds: 3600 } });
    const stream = client.downstream();
    await stream.get(name);
    stream.cancel();
    upstream.end();
    await manage(client, 'delete', 'queues', name);
    client.close();
  },

  async store(rig, name) {
    const client = new NativeClient(`127.0.0.1:${rig.port('native-grpc')}`, name);
    await client.sendEvent({ Channel: name, Store: true, Body: Buffer.from(name) });
    for (const reader of [
      client.subscribe({ Channel: name }),
      client.subscribe({ Channel: name, Group: name }),
    ]) {
      await reader.has(1);
      reader.cancel();
    }
    await manage(client, 'delete', 'events_store', name);
    client.close();
  },

  async live(rig, name) {
    const client = new NativeClient(`127.0.0.1:${rig.port('native-grpc')}`, name);
    for (const type of ['events', 'queries']) await manage(client, 'create', type, name);
    const [responder, listener] = [client.serve({ Channel: name }), client.listen({ Channel: name })];
    while (listener.events.length === 0) await client.sendEvent({ Channel: name, Body: Buffer.from(name) });
    const answer = client.ask({
      Channel: name,
      RequestID: name,
      Body: Buffer.from(name),
      CacheKey: name,
      CacheTTL: 60_000,
    });
    await client.respond((await responder.has(1))[0]!, { Body: Buffer.from(name) });
    await answer;
    listener.cancel();
    responder.cancel();
    // A channel stays listed until the broker has seen its subscriber leave.
    for (const type of ['events', 'queries'])
      do await manage(client, 'delete', type, name);
      while ((await manage(client, 'list', type, name)).includes(`"${name}"`));
    client.close();
  },

  async socket(rig, name) {
    const query = `client_id=${name}&channel=sockets&subscribe_type=events`;
    const socket = new WebSocket(`ws://127.0.0.1:${rig.port('native-rest')}/subscribe/events?${query}`);
    await once(socket, 'open');
    socket.terminate();
  },

  async admin(rig, name) {
    const call = (method: string, path: string, body?: unknown) =>
      rig.http('api', method, `/api/v1/${path}`, body);
    await call('POST', `queues/${name}/messages`, { messages: [{ body: name }] });
    await call('POST', 'resources/alias', { alias: `${name}-alias`, channel: name });
    await call('GET', `resources/native-queue/${name}/history`);
    await (await fetch(`${rig.url('api')}/metrics`)).text();
    await call('DELETE', `resources/alias/${name}-alias`);
    await call('DELETE', `resources/native-queue/${name}`);
  },
};
