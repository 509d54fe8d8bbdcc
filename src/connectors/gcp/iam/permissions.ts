import type { Access } from '../../../core/access/resource.ts';
import type { Collection } from '../names/resource-names.ts';

/**
 * The access that a Google permission corresponds to. `sight` is satisfied by any access to the
 * resource.
 */
export type Meaning = Access | 'sight';

const OF_ALL = {
  create: 'manage',
  delete: 'manage',
  get: 'sight',
  getIamPolicy: 'sight',
  list: 'sight',
  setIamPolicy: 'manage',
  update: 'manage',
} as const;

/**
 * Google's permissions for each kind of resource, without the prefix `pubsub.{collection}.`. They
 * mirror the access that each method needs.
 */
const PERMISSIONS: Readonly<Record<Collection, Readonly<Record<string, Meaning>>>> = {
  topics: {
    ...OF_ALL,
    attachSubscription: 'read',
    detachSubscription: 'manage',
    publish: 'write',
    updateTag: 'manage',
  },
  subscriptions: { ...OF_ALL, consume: 'read' },
  snapshots: { ...OF_ALL, seek: 'read' },
  schemas: {
    ...OF_ALL,
    attach: 'sight',
    commit: 'manage',
    listRevisions: 'sight',
    rollback: 'manage',
    validate: 'sight',
  },
};

/** Returns undefined if this kind of resource has no such permission. */
export function meaningOf(collection: string, permission: string): Meaning | undefined {
  const [service, kind = '', verb = '', ...rest] = permission.split('.');
  if (service !== 'pubsub' || kind !== collection || rest.length > 0) return undefined;
  const known = PERMISSIONS[kind as Collection];
  return Object.hasOwn(known, verb) ? known[verb] : undefined;
}
