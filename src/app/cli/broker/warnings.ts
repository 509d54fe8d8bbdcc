import * as v from 'valibot';
import { ApiRefusal, inPath, type ApiClient } from '../client/api-client.ts';
import type { Terminal } from '../terminal/output.ts';
import { fieldsOf, responses } from '../client/response-fields.ts';

/** The optional `warnings` field of an API response. */
export const warningsField = { warnings: v.optional(v.array(v.string()), []) };

/** Prints the broker's warnings on standard error. A command that makes many requests prints each warning once. */
export class Warnings {
  readonly #terminal: Terminal;
  readonly #printed = new Set<string>();

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
  }

  print(warnings: readonly string[]): void {
    for (const warning of warnings) {
      if (!this.#printed.has(warning)) this.#terminal.error(`polymq: warning: ${warning}\n`);
      this.#printed.add(warning);
    }
  }

  /** The `warnings` field for `--json`; absent when there were none. */
  get json(): { readonly warnings?: readonly string[] } {
    return this.#printed.size === 0 ? {} : { warnings: [...this.#printed] };
  }
}

const description = v.object({
  ...warningsField,
  ...v.partial(v.object(fieldsOf(responses.ChannelDescription, 'topic', 'isLog', 'resources'))).entries,
});

/** A topic with partitions, and the partition that a channel name has chosen. */
export type NamedTopic = NonNullable<v.InferOutput<typeof description>['topic']>;

/** Undefined for a bad name or a missing permission, which the command's own request reports. */
export async function describeChannel(
  api: ApiClient,
  channel: string,
  signal?: AbortSignal,
): Promise<v.InferOutput<typeof description> | undefined> {
  try {
    return await api.get(description, `channels/${inPath(channel)}`, { signal });
  } catch (error) {
    if (error instanceof ApiRefusal) return undefined;
    throw error;
  }
}

/**
 * Warns of each native channel that has the name of another protocol's resource, such as `billing` beside `sqs.billing`. If the first
 * channel is a topic with partitions, it returns that topic.
 */
export async function warnOfNamesakes(
  api: ApiClient,
  terminal: Terminal,
  ...channels: readonly (string | undefined)[]
): Promise<NamedTopic | undefined> {
  const warnings = new Warnings(terminal);
  const topics = [];
  for (const channel of channels.filter((one) => one !== undefined)) {
    const found = await describeChannel(api, channel);
    warnings.print(found?.warnings ?? []);
    topics.push(found?.topic);
  }
  return topics[0];
}
