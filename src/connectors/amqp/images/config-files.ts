import { readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { decodeText } from '../../../input/files/encoding.ts';
import { ContentError } from '../../../input/files/problem.ts';
import type { Environment } from '../../../input/files/variables.ts';

/** A larger file is no configuration of RabbitMQ, and is not read. */
const FILE_BYTES_MAX = 1024 * 1024;

/** The second belongs to Bitnami's image. */
const PLUGIN_VARIABLES = ['RABBITMQ_ENABLED_PLUGINS', 'RABBITMQ_PLUGINS'];

/** A setting of RabbitMQ, under its name in `rabbitmq.conf`. */
export interface ConfigEntry {
  readonly name: string;
  readonly value: string;
  /** The file or variable that has it. */
  readonly origin: string;
}

/** The name of the entry that stands for a file which is not UTF-8. No setting has it, and warnings use it as their subject. */
export const UNDECODED_FILE = 'the file';

/** `{load_definitions, "/path"}` or `{local_path, <<"/path">>}`. */
const ERLANG_DEFINITIONS = /\{\s*(?:load_definitions|local_path)\s*,\s*(?:<<\s*)?"([^"]*)"/g;
const ERLANG_NAME = /\{\s*([a-z]\w*)\s*,/g;
/** The applications, and the terms that name the definitions. */
const ERLANG_READ = /^(rabbit(mq_\w+)?|(load_)?definitions|local_path|import_backend|loopback_users)$/;
/** The terms that keep clients out, each with its line of `rabbitmq.conf`. */
const ERLANG_GUARDS: readonly (readonly [pattern: RegExp, name: string, value: string])[] = [
  [/\{\s*tcp_listeners\s*,\s*\[\s*\]/, 'listeners.tcp', 'none'],
  [/rabbit_auth_backend_(?!internal)/, 'auth_backends', 'other'],
];
/** Quoted text, which may contain a percent sign, or a comment. */
const ERLANG_TEXT_OR_COMMENT = /("(?:[^"\\]|\\.)*")|%.*/g;
/** Its white space includes the no-break spaces of lines that were copied from a web page. */
const CONF_LINE = /^[^\S\n]*([\w.-]+)[^\S\n]*=[^\S\n]*(?:'(.*)'|"(.*)"|([^\s#]+))/gm;

/** The settings in the files that RabbitMQ's variables point to. A later entry overrides an earlier one. */
export function readConfigFiles(
  environment: Environment,
  warn: (text: string) => void,
): readonly ConfigEntry[] {
  const main = environment['RABBITMQ_CONFIG_FILE'] ?? '';
  const stem = main.replace(/\.conf(ig)?$/, '');
  const beside = (name: string): string => (main === '' ? '' : join(dirname(main), name));
  const paths = [
    ...(main === '' ? [] : [`${stem}.config`, ...filesAt(beside('.')), `${stem}.conf`]),
    ...filesAt(environment['RABBITMQ_CONFIG_FILES'] ?? beside('conf.d')),
    environment['RABBITMQ_ADVANCED_CONFIG_FILE'] ?? beside('advanced.config'),
  ];
  // The main file is also among its folder's files, and counts at its last place.
  return paths
    .filter((path, index) => index === paths.lastIndexOf(path))
    .flatMap((path) => {
      const text = textAt(path, warn);
      if (text === undefined) return [{ name: UNDECODED_FILE, value: '', origin: path }];
      if (!path.endsWith('.config')) return confEntries(text, path, environment);
      const terms = text.replace(ERLANG_TEXT_OR_COMMENT, '$1');
      const others = new Set(Array.from(terms.matchAll(ERLANG_NAME), ([, name = '']) => name));
      const unread = [...others].filter((name) => !ERLANG_READ.test(name));
      if (unread.length > 0)
        warn(
          `${path}: Polymq reads only the path of the definitions from Erlang terms, so these have no effect: ${unread.join(', ')}`,
        );
      const guards = ERLANG_GUARDS.filter(([pattern]) => pattern.test(terms));
      return [
        ...erlangEntries(text, path),
        ...guards.map(([, name, value]) => ({ name, value, origin: path })),
      ];
    });
}

/** The plug-ins in the file `enabled_plugins` and in the variables that list some, each with the variable that leads to it. */
export function readPlugins(
  environment: Environment,
  warn: (text: string) => void,
): readonly { readonly name: string; readonly variable: string }[] {
  const { RABBITMQ_CONFIG_FILE: main = '', RABBITMQ_ENABLED_PLUGINS_FILE: named } = environment;
  const path = named ?? (main === '' ? '' : join(dirname(main), 'enabled_plugins'));
  const file = named === undefined ? `RABBITMQ_CONFIG_FILE (${path})` : 'RABBITMQ_ENABLED_PLUGINS_FILE';
  const lists: readonly (readonly [variable: string, text: string])[] = [
    [file, (textAt(path, warn) ?? '').replace(ERLANG_TEXT_OR_COMMENT, '$1')],
    ...PLUGIN_VARIABLES.map((variable) => [variable, environment[variable] ?? ''] as const),
  ];
  return lists.flatMap(([variable, text]) => (text.match(/\w+/g) ?? []).map((name) => ({ name, variable })));
}

/** Empty if there is no such file, or it cannot be read. Undefined if it is not UTF-8. */
function textAt(path: string, warn: (text: string) => void): string | undefined {
  try {
    const stats = path === '' ? undefined : statSync(path, { throwIfNoEntry: false });
    if (stats?.isFile() !== true) return '';
    if (stats.size > FILE_BYTES_MAX) throw new Error(`it is larger than ${FILE_BYTES_MAX} bytes`);
    return decodeText(readFileSync(path));
  } catch (error) {
    if (error instanceof ContentError) {
      warn(error.inFile(path));
      return undefined;
    }
    warn(
      `RabbitMQ's configuration file ${path} is ignored, because it cannot be read (${(error as Error).message})`,
    );
    return '';
  }
}

/** The definitions in Erlang terms, as `rabbitmq.config` and `advanced.config` have them. */
export function erlangEntries(text: string, origin: string): readonly ConfigEntry[] {
  const found = text.replace(ERLANG_TEXT_OR_COMMENT, '$1').matchAll(ERLANG_DEFINITIONS);
  return Array.from(found, ([, value = '']) => ({ name: 'load_definitions', value, origin }));
}

/** As in RabbitMQ, `$(NAME)` stands for a variable. */
function confEntries(text: string, origin: string, environment: Environment): readonly ConfigEntry[] {
  return Array.from(text.matchAll(CONF_LINE), ([, name = '', single, double, plain]) => ({
    name,
    value: (single ?? double ?? plain ?? '').replace(
      /\$\((\w+)\)/g,
      (whole, variable: string) => environment[variable] ?? whole,
    ),
    origin,
  }));
}

/** The `.conf` files of a folder, by name. Any other path stands for itself. */
function filesAt(path: string): readonly string[] {
  try {
    const names = readdirSync(path).filter((name) => name.endsWith('.conf'));
    return names.sort().map((name) => join(path, name));
  } catch {
    return [path];
  }
}
