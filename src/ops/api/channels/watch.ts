import type { ServerResponse } from 'node:http';
import * as v from 'valibot';
import type { IdSource } from '../../../base/ids.ts';
import type { Client } from '../../../core/access/gatekeeper.ts';
import { CHANNEL_NAME_BYTES_MAX } from '../../../core/channel-name.ts';
import { checkPattern } from '../../watch/names.ts';
import { WatchStream, type WatchOutput } from '../../watch/watch-stream.ts';
import type { Watches } from '../../watch/watches.ts';
import type { ApiClients } from '../requests/clients.ts';
import type { EventStreams } from './event-streams.ts';
import { readBody } from '../messages/message-json.ts';
import type { Json } from '../responses/json.ts';
import type { Routes } from '../security/declared-routes.ts';
import { eventsOf } from '../../../transport/net/connection-scope.ts';

export const watchQuery = v.object({
  channel: v.pipe(
    v.string('may be given only once'),
    v.nonEmpty('must not be empty'),
    v.maxLength(CHANNEL_NAME_BYTES_MAX, 'is longer than any channel name'),
  ),
});

export interface WatchParts {
  readonly watches: Watches;
  readonly streams: EventStreams;
  readonly ids: IdSource;
}

/** Rejects if the client may not watch. The caller must then call the stream's `begin` or `leave`. */
export async function startWatch(
  pattern: string,
  client: Client,
  { watches, ids }: WatchParts,
): Promise<{ readonly stream: WatchStream; readonly warnings: readonly string[] }> {
  const nameWarnings = await checkPattern(pattern, client, watches.parts);
  const stream = new WatchStream(watches, { id: ids.uuid(), pattern, clientId: client.principal }, client);
  return { stream, warnings: [...nameWarnings, ...(await stream.start())] };
}

export function watchRoute(app: Routes, clients: ApiClients, parts: WatchParts): void {
  app.get('/api/v1/watch', { exposeHeadRoute: false }, async (request, reply) => {
    const { channel } = readBody(watchQuery, request.query);
    const { stream, warnings } = await startWatch(channel, clients.clientOf(request), parts);
    reply.hijack();
    // The client may have left meanwhile, and its `close` event would then never come.
    if (reply.raw.destroyed) {
      stream.leave();
      return;
    }
    reply.raw.writeHead(200, { 'content-type': 'application/x-ndjson; charset=utf-8' });
    stream.begin(outputOf(reply.raw), warnings);
    parts.streams.track(request, reply.raw, stream);
  });
}

function outputOf(response: ServerResponse): WatchOutput {
  return {
    isFull: () => response.writableNeedDrain,
    onDrain: (listener) => void eventsOf(response).on('drain', listener),
    beat: () => void response.write('\n'),
    write: (lines) => void response.write(lines.map((line) => `${JSON.stringify(line)}\n`).join('')),
    end: ({ kind, message }) =>
      void response.end(`${JSON.stringify({ error: kind, message } satisfies Json<'Error'>)}\n`),
  };
}
