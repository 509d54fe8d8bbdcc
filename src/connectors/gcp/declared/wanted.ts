// Turns the Pub/Sub lists of one file into declarations.
import { BrokerError } from '../../../core/errors.ts';
import {
  declarationsIn,
  listsAt,
  type Declaration,
  type DeclaredLists,
} from '../../kit/declared/declared-kinds.ts';
import type { GcpConfig } from '../config.ts';
import { projectDeclarations } from '../emulator/projects.ts';
import { declaresNameTwice } from '../names/shared-names.ts';
import type { GcpServices } from '../services.ts';
import { fullName, type Declared } from './definitions.ts';
import { SCHEMA } from './schema-kind.ts';

const GROUP = 'connectors.pubSub';
const SUBSCRIPTION = 'pubsub-subscription';

export function wantedResources(
  { catalog, config }: GcpServices,
  lists: DeclaredLists,
): readonly Declaration[] {
  const list = listsAt<GcpConfig>(lists, GROUP);
  const written = {
    topics: list('topics'),
    subscriptions: list('subscriptions'),
    projects: list('projects'),
  };
  if (!catalog.projects.areApart && declaresNameTwice(written))
    throw new BrokerError(
      'invalid-argument',
      'Two Pub/Sub projects declare the same name, but this broker has one namespace for all projects. Start it with this file, or with NAMESPACES_ENABLE',
    );
  const declared: Declaration[] = [
    ...declarationsIn(`${GROUP}.topics`, 'pubsub-topic', written.topics),
    ...declarationsIn(`${GROUP}.subscriptions`, SUBSCRIPTION, written.subscriptions),
  ];
  const keyOf = ({ kind, definition }: Declaration): string => {
    const { name, project = config.defaultProject } = definition as Declared;
    const collection = kind === SUBSCRIPTION ? 'subscriptions' : 'topics';
    const full = fullName(project, collection, name);
    return catalog.projects.areApart ? full : full.slice(full.indexOf(`/${collection}/`));
  };
  // The emulator's notation has only names and push endpoints, so an entry of the other lists takes precedence.
  const known = new Set(written.projects.length === 0 ? [] : declared.map(keyOf));
  for (const one of written.projects.flatMap(projectDeclarations)) {
    if (!known.has(keyOf(one))) declared.push(one);
    known.add(keyOf(one));
  }
  return [
    ...declarationsIn(`${GROUP}.schemas`, SCHEMA, list('schemas')),
    ...declared.map((one) => (one.kind === SUBSCRIPTION ? wantedSubscription(one) : one)),
  ];
}

/** A declared subscription never expires unless it says so. */
function wantedSubscription(declaration: Declaration): Declaration {
  const { expirationPolicy, expiration_policy: snakeCase, ...definition } = declaration.definition;
  if (definition['detached'] === true)
    throw new BrokerError(
      'invalid-argument',
      `${declaration.place}: a subscription cannot be created detached. Remove 'detached', or the subscription`,
    );
  if ((expirationPolicy ?? snakeCase ?? null) !== null) return declaration;
  return { ...declaration, definition: { ...definition, expirationPolicy: {} } };
}
