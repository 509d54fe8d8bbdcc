import type { Declaration } from '../../kit/declared/declared-kinds.ts';

/** What comes between a topic and each of its subscriptions. A colon inside a push endpoint is followed by `//` or a port. */
const SEPARATOR = /[;>]|:(?!\/\/|\d)/;
/** A subscription's id, and optionally `+`, `|` or `@` and its push endpoint. */
const SUBSCRIPTION = /^([^+|@]*)(?:[+|@](.*))?$/s;

/**
 * The topics and subscriptions in `project,topic,topic:subscription:subscription+host|8080/path`. This is the notation of the tool
 * pubsubc in the emulator's popular images; its forks differ in the separators.
 */
export function projectDeclarations(text: string): readonly Declaration[] {
  const [project = '', ...topics] = text.split(',').map((part) => part.trim());
  const declaration = (collection: 'topic' | 'subscription', id: string, fields = {}): Declaration => ({
    place: `PUBSUB_PROJECT variable or connectors.pubSub.projects (project ${project}, ${collection} '${id}')`,
    kind: `pubsub-${collection}`,
    definition: { name: `projects/${project}/${collection}s/${id}`, ...fields },
    // A topic has no settings in this notation, so another file may give it some.
    isImplied: collection === 'topic',
  });
  return topics
    .filter((part) => part !== '')
    .flatMap((part) => {
      const [topic = '', ...subscriptions] = part.split(SEPARATOR).map((name) => name.trim());
      return [
        declaration('topic', topic),
        ...subscriptions
          .filter((subscription) => subscription !== '')
          .map((subscription) => {
            const [, id = '', endpoint] = SUBSCRIPTION.exec(subscription) ?? [];
            const push = endpoint === undefined ? {} : { pushConfig: { pushEndpoint: urlOf(endpoint) } };
            return declaration('subscription', id, { topic: `projects/${project}/topics/${topic}`, ...push });
          }),
      ];
    });
}

/** In an endpoint, `|` stands for a colon, and the scheme is optional. */
function urlOf(endpoint: string): string {
  const url = endpoint.replaceAll('|', ':');
  return /^\w+:\/\//.test(url) ? url : `http://${url}`;
}
