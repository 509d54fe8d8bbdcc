import { OpenGate } from '../../../core/access/gatekeeper.js';
import { journeyJson, searchJson } from '../../../ops/api/messages/trace.js';
import { started } from '../../instance.js';
import type { SingleNodeRoot } from '../../single-node-root.js';
import { oneLine } from '../../../base/terminal-text.js';
import { journeyTree } from '../../../ops/trace/journey-text.js';

/** More would push the command's own output off the screen. */
const MESSAGES_MAX = 10;
const PREVIEW_LENGTH = 200;

/** The journeys of the messages that `polymq trace --problems` finds. It never rejects, because that would hide the command's result. */
export async function problemReport(root: SingleNodeRoot): Promise<string> {
  try {
    return await describeProblems(root);
  } catch (error) {
    return `polymq: Cannot list the messages that had problems: ${(error as Error).message}\n`;
  }
}

async function describeProblems(root: SingleNodeRoot): Promise<string> {
  const { traces } = root;
  const gate = new OpenGate(root.broker);
  const client = gate.clientOf('');
  const {
    messages = [],
    truncated,
    warnings = [],
  } = await searchJson(
    { filter: { fields: {}, attributes: {} }, onlyProblems: true, max: MESSAGES_MAX, channel: undefined },
    client,
    {
      gate,
      traces,
      resources: { open: () => root.openResources() },
      clock: { now: () => started(root.testApi).now().now },
    },
  );
  const parts = messages.length === 0 ? [] : ['\npolymq: These messages had problems:\n'];
  for (const { messageId, preview } of messages) {
    const { events, waiting = [] } = await journeyJson(messageId, client, traces);
    parts.push(
      `\n${oneLine(preview?.text ?? '(body not kept)', PREVIEW_LENGTH)}\n`,
      journeyTree(events, waiting),
    );
  }
  if (truncated) parts.push(`\npolymq: Only ${messages.length} of them are shown.\n`);
  return [...parts, ...warnings.map((warning) => `polymq: ${warning}\n`)].join('');
}
