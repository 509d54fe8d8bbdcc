import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';
import type { Json } from '../../../src/ops/api/responses/json.ts';

/** Opens a live watch for the length of the test, and collects its lines. Rejects with `STATUS BODY`. */
export async function openWatch(
  broker: { address(listener: string): { readonly port: number } },
  channel: string,
  clientId = 'admin',
) {
  const url = `http://127.0.0.1:${broker.address('api').port}/api/v1/watch?channel=${encodeURIComponent(channel)}`;
  const [response] = (await once(get(url, { headers: { 'x-client-id': clientId } }), 'response')) as [
    IncomingMessage,
  ];
  if (response.statusCode !== 200) throw new Error(`${response.statusCode} ${await text(response)}`);
  onTestFinished(() => void response.destroy());
  const messages: Json<'WatchedMessage'>[] = [];
  const warnings: string[] = [];
  const lines = () => messages.map((one) => `${one.channel} ${one.decoded?.body ?? one.body}`);
  const watch = { response, messages, warnings, missed: 0, lines };
  createInterface(response)
    .on('error', () => undefined)
    .on('line', (line) => {
      const value = JSON.parse(line || '{}') as Json<'WatchLine'>;
      if ('channel' in value) messages.push(value);
      else if (value.warning === undefined) watch.missed += value.missed ?? 0;
      else warnings.push(value.warning);
    });
  return watch;
}
