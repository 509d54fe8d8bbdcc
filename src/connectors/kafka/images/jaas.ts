/** Reads the users in JAAS configurations. */
import type { ListedUser } from '../../kit/access/secrets.ts';

/** Quoted text, which may look like a comment, or a comment. */
const TEXT_OR_COMMENT = /("(?:\\.|[^"\\])*")|\/\/.*|\/\*[^]*?\*\//g;
const ZOOKEEPER_SECTION = /(^|\s)(Server|Client|QuorumServer)\s*\{[^]*?\}\s*;/g;
const CLIENT_SECTION = /(^|\s)KafkaClient\s*\{[^]*?\}\s*;/g;
const OPTION = /([^\s="';]+)\s*=\s*(?:"((?:\\.|[^"\\])*)"|'([^']*)'|([^\s;]+))/g;
const MODULE = /(\w+)LoginModule((?:"(?:\\.|[^"\\])*"|'[^']*'|[^;])*)/g;

export interface BrokerJaas {
  readonly users: readonly ListedUser[];
  /** The first word of each login module's class, such as `Scram` or `Plain`. */
  readonly modules: readonly string[];
}

export function jaasOptions(text: string): (readonly [name: string, value: string])[] {
  return Array.from(text.matchAll(OPTION), ([, name = '', quoted, single, plain]) => [
    name,
    quoted?.replace(/\\(.)/g, '$1') ?? single ?? plain ?? '',
  ]);
}

/**
 * A PLAIN module lists its users as `user_alice="secret"`. A SCRAM module names only the account that the brokers use among themselves,
 * which must exist for Kafka to work.
 */
export function readBrokerJaas(text: string): BrokerJaas {
  const sections = text.replace(TEXT_OR_COMMENT, '$1').replace(ZOOKEEPER_SECTION, '');
  const modules = [...sections.replace(CLIENT_SECTION, '').matchAll(MODULE)];
  const accounts = modules.flatMap(([, kind, options = '']) => {
    const { username: name = '', password = '' } = Object.fromEntries(jaasOptions(options));
    return kind === 'Scram' && name !== '' && password !== '' ? { name, password } : [];
  });
  const listed = jaasOptions(sections).flatMap(([option, password]) =>
    option.startsWith('user_') ? { name: option.slice('user_'.length), password } : [],
  );
  return { users: [...accounts, ...listed], modules: modules.map(([, kind = '']) => kind) };
}
