import { inSlices } from '../../../../base/slices.ts';
import { isFromRabbitMq4 } from '../../rabbitmq-versions.ts';
import type { Table } from '../../../../input/schemas/read.ts';
import type { Api } from '../../management/api.ts';
import { entriesOf, readText } from '../../management/definitions/entries.ts';
import { DELAYED_RETRY_KEYS } from '../../mapping/delayed-retry.ts';
import { EFFECTIVE } from '../../mapping/ignored-settings.ts';
import { sameTable } from '../../topology/headers-match.ts';
import { resourceKey } from '../../topology/records.ts';
import type { Queue } from '../../model/types.ts';
import { labelOf } from '../steps.ts';
import { isObject } from '../../../../base/json.ts';

/** Names in one sentence. */
const EXAMPLES_MAX = 5;
const WITH_EFFECT = [...EFFECTIVE['queue argument'], ...DELAYED_RETRY_KEYS.map((key) => `x-${key}`)];

const OF_EXCHANGES = new Map([
  ['x-consistent-hash', 'Consistent hashing picks other queues, so a key can change its queue once'],
  ['x-modulus-hash', 'Modulus hashing picks other queues, so a key can change its queue once'],
  [
    'x-delayed-message',
    'A delayed message is routed when it is published. Those that wait in RabbitMQ move when they are due',
  ],
]);

/** What the move itself changes, and what no comparison of definitions shows. `after` is the broker as the import of `file` would leave it. */
export async function differencesOf(before: Api, after: Api, file: Table): Promise<readonly string[]> {
  const found = new Map<string, string[]>();
  const note = (sentence: string | false | undefined, label: string): void => {
    if (!sentence) return;
    found.getOrInsert(sentence, []).push(label);
  };
  const keysOf = (section: string): readonly string[] =>
    entriesOf(file, section).map((one) => resourceKey(readText(one, 'vhost'), readText(one, 'name')));
  const moving = new Set(keysOf('queues'));
  const limited = new Set(isFromRabbitMq4(file) ? entriesOf(file, 'vhosts').map(({ name }) => name) : []);
  for (const { name: vhost, queues } of after.context.topology.vhosts.all) {
    await inSlices([...queues.values()], (queue) => {
      const { name, type, effective } = queue;
      const label = labelOf({ vhost, name });
      if (moving.has(resourceKey(vhost, name))) {
        for (const sentence of ofQueue(queue)) note(sentence, label);
        return;
      }
      const own = before.context.topology.vhosts.known(vhost)?.queues.get(name);
      note(
        own &&
          !sameTable(own.effective, effective) &&
          "RabbitMQ's policies also change queues that only Polymq has",
        label,
      );
      if (limited.has(vhost) && type === 'quorum' && !effective.has('x-delivery-limit'))
        note("RabbitMQ's default delivery limit also applies to queues that only Polymq has", label);
    });
  }
  for (const one of entriesOf(file, 'exchanges'))
    note(
      OF_EXCHANGES.get(String(one['type'])),
      labelOf({ vhost: readText(one, 'vhost'), name: readText(one, 'name') }, 'exchange'),
    );
  return [
    ...ofBroker(before, after, file).filter((one) => one !== false),
    ...Array.from(found, ([sentence, labels]) => {
      const shown = labels.slice(0, EXAMPLES_MAX);
      const more = labels.length > shown.length ? ` and ${labels.length - shown.length} more` : '';
      return `${sentence}: ${shown.join(', ')}${more}`;
    }),
  ];
}

function ofQueue({ type, durable, effective }: Queue): readonly (string | false)[] {
  const isTrimmed = effective.has('x-max-age') || effective.has('x-max-length-bytes');
  return [
    type === 'quorum' &&
      'So that a kill loses nothing, RabbitMQ may get a policy and a queue named polymq-migrate-catch-* until the command ends',
    type === 'stream' &&
      'A stream gets new offsets and times, and has no stream protocol. Stored offsets do not move',
    type === 'stream' && isTrimmed && 'Retention is exact, where RabbitMQ keeps whole segments',
    effective.has('x-expires') &&
      'When the command has ended, a queue with an expiry is deleted with its messages unless its consumers move in time',
    !durable && 'A restart of Polymq deletes a transient queue with its messages',
    ...[...effective.keys()].map((key) => !WITH_EFFECT.includes(key) && `${key} has no effect`),
  ];
}

function ofBroker({ context, users }: Api, after: Api, file: Table): readonly (string | false)[] {
  const { access, config, importedUsers, tls } = context;
  const hasGuest = entriesOf(file, 'users').some(({ name }) => name === 'guest');
  return [
    tls?.allowPlain === false &&
      `Clients must use TLS (amqps:// on port ${config.tlsPort}) and trust Polymq's certificate. SECURITY_ALLOW_PLAIN=true also admits unencrypted clients`,
    "The time to live of a moved message begins again, and its BCC keys do not move. RabbitMQ's counts include expired messages behind a queue's head",
    entriesOf(file, 'queues').some(
      ({ arguments: given }) => isObject(given) && given['x-queue-type'] === 'quorum',
    ) &&
      'Quorum queues are replicated only in a cluster. Their backlogs keep the order within each priority, but not between priorities or among requeued messages. A dead letter that was rejected may count one delivery more',
    config.consumerTimeoutMs === 0 &&
      'Consumers have no acknowledgement timeout. CONNECTORS_AMQP_CONSUMER_TIMEOUT_MS sets one',
    !access.enforced &&
      after.users.enforced &&
      "Polymq's AMQP and STOMP ports begin to check passwords. Its other ports stay open",
    importedUsers.standing === 'secured' &&
      after.users.userCount > users.userCount &&
      "RabbitMQ's users log in only over AMQP, STOMP and its management API. Their permissions and tags also cover Polymq's own AMQP queues",
    hasGuest &&
      after.users.needsPermissions('guest') &&
      "The user 'guest' logs in only from Polymq's own machine",
  ];
}
