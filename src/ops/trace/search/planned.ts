import { globMatcher } from '../../../base/glob.ts';
import type { ResourceManager } from '../../../connectors/kit/resources/resource-manager.ts';
import type { Resource } from '../../../connectors/kit/resources/resources.ts';
import type { Client } from '../../../core/access/gatekeeper.ts';
import { NO_TAGS } from '../../../core/message.ts';
import { matcherOf } from '../../messages/filter.ts';
import type { WaitingSteps } from '../../messages/decode/waiting-steps.ts';
import type { SearchRequest } from './find.ts';

/** The schedules that one search names. */
const NAMED_MAX = 5;

/** A sentence for each schedule whose name or input matches a search. Its message has no trace before it fires. */
export function* plannedMatches(
  manager: ResourceManager,
  { filter, channel = '*' }: SearchRequest,
  client: Client,
  now: number,
): WaitingSteps<string[]> {
  const [matches, isChannel] = [matcherOf(filter), globMatcher(channel)];
  const sentences: string[] = [];
  for (const collection of manager.kinds.map((kind) => manager.collection(kind))) {
    if (collection.hasSchedules !== true) continue;
    for (const resource of collection.each?.() ?? collection.list('')) {
      yield;
      if (resource?.plan === undefined || !isChannel(resource.channel)) continue;
      if (!client.may({ kind: 'queue', access: 'read', channel: resource.channel })) continue;
      const shown = {
        messageId: '',
        attributes: NO_TAGS,
        properties: {},
        searchTexts: [resource.name],
        deadLetter: undefined,
      };
      let isMatch = false;
      for (const input of resource.plan.inputs)
        isMatch ||= yield* matches({ ...shown, body: Buffer.from(input) });
      if (isMatch && sentences.push(sentenceOf(resource, resource.plan.timeZone, now)) === NAMED_MAX)
        return sentences;
    }
  }
  return sentences;
}

function sentenceOf({ type, name, nextTimes }: Resource, timeZone: string, now: number): string {
  const [next] = nextTimes?.(now) ?? [];
  const subject = `The ${type} '${name}' matches the search`;
  if (next === undefined) return `${subject}, but it is disabled or has no time left.`;
  const date = new Date(next);
  // Swedish dates are written as in ISO 8601.
  const local = date.toLocaleString('sv', { timeZone });
  return `${subject}. It fires next at ${local} in the time zone ${timeZone} (${date.toISOString()}).`;
}
