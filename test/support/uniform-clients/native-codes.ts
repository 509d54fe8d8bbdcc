/*
 * KubeMQ's API reports most errors inside a successful answer, as a text without a code. The source declares the kind of each
 * text, and the connector's table gives the status with which the same error would end a call.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { OWN_TEXTS, TEXTS } from '../../../src/connectors/native/error-texts.ts';
import { NATIVE_STATUS } from '../../../src/connectors/native/errors.ts';
import type { ErrorKind } from '../../../src/core/errors.ts';

const FOLDERS = ['core', 'journal', 'cluster', 'connectors/native'];
const DECLARATION =
  /(?:(?:BrokerError|super)\(\s*'([a-z-]+)',(?: error\?\.message \?\?)?|TooLarge\()\s*(['"`])((?:\\.|(?!\2).)+)\2/g;
/** The statements whose texts become `unavailable` errors elsewhere. */
const OUTAGE =
  /(?:new (?:NotHere|HeldCalls)\(|class NotHere |const (?:LOW_MEMORY|BEHIND|NO_CONTROLLER|why) =)[^;]*|get (?:resourceAlarm|alarm)\(\)[^]*?\n {2}\}/g;
const LITERAL = /(['"`])((?:\\.|(?!\1).)+)\1/g;
/** A shorter part of a template could occur in another error's text. */
const FIXED_LENGTH_MIN = 13;

type Declaration = readonly [kind: ErrorKind, fixedText: string];
let declarations: readonly Declaration[] | undefined;

function fixedPartOf(template = ''): string {
  const parts = template.replaceAll('\\', '').split(/\$\{.*?\}/);
  return parts.sort((a, b) => b.length - a.length)[0]!;
}

function declarationsIn(name: string): Declaration[] {
  const folder = join(import.meta.dirname, '../../../src', name);
  const source = readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.ts') && !file.endsWith('.test.ts'))
    .map((file) => readFileSync(join(folder, file), 'utf8'))
    .join('');
  const thrown = [...source.matchAll(DECLARATION)].map(
    ([, kind = 'invalid-argument', , template]): Declaration => {
      // A limit between nodes passes by itself. A full queue does not.
      const limit = name === 'cluster' ? 'unavailable' : 'precondition';
      return [kind === 'limit' ? limit : (kind as ErrorKind), fixedPartOf(template)];
    },
  );
  const outages = [...source.matchAll(OUTAGE)]
    .flatMap(([statement]) => [...statement.matchAll(LITERAL)])
    .map(([, , template]): Declaration => ['unavailable', fixedPartOf(template)]);
  return [...thrown, ...outages];
}

function readDeclarations(): Declaration[] {
  const own = Object.values({ ...TEXTS, ...OWN_TEXTS })
    .filter((text) => typeof text === 'string')
    .map((text): Declaration => [text === TEXTS.shutdown ? 'draining' : 'invalid-argument', text]);
  return [...FOLDERS.flatMap(declarationsIn), ...own]
    .filter(([, text]) => text.length >= FIXED_LENGTH_MIN)
    .sort(([, a], [, b]) => b.length - a.length);
}

/** A text that nothing declares counts as an internal error. */
export function statusOfText(text: string): number {
  declarations ??= readDeclarations();
  const [kind = 'internal'] = declarations.find(([, fixed]) => text.includes(fixed)) ?? [];
  return NATIVE_STATUS[kind];
}
