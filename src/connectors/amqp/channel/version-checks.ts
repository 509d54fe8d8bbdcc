/** What the chosen version of RabbitMQ refuses, and Polymq accepts unless a strict point is enforced. */
import type { StrictPoint } from '../../../core/strict/points.ts';
import { refusedPermission } from '../access/permissions.ts';
import { DELAYED_RETRY_KEYS } from '../mapping/delayed-retry.ts';
import { checkTimeoutArgument, integerOf } from '../mapping/queue-arguments.ts';
import { foreignArgument, queueTypeOf } from '../mapping/queue-type.ts';
import type { Exchange, Queue, QueueType } from '../model/types.ts';
import { rulesOf } from '../rabbitmq-versions.ts';
import { AMQP_POINTS } from '../strict-points.ts';
import { isReplyName, REPLY_QUEUE } from '../topology/direct-replies.ts';
import { Equivalence } from '../topology/equivalence.ts';
import type { FieldTable } from '../wire/field-table.ts';
import { ReplyError } from '../wire/reply.ts';
import type { ChannelHost } from './host.ts';

type Declared = Pick<Queue, 'name' | 'channel' | 'arguments'>;

const CONSUMER_TIMEOUT = 'x-consumer-timeout';
const TIMEOUTS = [CONSUMER_TIMEOUT, 'x-consumer-disconnected-timeout'];
const PERMISSIONS = ['read', 'write', 'configure'] as const;

/** `error` is RabbitMQ's answer. */
function hit({ config, strict }: ChannelHost, point: StrictPoint, resource: string, error: ReplyError): void {
  strict?.hit(
    point,
    resource,
    `RabbitMQ ${config.rabbitmqVersion ?? ''} refuses this request: ${error.message}.`,
    (_, label) => new ReplyError(error.code, error.message + label, error.reason && { reason: error.reason }),
  );
}

/** `check` throws RabbitMQ's answer. */
function hitIfRefused(host: ChannelHost, point: StrictPoint, resource: string, check: () => void): void {
  try {
    check();
  } catch (caught) {
    if (!(caught instanceof ReplyError)) throw caught;
    hit(host, point, resource, caught);
  }
}

/** `names` are the arguments to look at. */
function checkQuorumOnly(
  host: ChannelHost,
  declared: Declared,
  type: QueueType,
  names: readonly string[],
): void {
  const context = { vhost: host.vhost.name, queue: declared.name };
  hitIfRefused(host, AMQP_POINTS['rabbitmq-quorum-argument'], declared.channel, () => {
    for (const name of names) {
      if (!declared.arguments.has(name)) continue;
      if (type !== 'quorum') throw foreignArgument(name, context, type);
      if (TIMEOUTS.includes(name)) checkTimeoutArgument(declared.arguments, context, name);
    }
  });
}

export function checkNewQueueForVersion(host: ChannelHost, queue: Declared): void {
  const { quorumOnlyArguments, hasQueueVersion1, hasDelayedRetries } = rulesOf(host.config);
  const { name, channel, arguments: table } = queue;
  const type = queueTypeOf(table);
  checkQuorumOnly(host, queue, type, quorumOnlyArguments);
  const version = table.get('x-queue-version');
  if (!hasQueueVersion1 && version !== undefined && integerOf(version) === 1) {
    const text = `invalid arg 'x-queue-version' for queue '${name}' in vhost '${host.vhost.name}': "unsupported queue version '1'"`;
    hit(
      host,
      AMQP_POINTS['rabbitmq-queue-version'],
      channel,
      new ReplyError(406, text, { reason: 'invalid-argument' }),
    );
  }
  if (!hasDelayedRetries && type === 'quorum' && DELAYED_RETRY_KEYS.some((key) => table.has(`x-${key}`)))
    host.strict?.hit(
      AMQP_POINTS['rabbitmq-delayed-retries'],
      channel,
      `Queue '${name}' has arguments for delayed retries, which RabbitMQ ignores before version 4.3.`,
    );
}

export function checkRedeclarationForVersion(host: ChannelHost, queue: Queue, asked: FieldTable): void {
  if (queue.type !== 'quorum') return;
  const same = new Equivalence(`queue '${queue.name}' in vhost '${host.vhost.name}'`);
  hitIfRefused(host, AMQP_POINTS['rabbitmq-quorum-argument'], queue.channel, () =>
    same.sameArguments(rulesOf(host.config).quorumOnlyArguments, asked, queue.arguments),
  );
}

export function checkConsumerForVersion(
  host: ChannelHost,
  { name, channel, type }: Queue,
  asked: FieldTable,
): void {
  if (rulesOf(host.config).quorumOnlyArguments.includes(CONSUMER_TIMEOUT))
    checkQuorumOnly(host, { name, channel, arguments: asked }, type, [CONSUMER_TIMEOUT]);
}

export function checkBindingForVersion(host: ChannelHost, source: Exchange, key: string): void {
  const { hashWildcardsMax } = rulesOf(host.config);
  if (source.type !== 'topic') return;
  const count = key.split('.').filter((word) => word === '#').length;
  if (count <= hashWildcardsMax) return;
  const text = `Topic binding key '${key}' uses ${count} '#' wildcards, at most ${hashWildcardsMax} are allowed`;
  hit(host, AMQP_POINTS['rabbitmq-topic-wildcards'], source.name, new ReplyError(406, text));
}

export function replyBindingRefused(): ReplyError {
  return new ReplyError(403, 'cannot bind or unbind to a volatile (direct reply-to) queue');
}

export function checkUnbindingForVersion(host: ChannelHost, queue: string): void {
  if (isReplyName(queue) && rulesOf(host.config).forbidsReplyBindings)
    hit(host, AMQP_POINTS['rabbitmq-reply-unbinding'], REPLY_QUEUE, replyBindingRefused());
}

export function checkPassiveForVersion(host: ChannelHost, kind: 'queue' | 'exchange', name: string): void {
  const { access, config, identity, vhost } = host;
  if (!rulesOf(config).guardsPassiveDeclarations) return;
  if (PERMISSIONS.some((permission) => access.allows(identity, vhost.name, permission, name))) return;
  const error = refusedPermission(`${kind} '${name}'`, vhost.name, identity, 'configure');
  hit(host, AMQP_POINTS['rabbitmq-passive-declaration'], name, error);
}
