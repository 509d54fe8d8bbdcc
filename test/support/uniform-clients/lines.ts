/* The example connector in test/support/lines-connector. A message is one word, with the attribute `colour`. */
import { LinesClient } from '../../support/lines-connector/client.ts';
import type { Client, Consumer, Delivery, Protocol } from './client.ts';
import { Lifetime, openSocket } from './parts.ts';

type Ask = (...words: readonly string[]) => Promise<readonly string[]>;

function connecting(
  verbs: Record<'create' | 'remove' | 'send', string>,
  consume: (ask: Ask, name: string) => Consumer,
): Protocol['connect'] {
  return async (endpoint, signal): Promise<Client> => {
    const lifetime = new Lifetime(signal);
    const socket = openSocket(endpoint, lines, lifetime);
    const client = new LinesClient(socket);
    const ask: Ask = async (...words) => {
      const answer = await lifetime.run(() => client.ask(words.join(' ')));
      if (!answer.startsWith('OK')) throw new Error(answer);
      return answer.split(' ').slice(1);
    };
    if (endpoint.login) await ask('LOGIN', endpoint.login.user, endpoint.login.token);
    return {
      async create(name) {
        await ask(verbs.create, name);
      },
      async remove(name) {
        await ask(verbs.remove, name);
      },
      async send(name, messages) {
        for (const { body, attributes } of messages)
          await ask(verbs.send, name, body.toString(), String(attributes?.['colour']));
      },
      consume: async (name) => consume(ask, name),
      close: async () => lifetime.cut(),
      cut: lifetime.cut,
    };
  };
}

function decode([body, , tags]: readonly string[], position?: number): Delivery[] {
  const attributes = Object.fromEntries(new URLSearchParams(tags));
  return body === undefined ? [] : [{ body: Buffer.from(body), attributes, position }];
}

export const lines: Protocol = {
  name: 'lines',
  listener: 'lines',
  guarantees: { order: 'none', deduplicatesMs: 0, ack: 'answered', hasLease: true },
  channelOf: (name) => `lines.${name}`,
  isRetryable: (error) => !/ERROR (?!unavailable)/.test(String(error)),
  connect: connecting({ create: 'MAKE', remove: 'DROP', send: 'PUT' }, (ask, name) => ({
    take: async () => decode(await ask('TAKE', name)),
    async ack() {
      await ask('DONE');
    },
    async release() {
      await ask('BACK');
    },
  })),
};

export const scrolls: Protocol = {
  ...lines,
  name: 'scrolls',
  guarantees: { order: 'strict', deduplicatesMs: 0, ack: 'unanswered', hasLease: false, isLog: true },
  channelOf: (name) => `scroll.${name}`,
  connect: connecting({ create: 'ROLL', remove: 'BURN', send: 'WRITE' }, (ask, name) => {
    let next = 1;
    return {
      async take() {
        const position = next;
        const answer = await ask('READ', name, String(position));
        next = Number(answer[3] ?? position);
        return decode(answer, position);
      },
      ack: () => Promise.resolve(),
      async release([first]) {
        next = first?.position ?? next;
      },
    };
  }),
};
