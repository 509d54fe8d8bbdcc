import type { FastifyRequest } from 'fastify';
import * as v from 'valibot';
import type { Clock } from '../../../base/clock.ts';
import { labelOf } from '../../../connectors/kit/resources/resource-manager.ts';
import type { Resource } from '../../../connectors/kit/resources/resources.ts';
import { channelName, type ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import { structure, whole } from '../../../input/schemas/shapes.ts';
import { Pace, RATE_MAX } from '../../messages/pace.ts';
import { describeMove } from '../../messages/statements.ts';
import { MESSAGES_PER_REQUEST_MAX, readBody } from '../messages/message-json.ts';
import type { ApiClients } from '../requests/clients.ts';
import { Resources, withWarnings, type ResourceSource } from '../resources/resources.ts';
import type { Json } from '../responses/json.ts';
import type { Routes } from '../security/declared-routes.ts';
import { existingQueue } from './existing-queue.ts';
import { moveToQueue, moveToTopic, rehearseMove, type Move } from './move.ts';

export const moveBody = structure({
  to: v.string(),
  max: v.optional(whole(1)),
  rate: v.optional(whole(1, RATE_MAX)),
  dryRun: v.optional(v.boolean(), false),
});

interface Context {
  readonly clients: ApiClients;
  readonly source: ResourceSource | undefined;
  readonly clock: Clock;
}

export function moveRoute(app: Routes, context: Context): void {
  const { clients, clock } = context;
  app.post<{ Params: { channel: string } }>(
    '/api/v1/queues/:channel/move',
    async (request): Promise<Json<'MoveResult'>> => {
      const { to, max = Infinity, rate, dryRun } = readBody(moveBody, request.body);
      const from = await existingQueue(context, request, request.params.channel);
      const client = clients.clientOf(request);
      const resources = await Resources.open(context.source, client);
      const target = await targetOf(context, request, resources, to);
      const source = sourceOf(resources, from, target);
      const move: Move = {
        client,
        senderId: clients.senderOf(request),
        manager: resources.manager,
        from,
        max,
      };
      if (dryRun) {
        const planned = await rehearseMove(move, target);
        const named =
          typeof target === 'string'
            ? { channel: target, resource: resources.ownerOf(target) }
            : { channel: target.channel, resource: target };
        const report = describeMove({ ...planned, from: { channel: from, resource: source }, to: named });
        return { moved: planned.count, report };
      }
      const pace = new Pace(clock, rate);
      const step = { ...move, max: pace.stepOf(Math.min(max, MESSAGES_PER_REQUEST_MAX)) };
      const { moved, warnings } =
        typeof target === 'string'
          ? { moved: await moveToQueue(step, target), warnings: resources.warningsFor(target, 'queue') }
          : await moveToTopic(step, source, target);
      await pace.after(moved);
      return withWarnings({ moved }, warnings);
    },
  );
}

/** A topic, or else a queue, or else an exchange. An exchange can have the name of a queue. */
async function targetOf(
  context: Context,
  request: FastifyRequest,
  resources: Resources,
  name: string,
): Promise<Resource | ChannelName> {
  const channel = channelName(name);
  const topic = resources.topicOf(channel);
  if (topic !== undefined) return topic;
  try {
    const queue = await existingQueue(context, request, name);
    resources.requireQueueName(queue);
    return queue;
  } catch (error) {
    const isExchange = ({ role, kind }: Resource): boolean =>
      role === 'route' && resources.manager.collection(kind).publish !== undefined;
    const exchange =
      BrokerError.from(error).kind === 'not-found' ? resources.behind(channel).find(isExchange) : undefined;
    if (exchange === undefined) throw error;
    return exchange;
  }
}

function sourceOf(
  resources: Resources,
  from: ChannelName,
  target: Resource | ChannelName,
): Resource | undefined {
  const owner = resources.ownerOf(from);
  if (typeof target !== 'string' && owner !== undefined && owner.role !== 'queue') {
    const text = `Cannot move messages to a topic from '${from}': ${labelOf(owner)} uses that queue internally.`;
    throw new BrokerError('invalid-argument', text);
  }
  return [resources.manager.find(from), owner].find((one) => one?.role === 'queue');
}
