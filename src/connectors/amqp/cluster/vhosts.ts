import { percentDecode, percentEncode } from '../../../base/percent.ts';
import type { ConnectionContext } from '../connection/context.ts';
import { Firehose } from '../management/firehose.ts';
import { VHOST_KIND } from '../topology/records.ts';
import type { Vhost } from '../topology/vhost.ts';
import { ReplyError } from '../wire/reply.ts';
import { TRANSIENT_VHOSTS, type TransientVhost } from '../topology/transient.ts';

/** Follows the virtual hosts that other nodes open, trace and delete. Returns the function that stops that. */
export function followSharedVhosts(context: ConnectionContext): () => void {
  const { topology, broker } = context;
  const take = ({ name, tracedBy }: TransientVhost): void => {
    const isNew = topology.vhosts.known(name) === undefined;
    const vhost = topology.vhosts.recorded(name);
    vhost.tracer = tracedBy && (vhost.tracer ?? new Firehose(context, vhost, tracedBy));
    if (isNew) vhost.reportExchanges();
  };
  const onRemoved = (key: string): void => {
    const vhost = topology.vhosts.known(percentDecode(key) ?? key);
    if (vhost === undefined) return;
    vhost.tracer = undefined;
    // Deferred, because the rest of this change may remove its other records.
    queueMicrotask(() => forgetIfUnrecorded(context, vhost));
  };
  for (const { value } of broker.registry.list<TransientVhost>(TRANSIENT_VHOSTS)) take(value);
  return broker.registry.watch(TRANSIENT_VHOSTS, (key, entry) => {
    if (entry === undefined) onRemoved(key);
    else take(entry.value as TransientVhost);
  });
}

/** Forgets a virtual host that is empty and has no record, as a node that started now would not know it. */
export function forgetIfUnrecorded({ broker, connections, topology }: ConnectionContext, vhost: Vhost): void {
  const isKnown =
    vhost.name === '/' ||
    [VHOST_KIND, TRANSIENT_VHOSTS].some(
      (kind) => broker.registry.get(kind, percentEncode(vhost.name)) !== undefined,
    ) ||
    vhost.queues.size + vhost.policies.all('user').length + vhost.policies.all('operator').length > 0 ||
    [...vhost.exchanges.keys()].some((name) => !name.startsWith('amq.') || vhost.bindingsFrom(name).size > 0);
  if (isKnown) return;
  topology.vhosts.forget(vhost);
  for (const connection of connections.values())
    if (connection.info()?.session.vhost === vhost)
      connection.closeConnection(new ReplyError(320, `vhost '${vhost.name}' is deleted`), undefined);
}
