import type { GcpConfig } from '../config.ts';
import { projectDeclarations } from '../emulator/projects.ts';

const FULL_NAME = /^projects\/([^/]+)\/[^/]+\/(.*)$/;

/** Whether the configuration gives one name to topics, or to subscriptions, of two projects. They can then not share a namespace. */
export function declaresNameTwice({
  topics,
  subscriptions,
  projects,
}: Pick<GcpConfig, 'topics' | 'subscriptions' | 'projects'>): boolean {
  const declared = [
    ...topics.map((definition) => ({ kind: 'pubsub-topic', definition })),
    ...subscriptions.map((definition) => ({ kind: 'pubsub-subscription', definition })),
    ...projects.flatMap(projectDeclarations),
  ];
  const owners = new Map<string, string>();
  return declared.some(({ kind, definition }) => {
    const written = definition as { readonly name: string; readonly project?: string };
    const [, project = written.project, id = written.name] = FULL_NAME.exec(written.name) ?? [];
    // A declaration without a project is meant for every project.
    if (project === undefined) return false;
    const owner = owners.getOrInsert(`${kind} ${id}`, project);
    return owner !== project;
  });
}
