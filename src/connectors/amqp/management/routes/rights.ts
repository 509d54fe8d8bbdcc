/** What the management API's routes need. Every client also needs one of RabbitMQ's tags to log in. */
import {
  FILTERED,
  ITEM_BY_ITEM,
  nothing,
  through,
  type Declaration,
} from '../../../kit/access/declarations.ts';
import { grantRead } from '../../access/grants.ts';
import type { ChannelHost } from '../../channel/host.ts';
import { belongsToAnother } from '../../channel/private-queues.ts';
import { locked } from '../../channel/checks.ts';
import { requirePolicyAccess } from '../redirection.ts';

/** An administrator counts as having every tag. */
export type Tag = 'administrator' | 'monitoring' | 'policymaker';

export type RouteRights = Declaration<never, Tag, (...subject: never[]) => unknown>;

export const ABOUT_BROKER: RouteRights = { needs: nothing('It names no resource'), audit: 'none' };
export const VISIBLE: RouteRights = { needs: FILTERED, audit: 'none' };
export const MONITOR: RouteRights = { needs: 'monitoring', audit: 'none' };
export const AMQP_METHOD: RouteRights = {
  needs: through('the AMQP method of the same meaning'),
  audit: 'effects',
};
export const CLOSE_CONNECTION: RouteRights = {
  needs: nothing("It closes the user's own connections, and those of others only for an administrator"),
  audit: 'change',
};

export const CHANGE_POLICY = {
  needs: 'policymaker',
  each: { redirection: requirePolicyAccess },
  audit: 'change',
} satisfies RouteRights;

export const GET_MESSAGES = {
  needs: ITEM_BY_ITEM,
  each: {
    queue(host: ChannelHost, name: string) {
      const isExclusive = host.vhost.queues.get(name)?.exclusiveTo !== undefined;
      if (isExclusive && belongsToAnother(host, name) && !host.identity.tags.includes('administrator'))
        throw locked({ host }, name);
      return grantRead(host, name);
    },
  },
  audit: 'read',
} satisfies RouteRights;
