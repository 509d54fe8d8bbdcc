/** The queues that a link declares or needs. */
import type { Link, Terminus } from '../../../../transport/amqp10/dialect.ts';
import { AmqpError, CONDITIONS } from '../../../../transport/amqp10/types/errors.ts';
import { of } from '../../../../transport/amqp10/types/value.ts';
import type { TranslatedChannel } from '../../translated/channel.ts';
import { EMPTY_TABLE, stringField } from '../../wire/field-table.ts';
import { parseAddress, parseVersion2, queueAddress, type Address } from '../addresses.ts';
import { AMQP_POINTS } from '../../strict-points.ts';
import type { ConnectionContext } from '../../connection/context.ts';
import { LINK_RIGHTS } from '../rights.ts';
import { announcedRules } from '../../rabbitmq-versions.ts';

export const TEMPORARY_QUEUE = 'temporary-queue';

const DYNAMIC_PROPERTIES = new Map([
  ['lifetime-policy', of.described('amqp:delete-on-close:list', of.list([]))],
  ['supported-dist-modes', of.array('symbol', [of.symbol('move')])],
]);
const DECLARE = {
  ticket: 0,
  passive: false,
  autoDelete: false,
  nowait: false,
  arguments: new Map([['x-queue-type', stringField('classic')]]),
};

export function addressOf({ config, strict }: ConnectionContext, terminus: Terminus | undefined): Address {
  const text = terminus?.address ?? '';
  const address = parseAddress(text);
  if (address !== undefined && announcedRules(config).deniesDeprecated && parseVersion2(text) === undefined)
    strict.hit(
      AMQP_POINTS['rabbitmq-address-v1'],
      text,
      `'${text}' is an address of version 1. Use /queues/{queue} or /exchanges/{exchange}/{key}.`,
      (problem) => new AmqpError(CONDITIONS.invalidField, `Attach refused: ${problem}`),
    );
  if (address !== undefined) return address;
  throw new AmqpError(
    CONDITIONS.invalidField,
    `Attach refused: '${text}' is not an address. Use /queues/{queue}, or for sending also /exchanges/{exchange}/{key}`,
  );
}

/** Declares the queue of a version 1 address, unless it exists. */
export async function declareNamed(
  channel: TranslatedChannel,
  { queue, declares }: Address,
  terminus: Terminus | undefined,
): Promise<void> {
  const { host } = channel.model;
  if (queue === undefined || declares !== true) return;
  LINK_RIGHTS.sender.each.declared(host, queue);
  if (host.vhost.queues.has(queue)) return;
  const durable = (terminus?.durable ?? 0) > 0;
  await channel.call('queue.declare', { ...DECLARE, queue, durable, exclusive: false });
}

/** Declares an exclusive queue that is deleted when the link ends, and returns its name. */
export async function declareForLink(
  channel: TranslatedChannel,
  link: Link,
  supervise: (work: Promise<void>) => void,
): Promise<string> {
  const { topology, vhost } = channel.model.host;
  try {
    await channel.call('queue.declare', { ...DECLARE, queue: '', durable: false, exclusive: true });
  } finally {
    // The queue exists even if the call has failed because the link ended meanwhile.
    const { lastQueue } = channel.model;
    link.onEnd(({ cause }) => {
      if (lastQueue !== '' && cause !== 'connection')
        supervise(topology.deleteQueues(vhost, [lastQueue], { where: () => true }));
    });
  }
  return channel.model.lastQueue;
}

export async function bind(
  channel: TranslatedChannel,
  queue: string,
  { exchange, routingKey = '' }: Address,
): Promise<void> {
  await channel.call('queue.bind', {
    ticket: 0,
    queue,
    exchange,
    routingKey,
    nowait: false,
    arguments: EMPTY_TABLE,
  });
}

/** The answer for a dynamic source or target. */
export function dynamicTerminus(queue: string, capability: string): Terminus {
  return {
    address: queueAddress(queue),
    durable: 0,
    expiryPolicy: 'link-detach',
    timeoutSeconds: 0,
    dynamic: true,
    dynamicNodeProperties: DYNAMIC_PROPERTIES,
    capabilities: [capability],
  };
}

export function requireTemporary({ capabilities }: Terminus): void {
  if (capabilities?.includes(TEMPORARY_QUEUE) === true) return;
  throw new AmqpError(CONDITIONS.notImplemented, `A dynamic node needs the capability '${TEMPORARY_QUEUE}'`);
}
