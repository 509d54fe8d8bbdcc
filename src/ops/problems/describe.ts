import type { Client } from '../../core/access/gatekeeper.js';
import type { NamedConsumer } from '../../core/waiting-types.js';
import type { Json } from '../api/responses/json.js';
import { visibleConnection } from '../trace/waiting.js';
import { WATCHED } from './codes.js';
import type { Finding, WatchedCode } from './findings.js';
import { formatSpan } from './words.js';

/** A finding as one client may see it. Ids and keys are content, so it is undefined unless the client may read the messages. */
export function describeFinding<Code extends WatchedCode>(
  { code, source, facts }: Finding<Code>,
  client: Client,
  now: number,
): Json<'Problem'> | undefined {
  if (!client.may({ ...source, access: 'read' })) return undefined;
  const { since, waiting, consumer, messageId, group, address } = facts;
  const connection = visibleConnection(facts.connection, client);
  const row = WATCHED[code];
  const wording = { client: nameOfClient({ consumer, connection }), lasted: formatSpan(now - since) };
  return {
    code,
    message: row.sentence(facts, wording),
    ...row.remedy(facts),
    since,
    waiting,
    consumer,
    connection,
    address,
    messageId,
    groupId: group,
  };
}

function nameOfClient({ consumer = '', connection }: NamedConsumer): string {
  const name = consumer === '' ? 'a consumer' : `consumer '${consumer}'`;
  if (connection === undefined) return name;
  return `${name} at ${connection.address}${connection.name === undefined ? '' : ` (${connection.name})`}`;
}
