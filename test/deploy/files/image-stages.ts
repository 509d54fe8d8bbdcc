import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseStages, type Instruction } from '../../support/deploy-files/dockerfile.ts';

export const project = join(import.meta.dirname, '../../..');
export const [buildStage = [], finalStage = [], devStage = [], ...laterStages] = parseStages(
  readFileSync(join(project, 'Dockerfile'), 'utf8'),
);

export function instruction(name: string): Instruction {
  const found = finalStage.findLast((one) => one.name === name);
  if (found === undefined) throw new Error(`The final stage has no ${name}`);
  return found;
}

/** Throws for the shell form, which would put a shell between Docker's signals and the broker. */
export const execForm = (name: string): string[] =>
  JSON.parse(instruction(name).text.replace(/^CMD /, '')) as string[];
