import { connect } from 'node:tls';
import { LinesClient } from '../../support/lines-connector/client.js';
import { LINE_BYTES_MAX, LOAN_MS } from '../../support/lines-connector/session.js';
import type { Driver, Target } from './driver.js';
import { answerTo } from './raw.js';

async function open({ port, authority: ca, login }: Target) {
  const client = new LinesClient(ca === undefined ? port : connect({ host: '127.0.0.1', port, ca }));
  const ask = async (...words: readonly string[]): Promise<readonly string[]> => {
    const answer = await client.ask(words.join(' '));
    if (!answer.startsWith('OK')) throw new Error(answer);
    return answer.split(' ').slice(1);
  };
  if (login !== undefined) await ask('LOGIN', login.user, login.token);
  return { ask, close: () => client.close() };
}

const attributesIn = (tags?: string) => Object.fromEntries(new URLSearchParams(tags));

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

  async connect(target) {
    const { ask, close } = await open(target);
    return {
      create: (name) => ask('MAKE', name),
      remove: (name) => ask('DROP', name),
      send: (name, body, colour) => ask('PUT', name, body, colour),
      async receive(name) {
        const [body, , tags] = await ask('TAKE', name);
        if (body === undefined) return undefined;
        return { body, attributes: attributesIn(tags), ack: () => ask('DONE'), release: () => ask('BACK') };
      },
      close,
    };
  },
};

export const scrollsDriver: Driver = {
  ...linesDriver,
  name: 'Lines scrolls',
  kind: 'lines-scroll',
  type: 'Lines scroll',
  isLog: true,
  channelOf: (name) => `scroll.${name}`,
  declare: (name) => ({ connectors: { lines: { scrolls: [{ name }] } } }),
  leaseMs: { exception: 'A reader keeps its own position.' },

  async connect(target) {
    const { ask, close } = await open(target);
    const positions = new Map<string, string>();
    return {
      create: (name) => ask('ROLL', name),
      remove: (name) => ask('BURN', name),
      send: (name, body, colour) => ask('WRITE', name, body, colour),
      async receive(name) {
        const position = positions.get(name) ?? '1';
        const [body, , tags, next = position] = await ask('READ', name, position);
        if (body === undefined) return undefined;
        positions.set(name, next);
        const release = () => Promise.resolve(positions.set(name, position));
        return { body, attributes: attributesIn(tags), ack: () => Promise.resolve(), release };
      },
      close,
    };
  },
};
