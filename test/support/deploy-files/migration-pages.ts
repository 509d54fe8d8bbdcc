// Reads the set-ups and commands of the pages in docs/migrate.
import { expect } from 'vitest';
import { parse } from 'yaml';

/** The one service of a page's compose file. */
export interface Service {
  readonly image: string;
  readonly command?: string;
  readonly ports: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  readonly volumes?: readonly string[];
  readonly healthcheck: { readonly test: string };
}

const blockUnder = (page: string, heading: string): string =>
  new RegExp(`^## ${heading}\n[^]*?\`\`\`\\w+\n([^]*?)\`\`\``, 'm').exec(page)![1]!;

export const serviceUnder = (page: string, heading: string): Service =>
  Object.values((parse(blockUnder(page, heading)) as { services: Record<string, Service> }).services)[0]!;

/** The files that the page shows, by their path beside the compose file. */
export function filesOf(page: string): Record<string, string> {
  const blocks = [...page.matchAll(/^`(\S+)`:\n\n```\w+\n([^]*?)```/gm)];
  return Object.fromEntries(blocks.map(([, path = '', text = '']) => [path, text]));
}

/** The commands under "Check it" as a shell script, and a check of its output against their comments. */
export function checksOf(page: string): { script: string; verify: (output: string) => void } {
  const commands = blockUnder(page, 'Check it');
  const comments = [...commands.matchAll(/ # (.+)$/gm)].map(
    ([, text]) => expect.stringContaining(text!) as unknown,
  );
  expect(comments, 'the commands must show their output in comments').not.toHaveLength(0);
  return {
    script: commands.replace(/ # .+$/gm, '\necho END-OF-OUTPUT'),
    verify: (output) => expect(output.split('END-OF-OUTPUT').slice(0, -1)).toEqual(comments),
  };
}
