import { connect } from 'node:tls';
import { LinesClient } from '../../support/lines-connector/client.js';
import { LINE_BYTES_MAX, LOAN_MS } from '../../support/lines-connector/session.js';
import type { Driver } from './driver.js';
import { answerTo } from './raw.js';

export const linesDriver: Driver = {
  name: 'Lines',
  connector: 'lines',
  listener: 'lines',
  kind: 'lines-box',
  type: 'Lines box',
  channelOf: (name) => `lines.${name}`,
  declare: (name) => ({ connectors: { lines: { boxes: [{ name }] } } }),
  errors: {
    unauthenticated: /^ERROR unauthenticated/,
    forbidden: /^ERROR forbidden/,
    unavailable: /^ERROR unavailable/,
    tooLarge: /^ERROR limit A line may have at most/,
  },
  tooLarge: { bytes: LINE_BYTES_MAX },
  largeRequest: { begin: (port) => answerTo(port, 'x'.repeat(LINE_BYTES_MAX + 1)), refusal: /^ERROR limit/ },
  nesting: { exception: 'A request is a flat list of words.' },
  connectionsVariable: 'CONNECTORS_LINES_CONNECTIONS_MAX',
  addressVariable: 'LINES_ADDRESS',
  leaseMs: LOAN_MS,

  async connect({ port, authority: ca, login }) {
    const client = new LinesClient(ca === undefined ? port : connect({ host: '127.0.0.1', port, ca }));
    const ask = async (...words: readonly string[]): Promise<readonly string[]> => {
      const answer = await client.ask(words.join(' '));
      if (!answer.startsWith('OK')) throw new Error(answer);
      return answer.split(' ').slice(1);
    };
    if (login !== undefined) await ask('LOGIN', login.user, login.token);
    return {
      create: (name) => ask('MAKE', name),
      remove: (name) => ask('DROP', name),
      send: (name, body, colour) => ask('PUT', name, body, colour),
      async receive(name) {
        const [body, , tags] = await ask('TAKE', name);
        if (body === undefined) return undefined;
        const attributes = Object.fromEntries(new URLSearchParams(tags));
        return { body, attributes, ack: () => ask('DONE'), release: () => ask('BACK') };
      },
      close: () => client.close(),
    };
  },
};
