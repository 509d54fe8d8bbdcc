import type { Entries } from './entries.ts';

const anyOf = (...patterns: readonly string[]): RegExp => new RegExp(`^(${patterns.join('|')})(\\.|$)`);

/** These make no difference to a client of a single node. */
const HARMLESS = anyOf(
  // The log, metrics and tuning
  'log|prometheus|collect_statistics\\w*|management\\.(rates_mode|sample_retention_policies|http_log_dir)|management_agent',
  'tcp_listen_options|num_acceptors|delegate_count|hipe_compile|background_gc_\\w+|queue_index_\\w+|raft|mnesia_\\w+',
  // The cluster
  'cluster_\\w+|queue_(master|leader)_locator|distribution|net_ticktime',
  // How the definitions are found
  'definitions\\.(import_backend|skip_if_unchanged|hashing)',
  // The dev profile lets `guest` in from anywhere.
  'loopback_users',
);
/** What the default user has here, as lines of the file. */
const FULL_RIGHTS = /^default_permissions\.\w+=\.\*$|^default_user_tags\.\w+=true$/;

/** Warns of each remaining setting that would change what RabbitMQ does. */
export function warnOfUnused(entries: Entries): void {
  for (const entry of entries.rest.filter(
    ({ name, value }) => !HARMLESS.test(name) && !FULL_RIGHTS.test(`${name}=${value}`),
  ))
    entries.warn(
      entry,
      entry.name === 'definitions.https.url'
        ? 'is ignored, because Polymq downloads no definitions. Set CONNECTORS_AMQP_DEFINITIONS_FILE to a file'
        : 'has no effect, because Polymq does not read this setting',
    );
}
