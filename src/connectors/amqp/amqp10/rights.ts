/** What RabbitMQ's AMQP 1.0 needs besides the methods of AMQP 0-9-1 that it runs. A check throws 403. */
import { ITEM_BY_ITEM, nothing, through, type Declaration } from '../../kit/access/declarations.ts';
import { REDECLARE, requirePermission, requirePublish, requireVisible } from '../access/permissions.ts';
import type { ChannelHost } from '../channel/host.ts';
import type { Address } from './addresses.ts';

type Check = (host: ChannelHost, ...subject: never[]) => void;
type Table = Readonly<Record<string, Declaration<never, Check, Check>>>;

/** An address of version 1 may declare its queue. */
const each = {
  declared: (host: ChannelHost, queue: string) => requirePermission(host, REDECLARE, 'queue', queue),
};

export const LINK_RIGHTS = {
  sender: {
    needs: (host, { exchange, queue }: Address) => {
      if (queue === undefined) requirePermission(host, 'write', 'exchange', exchange);
      else requirePublish(host, exchange, [queue]);
    },
    each,
    audit: 'effects',
  },
  receiver: {
    needs: (host, queue: string) => requirePermission(host, 'read', 'queue', queue),
    each,
    audit: 'effects',
  },
} satisfies Table;

export const NODE_RIGHTS = {
  'GET /queues/*': { needs: ITEM_BY_ITEM, each: { named: requireVisible }, audit: 'none' },
  'GET /bindings': { needs: ITEM_BY_ITEM, each: { named: requireVisible }, audit: 'none' },
  'PUT /queues/*': { needs: through('queue.declare'), audit: 'effects' },
  'DELETE /queues/*': { needs: through('queue.delete'), audit: 'effects' },
  'DELETE /queues/*/messages': { needs: through('queue.purge'), audit: 'effects' },
  'PUT /exchanges/*': { needs: through('exchange.declare'), audit: 'effects' },
  'DELETE /exchanges/*': { needs: through('exchange.delete'), audit: 'effects' },
  'POST /bindings': { needs: through('queue.bind or exchange.bind'), audit: 'effects' },
  'DELETE /bindings/*': { needs: through('queue.unbind or exchange.unbind'), audit: 'effects' },
  'PUT /auth/*': { needs: nothing("It renews the client's own login"), audit: 'none' },
} satisfies Table;
