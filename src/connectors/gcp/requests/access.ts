import { isIdentified, type Authority } from '../../../core/access/authority.ts';
import { requireNeeds, type Right } from '../../kit/access/declarations.ts';
import { hasRight } from '../../kit/delivery/run-as-user.ts';
import type { Projects } from '../names/projects.ts';
import { needOn, PUBSUB_ACCESS, type Asked } from './declarations.ts';

/** A client, and the `Projects` that map the names in its requests to channels. */
interface Caller {
  readonly client: Authority;
  readonly projects: Projects;
}

/** Throws AccessDenied unless the client may make this request. */
export function requireAccess({ client, projects }: Caller, method: string, request: unknown): void {
  const { needs } = PUBSUB_ACCESS[method as keyof typeof PUBSUB_ACCESS];
  requireNeeds<Asked<never>>(client, needs, { projects, request: request as never });
}

/** Whether the client has this right to the resource. */
export function may({ client, projects }: Caller, right: Right, name: string): boolean {
  const needed = needOn(projects, right, name);
  return !isIdentified(client) || needed === undefined || hasRight(client, needed);
}
