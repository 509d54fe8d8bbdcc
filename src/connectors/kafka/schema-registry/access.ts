import type { Client } from '../../../core/access/gatekeeper.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { subjectChannelOf } from '../session/rights.ts';
import { channelOf, PREFIX, topicNameProblem } from '../topics/names.ts';
import type { StoredSchema, VersionRecord } from './store/records.ts';
import type { StoredSchemas } from './store/stored-schemas.ts';
import { withoutContext } from './subject-names.ts';

/** The name in access rules of what concerns all subjects: the global configuration and mode, and the choice of ids. */
export const REGISTRY_CHANNEL = `${PREFIX}~registry` as ChannelName;

/** The schemas that are visited to find one that the client may read and that uses another. */
const USERS_SEARCHED_MAX = 2_000;

/** A subject's name in access rules, which is the same in every context of the built-in registry. */
export function channelOfSubject(subject: string): ChannelName {
  return channelOfName(withoutContext(subject));
}

/** `orders-key` and `orders-value` have the rights of the topic `orders`. */
export function channelOfName(subject: string): ChannelName {
  const topic = /^(.*)-(?:key|value)$/.exec(subject)?.[1] ?? '';
  return topicNameProblem(topic) === undefined ? channelOf(topic) : subjectChannelOf(subject);
}

export function seesSubject(client: Client, subject: string): boolean {
  return client.sees('log', channelOfSubject(subject));
}

/** A client may read a schema of any subject that it sees, and all that such a schema refers to, or it could not decode its records. */
export function seesSchema(client: Client, schemas: StoredSchemas, start: StoredSchema): boolean {
  const found = new Set([start]);
  for (const schema of found) {
    if (seesSubject(client, schema.firstSubject)) return true;
    for (const version of schemas.versionsWithId(schema.id)) {
      if (seesSubject(client, version.subject)) return true;
      for (const id of schemas.referrersOf(version)) {
        const referrer = schemas.schema(id);
        if (found.size >= USERS_SEARCHED_MAX) break;
        if (referrer !== undefined) found.add(referrer);
      }
    }
  }
  return false;
}

/** Whether the version is a reference of a schema that the client may read. */
export function seesAsReference(client: Client, schemas: StoredSchemas, version: VersionRecord): boolean {
  const schema = schemas.schema(version.id);
  return schema !== undefined && schemas.isReferenced(version) && seesSchema(client, schemas, schema);
}
