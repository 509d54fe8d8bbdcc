/*
 * Fills in page.template, which has these placeholders:
 *
 *   {{kafka/groups:GROUP_LIMITS.membersMax}}   a constant in that folder, or in the file of that name
 *   {{setting:STORE_MIN_FREE_BYTES}}           a setting's default
 *   {{sqs:VisibilityTimeout.max}}              a bound of an SQS queue attribute
 *
 * The name gives the unit. Where it does not, add one, as in {{setting:GRPC_BODY_LIMIT as bytes}}.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { formatted } from '../formatted.ts';
import { SETTINGS } from '../../src/app/settings.ts';
import { QUEUE_ATTRIBUTES } from '../../src/connectors/aws/config/queue-attribute-table.ts';
import { readConstant, readSources, type Sources } from './constants.ts';

export const LIMITS_PAGE_FILE = join(import.meta.dirname, '../../docs/limits.md');

const SIZES = { GiB: 2 ** 30, MiB: 2 ** 20, KiB: 2 ** 10, bytes: 1 };
const DURATIONS = { days: 86_400_000, hours: 3_600_000, minutes: 60_000, s: 1_000, ms: 1 };

function formatCount(value: number): string {
  return value.toLocaleString('en-US');
}

/** Uses the largest unit that gives a whole number, so that no figure is rounded. */
function formatInUnits(value: number, units: Readonly<Record<string, number>>): string {
  const [unit, size] = Object.entries(units).find(([, one]) => value % one === 0)!;
  return `${formatCount(value / size)} ${value === size ? unit.replace(/(?<=..)s$/, '') : unit}`;
}

function formatValue(value: number, name: string): string {
  const words = name
    .replaceAll(/(?<=[a-z])(?=[A-Z])/g, '_')
    .toLowerCase()
    .split(/[_.]/);
  if (value < 1 && (words.includes('part') || words.includes('share'))) return `1/${1 / value}`;
  if (words.includes('bytes')) return formatInUnits(value, SIZES);
  if (words.includes('ms')) return formatInUnits(value, DURATIONS);
  if (words.includes('seconds')) return formatInUnits(value * 1_000, DURATIONS);
  return formatCount(value);
}

function lookUp(sources: Sources, place: string, name: string): unknown {
  if (place === 'setting') return SETTINGS.find(({ environment }) => environment === name)?.defaultValue;
  if (place !== 'sqs') return readConstant(sources, place, name);
  const [attribute = '', bound = ''] = name.split('.');
  const attributes: Partial<Record<string, object>> = QUEUE_ATTRIBUTES;
  return Reflect.get(attributes[attribute] ?? {}, bound);
}

/** Throws one error that names every placeholder without a value. */
export function fillTemplate(template: string, sources: Sources): string {
  const problems: string[] = [];
  const page = template.replaceAll(/\{\{(.*?)\}\}/g, (placeholder, inside: string) => {
    const [place = '', name = '', unit = name] = inside.split(/:| as /);
    try {
      const value = lookUp(sources, place, name);
      if (typeof value === 'number') return formatValue(value, unit);
      problems.push(`${placeholder}: there is no such number`);
    } catch (error) {
      problems.push(`${placeholder}: ${(error as Error).message}`);
    }
    return placeholder;
  });
  if (problems.length > 0) throw new Error(`Correct scripts/limits/page.template:\n${problems.join('\n')}`);
  return page;
}

export async function limitsPage(): Promise<string> {
  const template = readFileSync(join(import.meta.dirname, 'page.template'), 'utf8');
  return formatted(LIMITS_PAGE_FILE, fillTemplate(template, readSources()));
}
