/** What each route of the schema registry needs. */
import {
  FILTERED,
  need,
  nothing,
  type Declaration,
  type Needs,
  type Right,
} from '../../../kit/access/declarations.ts';
import { channelOfSubject, REGISTRY_CHANNEL, seesAsReference } from '../access.ts';
import type { StoredSchemas } from '../store/stored-schemas.ts';
import type { Call, Handler } from './call.ts';

type Rights = Declaration<Call>;

interface Version {
  readonly schemas: StoredSchemas;
  readonly subject: string;
  readonly version: number | 'latest';
}

function onSubject(right: Right): Needs<Call> {
  return (call) => [need(right, 'log', channelOfSubject(call.subject()))];
}

/** A version is open to those who see its subject, or a schema that refers to it. */
const toSeeVersion: Needs<Version> = ({ schemas, subject, version }, client) => {
  const record = version === 'latest' ? undefined : schemas.record(subject, version);
  const isReference = record !== undefined && seesAsReference(client, schemas, record);
  return [!isReference && need('any', 'log', channelOfSubject(subject))];
};

const ABOUT_REGISTRY: Rights = { needs: nothing('It names no subject'), audit: 'none' };
const LIST: Rights = { needs: FILTERED, audit: 'none' };
const BY_ID: Rights = {
  needs: nothing('It finds only the schemas of subjects that the client sees, and their references'),
  audit: 'none',
};
const SEE_SUBJECT: Rights = { needs: onSubject('any'), audit: 'none' };
const DELETE: Rights = { needs: onSubject('manage'), audit: 'effects' };
const SEE_VERSION: Rights = {
  needs: (call, client) =>
    toSeeVersion({ schemas: call.schemas, subject: call.subject(), version: call.version() }, client),
  audit: 'none',
};
/** Every client may read the settings of the registry and of a context. */
const SEE_SETTINGS: Rights = {
  needs: (call) => [call.hasSubject() && need('any', 'log', channelOfSubject(call.subject()))],
  audit: 'none',
};
const CHANGE_SETTINGS: Rights = {
  needs: (call) => [
    need('manage', 'log', call.hasSubject() ? channelOfSubject(call.subject()) : REGISTRY_CHANNEL),
  ],
  audit: 'effects',
};

export const COMPARE = { ...SEE_SUBJECT, each: { reference: toSeeVersion } } satisfies Rights;

export const REGISTER = {
  needs: onSubject('write'),
  each: {
    ...COMPARE.each,
    // All subjects share the ids, and the next one is above the highest imported.
    id: (id: number | undefined) => [id !== undefined && need('manage', 'log', REGISTRY_CHANNEL)],
  },
  audit: 'effects',
} satisfies Rights;

export const REGISTRY_RIGHTS = {
  'GET ': ABOUT_REGISTRY,
  'POST ': ABOUT_REGISTRY,
  'GET contexts': LIST,
  'GET exporters': ABOUT_REGISTRY,
  'GET associations/resources/*/*': ABOUT_REGISTRY,
  'GET v1/metadata/id': ABOUT_REGISTRY,
  'GET v1/metadata/version': ABOUT_REGISTRY,
  'GET schemas/types': ABOUT_REGISTRY,
  'GET schemas': LIST,
  'GET subjects': LIST,
  'GET schemas/ids/*': BY_ID,
  'GET schemas/ids/*/schema': BY_ID,
  'GET schemas/ids/*/subjects': BY_ID,
  'GET schemas/ids/*/versions': BY_ID,
  'GET schemas/guids/*': BY_ID,
  'GET schemas/guids/*/ids': BY_ID,
  'GET subjects/*/metadata': SEE_SUBJECT,
  'GET subjects/*/versions': SEE_SUBJECT,
  'GET subjects/*/versions/*/referencedby': SEE_SUBJECT,
  'GET subjects/*/versions/*': SEE_VERSION,
  'GET subjects/*/versions/*/schema': SEE_VERSION,
  'POST subjects/*': COMPARE,
  'POST compatibility/subjects/*/versions': COMPARE,
  'POST compatibility/subjects/*/versions/*': COMPARE,
  'POST subjects/*/versions': REGISTER,
  'DELETE subjects/*': DELETE,
  'DELETE subjects/*/versions/*': DELETE,
  'GET config': SEE_SETTINGS,
  'GET config/*': SEE_SETTINGS,
  'GET mode': SEE_SETTINGS,
  'GET mode/*': SEE_SETTINGS,
  'PUT config': CHANGE_SETTINGS,
  'PUT config/*': CHANGE_SETTINGS,
  'DELETE config': CHANGE_SETTINGS,
  'DELETE config/*': CHANGE_SETTINGS,
  'PUT mode': CHANGE_SETTINGS,
  'PUT mode/*': CHANGE_SETTINGS,
  'DELETE mode': CHANGE_SETTINGS,
  'DELETE mode/*': CHANGE_SETTINGS,
} satisfies Readonly<Record<string, Rights>>;

export type RouteName = keyof typeof REGISTRY_RIGHTS;
export type Routes = { readonly [Name in RouteName]?: Handler };
