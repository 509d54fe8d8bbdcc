/*
 * KubeMQ's API reports most errors inside a successful answer, as a text without a code. The source declares the kind of each
 * text, and the connector's table gives the status with which the same error would end a call.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { OWN_TEXTS, TEXTS } from '../../../src/connectors/native/error-texts.js';
import { NATIVE_STATUS } from '../../../src/connectors/native/errors.js';
import type { ErrorKind } from '../../../src/core/errors.js';

const FOLDERS = ['core', 'journal', 'cluster', 'connectors/native'];
const DECLARATION = /(?:BrokerError\(\s*'([a-z-]+)',|TooLarge\()\s*(['"`])((?:\\.|(?!\2).)+)\2/g;
/** A shorter part of a template could occur in another error's text. */
const FIXED_LENGTH_MIN = 13;

type Declaration = readonly [kind: ErrorKind, fixedText: string];
let declarations: readonly Declaration[] | undefined;

function readDeclarations(): Declaration[] {
  const sources = FOLDERS.map((name) => join(import.meta.dirname, '../../../src', name)).flatMap((folder) =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.ts') && !name.endsWith('.test.ts'))
      .map((name) => readFileSync(join(folder, name), 'utf8')),
  );
  const thrown = [...sources.join('').matchAll(DECLARATION)].map(
    ([, kind = 'invalid-argument', , template = '']): Declaration => {
      const parts = template.replaceAll('\\', '').split(/\$\{.*?\}/);
      return [kind as ErrorKind, parts.sort((a, b) => b.length - a.length)[0]!];
    },
  );
  const own = Object.values({ ...TEXTS, ...OWN_TEXTS })
    .filter((text) => typeof text === 'string')
    .map((text): Declaration => [text === TEXTS.shutdown ? 'draining' : 'invalid-argument', text]);
  return [...thrown, ...own]
    .filter(([, text]) => text.length >= FIXED_LENGTH_MIN)
    .sort(([, a], [, b]) => b.length - a.length);
}

/** For a text without a declaration: nodes compose some from their causes, and a release may word one differently. */
const UNDECLARED_OUTAGE =
  /no longer the leader|does not lead|cannot reach|at the moment|leadership is moving|(the other|another) node|nearly full|cannot keep up|is overloaded|not responding|(NATS|JetStream) request failed|is shutting down|shutdown mode|closed|ended|to NATS|between nodes|(left|member of) the cluster|did not reply|opening a stream|newer leader|the journal|loading the store|being loaded|does not provide service|is not served|try again|unavailable|space/i;

export function statusOfText(text: string): number {
  declarations ??= readDeclarations();
  const [kind] = declarations.find(([, fixed]) => text.includes(fixed)) ?? [];
  // Only some limits pass by themselves.
  if (kind !== undefined && kind !== 'limit') return NATIVE_STATUS[kind];
  return NATIVE_STATUS[UNDECLARED_OUTAGE.test(text) ? 'unavailable' : 'internal'];
}
