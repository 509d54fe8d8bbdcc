/* An estate is an AMQP script with further resources, and a migration in its middle. `$` in a path stands for its virtual host. */
import type { Random } from '../../support/harness/random.ts';
import { generate as generateScript } from '../amqp/generate.ts';
import { CHANNELS, CHANNELS_PER_CONNECTION, type Step as AmqpStep, type Table } from '../amqp/steps.ts';
import { Draws } from '../amqp/topology.ts';

export type Step =
  | AmqpStep
  | { readonly do: 'put'; readonly path: string; readonly body: object }
  /** Gives Polymq a policy before the migration. */
  | { readonly do: 'own policy'; readonly pattern: string; readonly definition: Table }
  /** Waits until the shovels run. */
  | { readonly do: 'shovels'; readonly count: number }
  /** Publishes to `@k`, the quorum queue whose move is killed. */
  | { readonly do: 'fill'; readonly count: number }
  /**
   * First moves `@k` alone, once for each of `kills`, and kills the command when it has taken the batch of that number. `withoutStatistics`
   * turns RabbitMQ's off for the command, which must then forward nothing.
   */
  | { readonly do: 'migrate'; readonly kills?: readonly number[]; readonly withoutStatistics?: boolean }
  /** Shows `@k`, the stream, what the user may read, and whether the plug-in's exchange exists. */
  | { readonly do: 'inspect' };

const APPLY_TO = ['all', 'queues', 'classic_queues', 'quorum_queues'];

/** The added resources have other names than the script's, because its generator avoids the races that they would bring. */
class Estate extends Draws {
  #serial = 0;

  script(): Step[] {
    const script = generateScript(this.random, false);
    const start = script.findIndex((step) => !['queue', 'exchange', 'bind'].includes(step.do));
    const end = script.findIndex((step) => step.do === 'consume' && step.tag.startsWith('last'));
    const cut = start + this.random.below(end - start);
    const disconnects = Array.from({ length: CHANNELS / CHANNELS_PER_CONNECTION }, (_, at): Step => ({
      do: 'disconnect',
      channel: at * CHANNELS_PER_CONNECTION,
    }));
    const drains = ['@p0', '@p1', '@out'].map((queue): Step => ({
      do: 'consume',
      channel: 0,
      queue,
      tag: queue.slice(1),
      noAck: true,
    }));
    const kills = this.random.chance(0.6) ? this.some(2, () => 1 + this.random.below(4)) : [];
    return [
      ...this.#resources(),
      ...(kills.length > 0 ? this.#fragileQueue() : []),
      ...this.#traffic(),
      ...script.slice(0, cut),
      ...disconnects,
      { do: 'migrate', kills, withoutStatistics: this.random.chance(0.3) },
      ...this.#traffic(),
      { do: 'inspect' },
      ...drains,
      ...disconnects,
      ...script.slice(cut),
    ];
  }

  #resources(): Step[] {
    const queue = (name: string, type = this.pick(['classic', 'classic', 'quorum'])): Step[] => [
      { do: 'queue', channel: 0, name, args: { 'x-queue-type': type } },
    ];
    const bind = (from: string, to: string): Step => ({ do: 'bind', channel: 0, from, to, key: '' });
    const read = this.pick(['.*', 'p0$', '(?<!p0)$', '^$']);
    return [
      { do: 'exchange', channel: 0, name: '@xs', type: 'fanout' },
      ...['@p0', '@p1', '@out'].flatMap((name) => queue(name)),
      bind('@xs', '@p0'),
      bind('@xs', '@p1'),
      ...this.#sometimes(0.4, [
        put('queues/$/@log', { durable: true, arguments: { 'x-queue-type': 'stream' } }),
        bind('@xs', '@log'),
      ]),
      ...this.#sometimes(0.15, [
        { do: 'exchange', channel: 0, name: '@xr', type: 'x-random' },
        bind('@xr', '@p1'),
      ]),
      put('users/@user', { password: 'secret', tags: this.pick(['', 'management']) }),
      put('permissions/$/@user', { configure: '', write: '', read }),
      ...this.#policies(),
      ...this.#shovel(),
    ];
  }

  /** Its messages are on their last delivery, and any dead-letter exchange routes them nowhere. */
  #fragileQueue(): Step[] {
    const limitBy = this.pick(['argument', 'argument', 'policy', 'policy', 'operator']);
    const deadLettersBy = this.pick(['nothing', 'nothing', 'argument', 'policy']);
    const policy = (path: string, pattern: string, priority: number, definition: Table): Step =>
      put(path, { pattern, priority, definition, 'apply-to': 'queues' });
    const given = {
      'x-queue-type': 'quorum',
      ...(limitBy === 'argument' && { 'x-delivery-limit': 0 }),
      ...(deadLettersBy === 'argument' && { 'x-dead-letter-exchange': 'amq.match' }),
    };
    const own = {
      'max-length': 1000,
      ...(limitBy === 'policy' && { 'delivery-limit': 0 }),
      ...(deadLettersBy === 'policy' && { 'dead-letter-exchange': 'amq.match' }),
    };
    const ignored = {
      ...this.pick<Table>([
        { 'queue-mode': 'lazy' },
        { 'max-age': '1h' },
        { 'queue-master-locator': 'client-local' },
      ]),
      ...this.pick<Table>([{ 'max-length': 1 }, { 'dead-letter-exchange': 'amq.match' }]),
    };
    const dropping = this.pick<Table>([{ 'message-ttl': 0 }, { 'max-length': 0 }]);
    return [
      policy('policies/$/fragile', '-k$', 2, own),
      ...this.#sometimes(0.6, [policy('policies/$/ignored', '-k$', 6, ignored)]),
      ...(limitBy === 'operator'
        ? [policy('operator-policies/$/once', '-k$', 0, { 'delivery-limit': 0 })]
        : []),
      // These reach the command's own queues.
      ...this.#sometimes(0.4, [policy('policies/$/strangers', '^polymq-', 8, dropping)]),
      ...this.#sometimes(0.1, [policy('operator-policies/$/strangers', '^polymq-', 0, dropping)]),
      put('queues/$/@k', { durable: true, arguments: given }),
      { do: 'fill', count: 40 },
    ];
  }

  #policies(): Step[] {
    const limit = (): Table => ({ 'max-length': 1 + this.random.below(12) });
    const policy = (path: string, pattern: string, priority: number, definition: Table): Step[] =>
      this.#sometimes(0.4, [put(path, { pattern, priority, definition, 'apply-to': this.pick(APPLY_TO) })]);
    return [
      ...policy('policies/$/wide', '-p\\d$', 1, limit()),
      ...policy('policies/$/federated', '-(p0|log)$', 5, { 'federation-upstream-set': 'all' }),
      ...policy('policies/$/mixed', '-p1$', 4, { 'federation-upstream-set': 'all', ...limit() }),
      ...policy('policies/$/lazy', '-p\\d$', 2, { 'queue-mode': 'lazy', ...limit() }),
      ...policy('policies/$/deliveries', '-p\\d$', 3, { 'delivery-limit': 5, ...limit() }),
      ...this.#sometimes(0.2, [
        put('operator-policies/$/cap', { pattern: '-p1$', 'apply-to': 'queues', definition: limit() }),
      ]),
      ...this.#sometimes(0.15, [{ do: 'own policy', pattern: '-p0$', definition: { 'max-length': 20 } }]),
    ];
  }

  #shovel(): Step[] {
    const ends = { 'src-uri': 'amqp:///$', 'dest-uri': 'amqp:///$', 'dest-queue': '@out' };
    const source = this.pick([{ 'src-exchange': '@xs', 'src-exchange-key': '' }, { 'src-queue': '@in' }]);
    const fed: Step[] = [
      { do: 'queue', channel: 0, name: '@in' },
      { do: 'bind', channel: 0, from: '@xs', to: '@in', key: '' },
    ];
    return this.#sometimes(0.5, [
      ...('src-queue' in source ? fed : []),
      put('parameters/shovel/$/copy', { value: { ...ends, ...source } }),
      { do: 'shovels', count: 1 },
    ]);
  }

  #traffic(): Step[] {
    const messages = this.some(15, () => ({ body: `m${900_000 + ++this.#serial}`, key: '' }));
    return [{ do: 'publish', channel: 0, exchange: '@xs', messages }];
  }

  #sometimes(probability: number, steps: Step[]): Step[] {
    return this.random.chance(probability) ? steps : [];
  }
}

function put(path: string, body: object): Step {
  return { do: 'put', path, body };
}

export function generate(random: Random): Step[] {
  return new Estate(random).script();
}
