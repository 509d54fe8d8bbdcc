import { oneLine } from '../../base/terminal-text.ts';
import type { Client } from '../../core/access/gatekeeper.ts';
import type { Json } from '../api/responses/json.ts';
import { journeyJson, searchJson, type TraceParts } from '../api/messages/trace.ts';
import { journeyTree } from '../trace/journey-text.ts';

const MESSAGES_MAX = 10;
/** Of a longer journey, such as that of a message that is retried in a loop, the middle is left out. */
const JOURNEY_LINES_MAX = 40;

/** The trace as the test kits add it to a failed test's output: the messages with problems, and then the newest others. */
export async function reportOf(client: Client, parts: TraceParts): Promise<Json<'TestReport'>> {
  const search = (onlyProblems: boolean): Promise<Json<'Trace'>> =>
    searchJson({ filter: { fields: {}, attributes: {} }, onlyProblems, max: MESSAGES_MAX }, client, parts);
  const results = [await search(true), await search(false)];
  const messages = results
    .flatMap((result) => result.messages ?? [])
    .filter(({ messageId }, index, all) => all.findIndex((one) => one.messageId === messageId) === index);
  const sections = [
    messages.length === 0 ? "Polymq's trace has no messages." : "Polymq's trace, with problems first:",
  ];
  for (const { messageId, outcome, preview } of messages.slice(0, MESSAGES_MAX)) {
    const { events, waiting = [] } = await journeyJson(messageId, client, parts);
    const heading = `${outcome.state} at ${outcome.resource}: ${preview?.text ?? '(body not kept)'}`;
    sections.push(`${oneLine(heading, Infinity)}\n${shorten(journeyTree(events, waiting))}`);
  }
  if (messages.length > MESSAGES_MAX || results.some(({ truncated }) => truncated))
    sections.push(`Only ${MESSAGES_MAX} messages are shown. Search the trace for the others.`);
  sections.push(...new Set(results.flatMap(({ warnings = [] }) => warnings)));
  return { text: `${sections.join('\n\n')}\n` };
}

function shorten(tree: string): string {
  const lines = tree.trimEnd().split('\n');
  const excess = lines.length - JOURNEY_LINES_MAX;
  if (excess > 1) lines.splice(JOURNEY_LINES_MAX / 2, excess, `… ${excess} more lines`);
  return lines.join('\n');
}
