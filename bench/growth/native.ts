import { each, type Kind, type Phase } from './client.ts';

const MESSAGES = { messages: [{ body: 'm' }] };

const list =
  (path: string): Phase =>
  (client) =>
    client.json('api', `GET /api/v1/${path}`);
const send = each((client, name) => client.json('api', `POST /api/v1/queues/${name}/messages`, MESSAGES));

/** Through the admin API. It creates a queue or log with its first message, and cannot delete a log. */
export const NATIVE_KINDS: Readonly<Record<string, Kind>> = {
  'native-queues': {
    create: send,
    list: list('queues'),
    use: each((client, name) => client.json('api', `POST /api/v1/queues/${name}/receive`, { max: 1 })),
    delete: each((client, name) => client.json('api', `DELETE /api/v1/queues/${name}`)),
  },
  'native-logs': {
    create: each((client, name) => client.json('api', `POST /api/v1/logs/${name}/events`, MESSAGES)),
    list: list('logs'),
    use: each((client, name) => client.json('api', `GET /api/v1/logs/${name}/events?from=1`)),
  },
  aliases: {
    create: each((client, name) =>
      client.json('api', 'POST /api/v1/aliases', { alias: name, channel: `target-${name}` }),
    ),
    list: list('aliases'),
    use: send,
    delete: each((client, name) => client.json('api', `DELETE /api/v1/aliases/${name}`)),
  },
};
