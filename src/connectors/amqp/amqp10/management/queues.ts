import { as, of, type Value } from '../../../../transport/amqp10/types/value.ts';
import { readyCount } from '../../channel/checks.ts';
import { isReplyName } from '../../topology/direct-replies.ts';
import { recount } from '../../channel/remote-queue.ts';
import { type Queue, consumerCount } from '../../model/types.ts';
import { EMPTY_TABLE } from '../../wire/field-table.ts';
import type { Method } from '../../wire/methods.ts';
import { ReplyError } from '../../wire/reply.ts';
import { NODE } from '../descriptor.ts';
import { fieldsOf } from '../messages/field-values.ts';
import type { Answer, Request } from './request.ts';
import { argumentsIn, bodyFields, nameIn, refuseReserved, StatusError } from './request.ts';
import { NODE_RIGHTS } from '../rights.ts';

type Shown = Pick<Queue, 'name' | 'durable' | 'autoDelete' | 'exclusiveTo' | 'arguments' | 'consumers'> & {
  readonly type: string;
};

function details({ connection }: Request, queue: Shown, messages: number): Value {
  return of.stringMap({
    leader: of.string(NODE),
    message_count: of.ulong(messages),
    consumer_count: of.uint(consumerCount(queue)),
    name: of.string(queue.name),
    vhost: of.string(connection.session.vhost.name),
    durable: of.boolean(queue.durable),
    auto_delete: of.boolean(queue.autoDelete),
    exclusive: of.boolean(queue.exclusiveTo !== undefined),
    type: of.string(queue.type),
    arguments: of.stringMap(fieldsOf(queue.arguments).set('x-queue-type', of.string(queue.type))),
    replicas: of.array('string', [of.string(NODE)]),
  });
}

export async function getQueue(request: Request): Promise<Answer> {
  const { session } = request.connection;
  const { vhost, broker, replies } = session;
  const name = nameIn(request.segment);
  await replies.verify(vhost, name);
  if (replies.find(vhost, name) !== undefined) {
    const shown = {
      name,
      durable: false,
      autoDelete: true,
      exclusiveTo: 0,
      arguments: EMPTY_TABLE,
      consumers: 1,
    };
    return { status: 200, body: details(request, { ...shown, type: 'rabbit_volatile_queue' }, 0) };
  }
  if (!isReplyName(name)) NODE_RIGHTS['GET /queues/*'].each.named(session, 'queue', name);
  const queue = vhost.queues.get(name);
  if (queue === undefined) throw new StatusError(404, `queue '${name}' in vhost '${vhost.name}' not found`);
  // The count must include what this client has settled, and the dead letters that are on their way.
  session.endOfTick();
  await broker.pendingDeadLetters(queue.channel);
  await recount(broker, [queue.channel]);
  await session.remoteUses?.beforeDeclare(vhost, queue);
  return { status: 200, body: details(request, queue, readyCount(broker, queue)) };
}

export async function putQueue(request: Request): Promise<Answer> {
  const types = {
    durable: 'boolean',
    exclusive: 'boolean',
    auto_delete: 'boolean',
    arguments: 'map',
  } as const;
  const fields = bodyFields(request, 'queue property', types);
  const name = nameIn(request.segment);
  if (name === '') throw new StatusError(400, 'declare queue with empty name not allowed');
  refuseReserved(request, 'queue', name);
  const existed = request.connection.session.vhost.queues.has(name);
  await request.channel
    .call('queue.declare', {
      ticket: 0,
      queue: name,
      passive: false,
      durable: as.boolean(fields.get('durable')) ?? true,
      exclusive: as.boolean(fields.get('exclusive')) ?? false,
      autoDelete: as.boolean(fields.get('auto_delete')) ?? false,
      nowait: false,
      arguments: argumentsIn(fields),
    })
    .catch((caught: unknown) => {
      if (!(caught instanceof ReplyError) || caught.code !== 406) throw caught;
      if (caught.reason === 'queue-limit') throw new StatusError(403, caught.message);
      const isConflict = caught.reason === 'inequivalent-argument' || caught.reason === 'invalid-argument';
      throw new StatusError(isConflict ? 409 : 400, caught.message);
    });
  return { ...(await getQueue(request)), status: existed ? 200 : 201 };
}

function counted(answer: Method | undefined): Answer {
  const count = answer !== undefined && 'messageCount' in answer.args ? answer.args.messageCount : 0;
  return { status: 200, body: of.stringMap({ message_count: of.ulong(count) }) };
}

export async function deleteQueue({ channel, segment }: Request): Promise<Answer> {
  const args = { ticket: 0, queue: nameIn(segment), ifUnused: false, ifEmpty: false, nowait: false };
  return counted(await channel.call('queue.delete', args));
}

export async function purgeQueue({ channel, segment }: Request): Promise<Answer> {
  const args = { ticket: 0, queue: nameIn(segment), nowait: false };
  const answer = await channel.call('queue.purge', args).catch((caught: unknown) => {
    throw caught instanceof ReplyError && caught.code === 404 ? new StatusError(404, caught.message) : caught;
  });
  return counted(answer);
}
