/** What each route of the admin API needs. An audit entry has the request's method and path, followed by its `detail`. */
import { isObject } from '../../../base/json.ts';
import {
  FILTERED,
  ITEM_BY_ITEM,
  need,
  nothing,
  through,
  type Declaration,
  type Need,
  type Needs,
  type Right,
} from '../../../connectors/kit/access/declarations.ts';
import { toPublish } from '../../../connectors/kit/access/resource-needs.ts';
import type { ResourceKind } from '../../../core/access/resource.ts';
import { channelName } from '../../../core/channel-name.ts';
import { administrator } from '../../../connectors/kit/access/administrator.ts';

/** A request that its handler has not validated yet. */
export interface AdminCall {
  readonly params: unknown;
  readonly query: unknown;
  readonly body: unknown;
}

type Rights = Declaration<AdminCall>;

function fieldIn(fields: unknown, name: string): unknown {
  return isObject(fields) ? fields[name] : undefined;
}

/** Empty unless the field is a text. The handler refuses any other value. */
function textsIn(fields: unknown, name: string): readonly string[] {
  const value = fieldIn(fields, name);
  return typeof value === 'string' ? [value] : [];
}

function onQueue(right: Right, name: string): Need {
  return need(right, 'queue', channelName(name));
}

function inPath(right: Right, kind: ResourceKind = 'queue'): Needs<AdminCall> {
  return ({ params }) => textsIn(params, 'channel').map((name) => need(right, kind, channelName(name)));
}

/** Only the named fields of the body or query are audited, because others may quote a message. */
function showing(...names: readonly string[]): (call: AdminCall) => string {
  return ({ body, query }) =>
    names
      .flatMap((name) => {
        const value = fieldIn(body ?? query, name);
        if (value === undefined) return [];
        return `${name}=${typeof value === 'string' ? value : JSON.stringify(value)}`;
      })
      .join(' ');
}

const LIST: Rights = { needs: FILTERED, audit: 'none' };
const DESCRIBE: Rights = {
  needs: nothing('It does not find what the client has no right to'),
  audit: 'none',
};
const ABOUT_BROKER: Rights = { needs: nothing('It names no resource'), audit: 'none' };
const SIGN_IN: Rights = { needs: nothing('It comes before the login'), audit: 'none' };
const ADMINISTER: Rights = { needs: administrator, audit: 'none' };
const ADMINISTER_AUDITED: Rights = { needs: administrator, audit: 'change' };
const ADMINISTER_READ: Rights = { needs: administrator, audit: 'read', detail: showing('channel') };
const CHANGE_USER: Rights = { needs: administrator, audit: 'effects' };
const LOOK: Rights = { needs: inPath('read'), audit: 'read' };
const CHANGE_RESOURCE: Rights = {
  needs: through("the operation of the resource's protocol"),
  audit: 'effects',
};
const PAUSE: Rights = {
  needs: through('the right to manage the resource, or to delete a consumer group'),
  audit: 'effects',
};
const CHANGE_ALIAS: Rights = {
  needs: through("one change of the client's broker, which needs all rights to both names"),
  audit: 'effects',
};

/** A name may stand for a queue, a log or a protocol's topic, which the handler finds out. */
export const PUBLISH = { needs: ITEM_BY_ITEM, each: { target: toPublish }, audit: 'none' } satisfies Rights;

export const DELETE_QUEUE = {
  needs: ITEM_BY_ITEM,
  each: { queue: (channel: string) => [onQueue('manage', channel)] },
  audit: 'effects',
} satisfies Rights;

export const MOVE = {
  needs: inPath('read'),
  each: { target: toPublish },
  audit: 'change',
  detail: ({ body }) =>
    fieldIn(body, 'dryRun') === true
      ? undefined
      : textsIn(body, 'to')
          .map((to) => `to ${to}`)
          .join(),
} satisfies Rights;

export const READ_RECORDS = {
  needs: ITEM_BY_ITEM,
  each: { topic: (channel: string) => [need('read', 'log', channel)] },
  audit: 'read',
} satisfies Rights;

const showReset = showing('topic', 'partition', 'to', 'offset', 'time', 'shift');
const RESET_OFFSETS: Rights = {
  ...CHANGE_RESOURCE,
  audit: 'change',
  detail: (call) => (fieldIn(call.body, 'dryRun') === true ? undefined : showReset(call)),
};

export const ADMIN_RIGHTS = {
  // The broker
  'GET /metrics': { needs: () => [need('read', 'queue', 'polymq.metrics')], audit: 'none' },
  'GET /api/v1/cluster': {
    needs: ({ query }) => textsIn(query, 'channel').map((name) => onQueue('any', name)),
    audit: 'none',
  },
  'GET /api/v1/overview': LIST,
  'GET /api/v1/history': LIST,
  'GET /api/v1/openapi.json': ABOUT_BROKER,
  'GET /api/v1/protocols': ABOUT_BROKER,
  'GET /api/v1/resource-kinds': ABOUT_BROKER,
  'GET /api/v1/security': ABOUT_BROKER,
  'GET /api/v1/trace/settings': ABOUT_BROKER,
  'GET /api/v1/memory': ADMINISTER,
  'GET /api/v1/strict': ADMINISTER,
  'GET /api/v1/connections': ADMINISTER,
  'DELETE /api/v1/connections/:id': ADMINISTER_AUDITED,
  'POST /api/v1/backups': ADMINISTER_AUDITED,
  'POST /api/v1/backups/:id/read': ADMINISTER_READ,
  'PUT /api/v1/backups/:id': ADMINISTER,
  'DELETE /api/v1/backups/:id': ADMINISTER,
  'POST /api/v1/migrations/:product/:step': {
    ...ADMINISTER_AUDITED,
    // Every migration that changes something begins with this step. The others are its traffic.
    detail: ({ params }) => (fieldIn(params, 'step') === 'import' ? '' : undefined),
  },

  // Declarations
  'POST /api/v1/declarations/plan': { needs: ITEM_BY_ITEM, audit: 'none' },
  'POST /api/v1/declarations/apply': { needs: ITEM_BY_ITEM, audit: 'none' },
  'GET /api/v1/declarations/runs/:id': {
    needs: nothing('It does not find the runs of other users'),
    audit: 'none',
  },

  // Users
  'GET /api/v1/sign-in': SIGN_IN,
  'POST /api/v1/sign-in/start': SIGN_IN,
  'POST /api/v1/sign-in/finish': SIGN_IN,
  'GET /api/v1/audit': ADMINISTER,
  'GET /api/v1/users': ADMINISTER,
  'GET /api/v1/users/:name/deliveries': ADMINISTER,
  'POST /api/v1/users': CHANGE_USER,
  'PATCH /api/v1/users/:name': CHANGE_USER,
  'POST /api/v1/users/:name/rotate': CHANGE_USER,
  'DELETE /api/v1/users/:name': CHANGE_USER,

  // Channels
  'GET /api/v1/channels': LIST,
  'GET /api/v1/channels/:channel': LIST,
  'GET /api/v1/queues': LIST,
  'GET /api/v1/logs': LIST,
  'GET /api/v1/aliases': LIST,
  'POST /api/v1/aliases': CHANGE_ALIAS,
  'DELETE /api/v1/aliases/:alias': CHANGE_ALIAS,
  'GET /api/v1/queues/:channel': { needs: inPath('any'), audit: 'none' },
  'GET /api/v1/queues/:channel/groups': LOOK,
  'DELETE /api/v1/queues/:channel': DELETE_QUEUE,

  // Messages
  'POST /api/v1/queues/:channel/messages': PUBLISH,
  'POST /api/v1/queues/:channel/publish': PUBLISH,
  'POST /api/v1/logs/:channel/events': PUBLISH,
  'POST /api/v1/events/:channel': { needs: inPath('write', 'events'), audit: 'none' },
  'GET /api/v1/events/:pattern': {
    needs: ({ params }) => textsIn(params, 'pattern').map((name) => need('read', 'events', name)),
    audit: 'none',
  },
  'GET /api/v1/logs/:channel/events': { ...LOOK, needs: inPath('read', 'log') },
  'GET /api/v1/queues/:channel/messages': LOOK,
  'GET /api/v1/queues/:channel/messages/:ref': LOOK,
  'GET /api/v1/queues/:channel/browse': LOOK,
  'POST /api/v1/queues/:channel/search': LOOK,
  'POST /api/v1/queues/:channel/receive': { needs: inPath('read'), audit: 'none' },
  'POST /api/v1/queues/:channel/settle': { needs: inPath('read'), audit: 'none' },
  'POST /api/v1/queues/:channel/purge': { needs: inPath('read'), audit: 'effects' },
  'POST /api/v1/queues/:channel/delete-messages': { needs: inPath('read'), audit: 'effects' },
  'POST /api/v1/queues/:channel/move': MOVE,
  'POST /api/v1/queues/:channel/redrive': MOVE,
  'GET /api/v1/captures': { needs: FILTERED, audit: 'read' },
  'DELETE /api/v1/captures': { needs: FILTERED, audit: 'change' },
  'GET /api/v1/watch': { needs: FILTERED, audit: 'read', detail: showing('channel') },
  'GET /v1/stats/attach': { needs: FILTERED, audit: 'read', detail: showing('channel') },
  'GET /v1/stats/queues': LIST,
  'GET /v1/stats/events_stores': LIST,
  'GET /api/v1/trace': { needs: FILTERED, audit: 'read', detail: showing('channel', 'messageId') },
  'PUT /api/v1/trace/settings': {
    ...ADMINISTER_AUDITED,
    detail: showing('enable', 'content', 'sampleRate', 'channels'),
  },

  // Resources
  'GET /api/v1/resources': LIST,
  'GET /api/v1/topology': LIST,
  'GET /api/v1/problems': LIST,
  'GET /api/v1/subjects': LIST,
  'GET /api/v1/subjects/:subject': DESCRIBE,
  'GET /api/v1/resources/:kind/:id': DESCRIBE,
  'GET /api/v1/resources/:kind/:id/history': DESCRIBE,
  'POST /api/v1/resources/:kind': CHANGE_RESOURCE,
  'PATCH /api/v1/resources/:kind/:id': CHANGE_RESOURCE,
  'DELETE /api/v1/resources/:kind/:id': CHANGE_RESOURCE,
  'POST /api/v1/resources/:kind/:id/purge': CHANGE_RESOURCE,
  'POST /api/v1/resources/:kind/:id/pause': PAUSE,
  'POST /api/v1/resources/:kind/:id/resume': PAUSE,
  'POST /api/v1/dry-runs': { needs: through('the action that it tries'), audit: 'none' },
  'POST /api/v1/resources/:kind/:id/publish': PUBLISH,
  'POST /api/v1/resources/:kind/:id/records': READ_RECORDS,
  'POST /api/v1/resources/:kind/:id/reset-offsets': RESET_OFFSETS,

  // The test API
  'POST /api/v1/test/reset': ADMINISTER_AUDITED,
  'POST /api/v1/test/clock': ADMINISTER_AUDITED,
  'POST /api/v1/test/faults': ADMINISTER_AUDITED,
  'DELETE /api/v1/test/faults': ADMINISTER_AUDITED,
  'DELETE /api/v1/test/faults/:id': ADMINISTER_AUDITED,
  'GET /api/v1/test/clock': ADMINISTER,
  'GET /api/v1/test/faults': ADMINISTER,
  'POST /api/v1/test/idle': ADMINISTER,
  'POST /api/v1/test/consumer': ADMINISTER,
  'POST /api/v1/test/outage': ADMINISTER,
  'DELETE /api/v1/test/outage': ADMINISTER,
  'POST /api/v1/test/wait': ADMINISTER_READ,
  'POST /api/v1/test/expect-no-message': ADMINISTER_READ,
  'POST /api/v1/test/trace': ADMINISTER_READ,
  'GET /api/v1/test/report': ADMINISTER_READ,
} satisfies Readonly<Record<string, Rights>>;
