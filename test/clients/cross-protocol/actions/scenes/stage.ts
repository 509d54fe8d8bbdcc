/* What a scene is, and the helpers that set one up. */
import type { RunningBroker } from '../../../../../src/app/start.ts';
import { channelName } from '../../../../../src/core/channel-name.ts';
import type { AdminApi } from '../../../../support/protocol-helpers/admin-api.ts';
import type { Client, Protocol } from '../../../../support/uniform-clients/client.ts';
import { filledIn } from '../hook.ts';

/** The name of a scene's resources. The expected words have `$` in its place. */
export interface Stage {
  readonly name: string;
  readonly hook: string;
  readonly running: RunningBroker;
  readonly api: AdminApi;
  connect<C extends Client>(protocol: Protocol<C>): Promise<C>;
  /** Creates the protocol's queue with its own client, sends three messages, and receives `held` of them without settling. */
  fill(protocol: Protocol, held: number): Promise<void>;
}

export interface Scene {
  readonly title: string;
  /** Returns the id of the resource. */
  readonly setUp: (stage: Stage) => Promise<string>;
  /** The sentences of its deletion's dry run. Absent: it cannot be deleted. */
  readonly deletion?: readonly string[];
  /** The same for a purge that includes the messages in flight. */
  readonly purge?: readonly string[];
}

export type Make = readonly [kind: string, definition: Record<string, unknown>];

/** Creates resources whose definitions have `$` for the scene's name. Returns the id of the first of the kind `of`, or of the last. */
export async function make({ api, name, hook }: Stage, all: readonly Make[], of?: string): Promise<string> {
  const ids: (readonly [string, string])[] = [];
  for (const [kind, definition] of all) {
    const { id } = await api.create(kind, filledIn(definition, name, hook));
    ids.push([kind, id]);
  }
  return (of === undefined ? ids.at(-1) : ids.find(([kind]) => kind === of))![1];
}

export const made =
  (of: string, ...all: readonly Make[]) =>
  (stage: Stage) =>
    make(stage, all, of);

/** A queue that a real client has filled. `more` is created afterwards. */
export function filled(
  protocol: Protocol,
  held: number,
  id: string,
  ...more: readonly Make[]
): Scene['setUp'] {
  return async (stage) => {
    await stage.fill(protocol, held);
    if (more.length > 0) await make(stage, more);
    return id.replaceAll('$', stage.name);
  };
}

export async function store({ running }: Stage, channel: string, count: number): Promise<void> {
  const messages = Array.from({ length: count }, () => ({
    channel: channelName(channel),
    body: Buffer.from('m'),
  }));
  await running.broker.send(messages, { form: 'send', createMissing: true });
}

export const NAMED = { name: '$' };
export const HELD = '3 messages (2 ready, 1 in flight)';

export type Scenes = Readonly<Record<string, readonly Scene[]>>;
