import { describe, expect, it } from 'vitest';
import { runCli } from '../../support/broker/cli.ts';
import { STORIES, useStories } from '../../support/protocol-helpers/stories.ts';

describe('`polymq trace WORD` says why a message did not arrive', () => {
  const server = useStories();

  it.each(STORIES)('$name', async ({ word, step, says }) => {
    const { code, out, error } = await runCli(server(), ['trace', word]);
    expect({ code, error }).toEqual({ code: 0, error: '' });
    const [preview, ...lines] = out.split('\n');
    expect(preview).toContain(word);
    const steps = lines.filter((line) => step.test(/─ (\S+)/.exec(line)?.[1] ?? ''));
    expect(steps).toContainEqual(expect.stringMatching(says));
  });
});
