import { OpenGate } from '../../../core/access/gatekeeper.ts';
import { journeyJson, searchJson, type TraceParts } from '../../../ops/api/messages/trace.ts';
import { started } from '../../instance.ts';
import type { SingleNodeRoot } from '../../single-node-root.ts';
import { oneLine } from '../../../base/terminal-text.ts';
import type { Json } from '../../../ops/api/responses/json.ts';
import { FOUND_MAX } from '../../../ops/trace/search/find.ts';
import { journeyTree } from '../../../ops/trace/journey-text.ts';
import { NO_HOST } from '../../../core/access/resource.ts';

type Problem = NonNullable<Json<'Trace'>['messages']>[number];

/** More would push the command's own output off the screen. */
const MESSAGES_MAX = 2;
const JOURNEY_LINES_MAX = 8;
/** Tests often provoke these outcomes, through a dead-letter queue, a time to live or a fault that they set up. */
const CONFIGURED_OUTCOMES: readonly string[] = ['dead-lettered', 'expired', 'fault'];
const PREVIEW_LENGTH = 200;

/** The likeliest causes among the messages that `polymq trace --problems` finds, and a count of the rest. It never rejects, because that would hide the command's result. */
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
  const client = gate.clientOf('', NO_HOST);
  const source: TraceParts = {
    gate,
    traces,
    resources: { open: () => root.openResources() },
    clock: { now: () => started(root.testApi).now().now },
  };
  const search = (onlyProblems: boolean): Promise<Json<'Trace'>> =>
    searchJson(
      { filter: { fields: {}, attributes: {} }, onlyProblems, max: FOUND_MAX, channel: undefined },
      client,
      source,
    );
  const { messages = [], truncated, warnings = [] } = await search(true);
  const shown = likeliestCauses(messages);
  const parts = [
    shown.length === 0 ? unconsumed(await search(false)) : '\npolymq: These messages had problems:\n',
  ];
  for (const { messageId, preview } of shown) {
    const { events, waiting = [] } = await journeyJson(messageId, client, source);
    parts.push(
      `${oneLine(preview?.text ?? '(body not kept)', PREVIEW_LENGTH)}\n`,
      shorten(journeyTree(events, waiting)),
    );
  }
  const rest = messages.filter((one) => !shown.includes(one));
  if (rest.length > 0)
    parts.push(
      `polymq: ${truncated ? 'Over ' : ''}${rest.length} more had problems: ${countByOutcome(rest)}. ` +
        'POLYMQ_KEEP_OPEN_SECONDS=300 keeps their traces open.\n',
    );
  return [...parts, ...warnings.map((warning) => `polymq: ${warning}\n`)].join('');
}

/** A test usually fails long before such a message counts as stuck. */
function unconsumed({ messages = [], truncated }: Json<'Trace'>): string {
  const waiting = messages.filter(({ outcome }) => outcome.state === 'waiting');
  if (waiting.length === 0) return '';
  const which = truncated ? `some of the newest ${messages.length}` : 'some';
  return `polymq: No message had a problem, but ${which} were not consumed: ${countByOutcome(waiting)}.\n`;
}

/** The newest message of each outcome and resource. Outcomes that a test may have wanted are chosen only if there are no others. */
function likeliestCauses(newestFirst: readonly Problem[]): readonly Problem[] {
  const unexpected = newestFirst.filter(({ outcome }) => !CONFIGURED_OUTCOMES.includes(outcome.state));
  const byKind = new Map<string, Problem>();
  for (const problem of unexpected.length > 0 ? unexpected : newestFirst) {
    const kind = `${problem.outcome.state} ${problem.outcome.resource}`;
    byKind.getOrInsert(kind, problem);
  }
  return [...byKind.values()].slice(0, MESSAGES_MAX);
}

/** Keeps the beginning and the end of a long journey. */
function shorten(tree: string): string {
  const lines = tree.trimEnd().split('\n');
  const extra = lines.length - JOURNEY_LINES_MAX;
  if (extra > 1) lines.splice(JOURNEY_LINES_MAX / 2 - 1, extra, `… ${extra} more lines`);
  return `${lines.join('\n')}\n`;
}

function countByOutcome(problems: readonly Problem[]): string {
  const outcomes = problems.map(({ outcome }) => outcome);
  const counts = [...new Set(outcomes.map(({ state }) => state))].map((state) => {
    const resources = outcomes.filter((one) => one.state === state).map(({ resource }) => resource);
    const others = new Set(resources).size - 1;
    const elsewhere = others === 0 ? '' : ` and ${others} other ${others === 1 ? 'place' : 'places'}`;
    return `${resources.length} ${state} in ${oneLine(resources[0] ?? '')}${elsewhere}`;
  });
  return counts.join(', ');
}
