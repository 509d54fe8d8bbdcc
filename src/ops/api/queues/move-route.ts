import type { FastifyRequest } from 'fastify';
import * as v from 'valibot';
import type { Clock } from '../../../base/clock.ts';
import { labelOf } from '../../../connectors/kit/resources/resource-manager.ts';
import type { Resource } from '../../../connectors/kit/resources/resources.ts';
import { channelName, type ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import { isPaused } from '../../../core/queue-state.ts';
import { structure, whole } from '../../../input/schemas/shapes.ts';
import { blockedOf, type MessageGroups } from '../../groups/message-groups.ts';
import { Pace, RATE_MAX } from '../../messages/pace.ts';
import { blockedNote, describeMove } from '../../messages/statements.ts';
import { MESSAGES_PER_REQUEST_MAX, readBody } from '../messages/message-json.ts';
import type { ApiClients } from '../requests/clients.ts';
import { Resources, withWarnings, type ResourceSource } from '../resources/resources.ts';
import type { Json } from '../responses/json.ts';
import type { Routes } from '../security/declared-routes.ts';
import { existingQueue } from './existing-queue.ts';
import { rehearseMoveToQueue, rehearseMoveToTopic } from './move-rehearsal.ts';
import { moveToQueue, moveToTopic, type Move } from './move.ts';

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
  readonly groups: MessageGroups | undefined;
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
      if (dryRun) return rehearse(context, resources, move, { source, target, rate });
      const pace = new Pace(clock, rate);
      const step = { ...move, max: pace.stepOf(Math.min(max, MESSAGES_PER_REQUEST_MAX)) };
      const { moved, warnings } =
        typeof target === 'string'
          ? { moved: await moveToQueue(step, target), warnings: resources.warningsFor(target, 'queue') }
          : await moveToTopic(step, source, target);
      await pace.after(moved);
      const blocked = moved === 0 ? await blockedIn(context, move) : 0;
      return withWarnings({ moved }, [...warnings, ...blockedNote(blocked)]);
    },
  );
}

/** The ready messages that wait behind a held message of their group. A move takes only what a consumer could get. */
async function blockedIn({ groups }: Context, { client, from }: Move): Promise<number> {
  const stats = client.broker.queueStats(from);
  if (stats === undefined || groups === undefined) return 0;
  return blockedOf(stats, await groups.factsOf([stats])) ?? 0;
}

async function rehearse(
  context: Context,
  resources: Resources,
  move: Move,
  {
    source,
    target,
    rate,
  }: { source: Resource | undefined; target: Resource | ChannelName; rate: number | undefined },
): Promise<Json<'MoveResult'>> {
  const { ready = 0, delayed = 0, inFlight = 0 } = move.client.broker.queueStats(move.from) ?? {};
  const blocked = await blockedIn(context, move);
  const possible = { ...move, max: Math.max(0, Math.min(ready - blocked, move.max)) };
  const isQueue = typeof target === 'string';
  const { count, obstacle } = await (isQueue
    ? rehearseMoveToQueue(possible, target)
    : rehearseMoveToTopic(possible, source, target));
  const report = describeMove({
    from: { channel: move.from, resource: source },
    to: isQueue
      ? { channel: target, resource: resources.ownerOf(target) }
      : { channel: target.channel, resource: target },
    count,
    rate,
    isTargetPaused: isQueue && isPaused(move.client.broker, target),
    staying: { ready: ready - count, delayed, inFlight },
    notes: [
      ...(obstacle === undefined ? [] : [obstacle]),
      ...blockedNote(blocked),
      ...(isQueue ? resources.warningsFor(target, 'queue') : []),
    ],
  });
  return { moved: count, report };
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
    const [problem] = resources.ungroupedProblems(queue);
    if (problem !== undefined)
      throw new BrokerError('invalid-argument', `${problem} A move keeps none, but a redrive does.`);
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
