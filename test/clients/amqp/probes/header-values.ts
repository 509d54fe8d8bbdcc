import type { FieldValue } from '../../../../src/connectors/amqp/wire/field-table.ts';
import { table } from '../../../support/protocol-helpers/amqp-frames.ts';
import { each, headers, text } from './probe.ts';
import type { Probe } from './probe.ts';

const five: FieldValue = { tag: 'I', value: 5 };

/** Values that a broker may or may not treat as equal. */
const VALUES: Readonly<Record<string, FieldValue>> = {
  true: { tag: 't', value: true },
  'byte 5': { tag: 'b', value: 5 },
  'int 5': five,
  'long 5': { tag: 'l', value: 5n },
  'double 5': { tag: 'd', value: 5 },
  'decimal 5': { tag: 'D', value: { scale: 0, unscaled: 5 } },
  'text 5': text('5'),
  'bytes 5': { tag: 'x', value: Buffer.from('5') },
  'time 5': { tag: 'T', value: 5n },
  nothing: { tag: 'V', value: null },
  'list of int': { tag: 'A', value: [five] },
  'list of byte': { tag: 'A', value: [{ tag: 'b', value: 5 }] },
  'list of text': { tag: 'A', value: [text('5')] },
  'table of int': { tag: 'F', value: new Map([['a', five]]) },
  'table of long': { tag: 'F', value: new Map([['a', { tag: 'l', value: 5n }]]) },
};

const queueOf = (name: string): string => `p.hv.${name.replaceAll(' ', '-')}`;

/** Values of headers that decide where a message goes. */
export const HEADER_VALUES_PROBES: Readonly<Record<string, Probe>> = {
  'headers exchange: values of each type, bound and sent': async (one) => {
    await one.exchange('p.hv', 'headers');
    for (const [name, value] of Object.entries(VALUES)) {
      await one.declare(queueOf(name));
      await one.bind(queueOf(name), 'p.hv', '', new Map([['k', value]]));
    }
    for (const [name, value] of Object.entries(VALUES)) {
      one.publish('', name, { exchange: 'p.hv', ...headers({ k: value }) });
    }
    const answers: string[] = [];
    for (const name of Object.keys(VALUES)) {
      const bodies: string[] = [];
      const next = (): Promise<string> => one.get(queueOf(name));
      for (let got = await next(); got.startsWith('get-ok'); got = await next()) {
        bodies.push(/"(.*?)"/.exec(got)?.[1] ?? '?');
      }
      answers.push(`${name}: ${bodies.join(', ')}`);
    }
    return answers;
  },
  'headers exchange: an x-match that is none': async (one) => {
    await one.declare('p.hm');
    return each(
      one,
      [5, true, 'ALL', ''].map(
        (match) => () => one.bind('p.hm', 'amq.headers', '', table({ 'x-match': match })),
      ),
    );
  },
  'CC and BCC: what is no text leads nowhere': async (one) => {
    const queues = ['p.ct.a', 'p.ct.b', 'p.ct.c'];
    for (const queue of queues) await one.declare(queue);
    const keys = (queue: string): FieldValue => ({
      tag: 'A',
      value: [five, text(queue), { tag: 'V', value: null }],
    });
    one.publish('p.ct.a', 'x', headers({ CC: keys('p.ct.b'), BCC: keys('p.ct.c') }));
    const answers: string[] = [];
    for (const queue of queues) answers.push(await one.get(queue));
    return answers;
  },
};
