// The routes of topics with partitions and of their readers. They run on the node that receives them.
import type { FastifyRequest } from 'fastify';
import * as v from 'valibot';
import { oneOf, structure, whole } from '../../../input/schemas/shapes.ts';
import { filterShape } from '../../messages/filter.ts';
import { readRecords, waitForRecords } from '../../records/read-records.ts';
import { resetOffsets } from '../../records/reset-offsets.ts';
import { partitionedTopic } from '../../records/topic.ts';
import type { ResourceKey } from '../../resources/types.ts';
import type { ApiClients } from '../requests/clients.ts';
import { WAIT_MS_MAX } from '../requests/limits.ts';
import { readBody } from '../messages/message-json.ts';
import { Resources, type ResourceSource } from '../resources/resources.ts';
import type { Json } from '../responses/json.ts';
import type { Routes } from '../security/declared-routes.ts';

/** Most records in one response. */
const RECORDS_PER_ANSWER_MAX = 1000;

export const recordsBody = structure({
  partition: v.optional(whole(0)),
  offset: v.optional(whole(0)),
  time: v.optional(whole(0)),
  order: v.optional(oneOf(['newest', 'oldest'])),
  filter: v.optional(filterShape),
  key: v.optional(v.string()),
  cursor: v.optional(v.string()),
  max: v.optional(whole(0, RECORDS_PER_ANSWER_MAX), 50),
  whole: v.optional(v.boolean(), false),
  waitMs: v.optional(whole(0, WAIT_MS_MAX), 0),
});

export const resetBody = structure({
  to: v.optional(oneOf(['earliest', 'latest'])),
  offset: v.optional(whole(0)),
  time: v.optional(whole(0)),
  shift: v.optional(whole(-Number.MAX_SAFE_INTEGER)),
  topic: v.optional(v.string()),
  partition: v.optional(whole(0)),
  dryRun: v.optional(v.boolean(), false),
});

export function partitionRoutes(app: Routes, clients: ApiClients, source: ResourceSource | undefined): void {
  const open = async (request: FastifyRequest<{ Params: ResourceKey }>) => {
    const client = clients.clientOf(request);
    const { kind, id } = request.params;
    const resources = await Resources.open(source, client);
    const manager = await resources.manager.withReaders((one) => (one.kind === kind ? { id } : undefined));
    return { client, manager, resource: manager.get(client, request.params) };
  };

  app.post<{ Params: ResourceKey }>(
    '/api/v1/resources/:kind/:id/records',
    async (request): Promise<Json<'RecordPage'>> => {
      const { waitMs, ...query } = readBody(recordsBody, request.body);
      const { client, manager, resource } = await open(request);
      const topic = partitionedTopic(manager, client, resource);
      const page = await readRecords(topic, query);
      if (waitMs === 0 || page.records.length > 0 || page.more || query.order !== 'oldest') return page;
      const stop = new AbortController();
      const wait = async (): Promise<never[]> => {
        await waitForRecords(topic, page.cursor, { waitMs, signal: stop.signal });
        return [];
      };
      await clients.wait(request, () => stop.abort(), wait);
      return readRecords(topic, { ...query, offset: undefined, time: undefined, cursor: page.cursor });
    },
  );

  app.post<{ Params: ResourceKey }>(
    '/api/v1/resources/:kind/:id/reset-offsets',
    async (request): Promise<Json<'OffsetReset'>> => {
      const reset = readBody(resetBody, request.body);
      const { client, manager, resource } = await open(request);
      return resetOffsets(manager, { client, senderId: clients.senderOf(request) }, resource, reset);
    },
  );
}
