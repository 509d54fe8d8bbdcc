import type { Client } from '../../core/access/gatekeeper.ts';
import type { NamedConsumer } from '../../core/waiting-types.ts';
import type { Json } from '../api/responses/json.ts';
import { visibleConnection } from '../trace/waiting.ts';
import { WATCHED } from './codes.ts';
import type { Finding, WatchedCode } from './findings.ts';
import { formatSpan } from './words.ts';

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
