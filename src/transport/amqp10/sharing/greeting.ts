import type { OpenAnswer } from '../dialect.js';
import { of } from '../types/value.js';
import type { Greeting } from './description.js';

export function openAnswerOf(greeting: Greeting | undefined): OpenAnswer {
  const properties = Object.entries(greeting?.properties ?? {});
  return {
    containerId: 'polymq',
    offeredCapabilities: greeting?.capabilities ?? [],
    properties: new Map(properties.map(([name, text]) => [name, of.string(text)])),
  };
}
