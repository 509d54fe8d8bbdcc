import type { OpenAnswer, OpenRequest } from '../dialect.ts';
import { as, of } from '../types/value.ts';
import type { Greeting } from './description.ts';

export function openAnswerOf(greeting: Greeting | undefined): OpenAnswer {
  const properties = Object.entries(greeting?.properties ?? {});
  return {
    containerId: 'polymq',
    offeredCapabilities: greeting?.capabilities ?? [],
    properties: new Map(properties.map(([name, text]) => [name, of.string(text)])),
  };
}

/** Empty if the client has not named itself in this way. */
export function userAgentOf({ properties }: OpenRequest): string {
  return as.text(properties.get('user-agent')) ?? '';
}
