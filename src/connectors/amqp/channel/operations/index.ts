import { queueLock } from '../../topology/lock-names.ts';
import type { MethodArgs, MethodName } from '../../wire/methods.ts';
import type { AmqpChannel } from '../amqp-channel.ts';
import { namedQueue } from '../checks.ts';
import { accessRequest } from './access-request.ts';
import { basicAck } from './basic-ack.ts';
import { basicCancel } from './basic-cancel.ts';
import { basicConsume } from './basic-consume.ts';
import { basicGet } from './basic-get.ts';
import { basicNack } from './basic-nack.ts';
import { basicQos } from './basic-qos.ts';
import { basicRecoverAsync } from './basic-recover-async.ts';
import { basicRecover } from './basic-recover.ts';
import { basicReject } from './basic-reject.ts';
import { channelFlow } from './channel-flow.ts';
import { confirmSelect } from './confirm-select.ts';
import { exchangeBind } from './exchange-bind.ts';
import { exchangeDeclare } from './exchange-declare.ts';
import { exchangeDelete } from './exchange-delete.ts';
import { exchangeUnbind } from './exchange-unbind.ts';
import { queueBind } from './queue-bind.ts';
import { queueDeclare } from './queue-declare.ts';
import { queueDelete } from './queue-delete.ts';
import { queuePurge } from './queue-purge.ts';
import { queueUnbind } from './queue-unbind.ts';
import { txCommit } from './tx-commit.ts';
import { txRollback } from './tx-rollback.ts';
import { txSelect } from './tx-select.ts';
import type { AMQP_RIGHTS } from '../rights.ts';

/**
 * The handler of a method on an open channel. If `run` returns a promise, later commands of the
 * channel wait for it.
 */
export interface Operation<N extends MethodName> {
  readonly run: (channel: AmqpChannel, args: MethodArgs<N>) => void | Promise<void>;
  /**
   * Whether the operation must wait until the channel's earlier publishes have their outcomes and
   * its settlements are flushed.
   */
  readonly inOrder: boolean | ((channel: AmqpChannel, args: MethodArgs<N>) => boolean);
  /** Whether its answer depends on the contents of the queue that it names. */
  readonly readsQueue?: boolean;
}

type Operations = { readonly [N in MethodName]?: Operation<N> };

const inOrder = true;
const readsQueue = true;

/** What clients may call on an open channel, besides publishing and closing. */
export const OPERATIONS: Operations = {
  'access.request': { run: accessRequest, inOrder: false },
  'channel.flow': { run: channelFlow, inOrder: false },
  'exchange.declare': { run: exchangeDeclare, inOrder },
  'exchange.delete': { run: exchangeDelete, inOrder },
  'exchange.bind': { run: exchangeBind, inOrder },
  'exchange.unbind': { run: exchangeUnbind, inOrder },
  'queue.declare': { run: queueDeclare, inOrder, readsQueue },
  'queue.bind': { run: queueBind, inOrder },
  'queue.unbind': { run: queueUnbind, inOrder },
  'queue.purge': { run: queuePurge, inOrder, readsQueue },
  'queue.delete': { run: queueDelete, inOrder, readsQueue },
  'basic.qos': { run: basicQos, inOrder: false },
  'basic.consume': { run: basicConsume, inOrder: consumesInOrder, readsQueue },
  'basic.cancel': { run: basicCancel, inOrder: false },
  'basic.get': { run: basicGet, inOrder, readsQueue },
  'basic.ack': { run: basicAck, inOrder: false },
  'basic.nack': { run: basicNack, inOrder: false },
  'basic.reject': { run: basicReject, inOrder: false },
  'basic.recover': { run: basicRecover, inOrder: false },
  'basic.recover-async': { run: basicRecoverAsync, inOrder: false },
  'confirm.select': { run: confirmSelect, inOrder: false },
  'tx.select': { run: txSelect, inOrder: false },
  'tx.commit': { run: txCommit, inOrder },
  'tx.rollback': { run: txRollback, inOrder: false },
} satisfies Record<Exclude<keyof typeof AMQP_RIGHTS, 'basic.publish'>, unknown>;

/** A stream's end decides where its consumer starts, and no consumer may start on a queue that is being deleted. */
function consumesInOrder(channel: AmqpChannel, args: MethodArgs<'basic.consume'>): boolean {
  const name = namedQueue(channel, args);
  const { topology, vhost } = channel.host;
  return vhost.queues.get(name)?.type === 'stream' || topology.settles(queueLock(vhost, name)) !== undefined;
}
