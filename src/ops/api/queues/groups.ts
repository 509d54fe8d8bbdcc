import * as v from 'valibot';
import type { Client } from '../../../core/access/gatekeeper.ts';
import { BrokerError } from '../../../core/errors.ts';
import { GROUPS_LISTED_MAX } from '../../../core/group-types.ts';
import type { NamedConsumer } from '../../../core/waiting-types.ts';
import type { MessageGroups } from '../../groups/message-groups.ts';
import { visibleConnection } from '../../trace/waiting.ts';
import { readBody, wholeInQuery } from '../messages/message-json.ts';
import type { ApiClients } from '../requests/clients.ts';
import type { ResourceSource } from '../resources/resources.ts';
import type { Json } from '../responses/json.ts';
import type { Routes } from '../security/declared-routes.ts';
import { existingQueue } from './existing-queue.ts';

export const groupsQuery = v.object({
  search: v.optional(v.string('may be given only once'), ''),
  max: v.optional(wholeInQuery(1, GROUPS_LISTED_MAX), '100'),
});

interface Context {
  readonly clients: ApiClients;
  readonly source: ResourceSource | undefined;
  readonly groups: MessageGroups;
}

export function groupRoutes(app: Routes, context: Context): void {
  app.get<{ Params: { channel: string } }>(
    '/api/v1/queues/:channel/groups',
    async (request): Promise<Json<'MessageGroupList'>> => {
      const query = readBody(groupsQuery, request.query);
      const client = context.clients.clientOf(request);
      const channel = await existingQueue(context, request, request.params.channel);
      const queue = client.broker.resolve(channel);
      // The right to read one group does not cover the others.
      if (client.broker.baseOf(queue) !== queue)
        throw new BrokerError(
          'invalid-argument',
          `'${channel}' is a single message group. Give the name of its queue.`,
        );
      const { groups, ...totals } = await context.groups.list(queue, query);
      return {
        ...totals,
        groups: groups.map(({ held, lock, ...group }) => ({
          ...group,
          held: held && shownTo(client, held),
          lock: lock && shownTo(client, lock),
        })),
      };
    },
  );
}

function shownTo<T extends NamedConsumer>(client: Client, holder: T): T {
  return { ...holder, connection: visibleConnection(holder.connection, client) };
}
