import { as, of } from '../../../../src/transport/amqp10/types/value.ts';
import type { Probes } from './probe.ts';

const [yes, no] = [of.boolean(true), of.boolean(false)];
const ofType = (type: string) => ({ arguments: of.stringMap({ 'x-queue-type': of.string(type) }) });

export const MANAGEMENT_PROBES: Probes = {
  async 'managing queues'(p) {
    const bounded = { arguments: of.stringMap({ 'x-max-length': of.long(5) }) };
    await p.manage('GET', '/queues/managed');
    await p.manage('PUT', '/queues/managed', bounded);
    await (await p.client.sender('/queues/managed')).send('m');
    await p.manage('PUT', '/queues/managed', bounded);
    await p.manage('PUT', '/queues/managed', {});
    await p.manage('PUT', '/queues/managed', { ...bounded, durable: no });
    await p.manage('DELETE', '/queues/managed/messages');
    await p.manage('DELETE', '/queues/managed');
    await p.manage('DELETE', '/queues/managed');
    await p.manage('DELETE', '/queues/managed/messages');
    for (const type of ['quorum', 'stream', 'unknown'])
      await p.manage('PUT', `/queues/managed-${type}`, ofType(type));
    await p.manage('DELETE', '/queues/managed-stream/messages');
    await p.manage('PUT', '/queues/bad', { ...ofType('quorum'), exclusive: yes });
    await p.manage('PUT', '/queues/bad', { arguments: of.stringMap({ 'x-max-length': of.string('a') }) });
    await p.manage('PUT', '/queues/bad', { colour: yes });
    for (const name of ['', 'amq.reserved', 'a%0Ab']) await p.manage('PUT', `/queues/${name}`, {});
    await (await p.connect()).manage('PUT', '/queues/theirs', { exclusive: yes });
    for (const [method, path] of [
      ['PUT', ''],
      ['DELETE', ''],
      ['DELETE', '/messages'],
    ] as const)
      await p.manage(method, `/queues/theirs${path}`, method === 'PUT' ? {} : undefined);
  },

  async 'managing exchanges'(p) {
    await p.manage('PUT', '/exchanges/managed', { type: of.string('topic') });
    await p.manage('PUT', '/exchanges/managed', { type: of.string('topic') });
    await p.manage('PUT', '/exchanges/managed', {});
    await p.manage('PUT', '/exchanges/bad', { type: of.string('unknown') });
    await p.manage('PUT', '/exchanges/amq.direct', {});
    const sender = await p.client.sender('/exchanges/managed/k');
    for (const name of ['', 'amq.reserved']) await p.manage('PUT', `/exchanges/${name}`, {});
    for (const name of ['managed', 'managed', '', 'amq.direct'])
      await p.manage('DELETE', `/exchanges/${name}`);
    await p.attempt('a send to the deleted exchange', sender.send('m'));
    await p.attempt('its link', sender.end());
  },

  async 'managing bindings'(p) {
    await p.queue('bound');
    await p.client.manage('PUT', '/exchanges/bound', {});
    const binding = {
      source: of.string('amq.topic'),
      binding_key: of.string('a/b c'),
      arguments: of.map([]),
    };
    for (const [letter, kind] of [
      ['q', 'queue'],
      ['e', 'exchange'],
    ]) {
      const ends = { ...binding, [`destination_${kind}`]: of.string('bound') };
      const search = `/bindings?src=amq.topic&dst${letter}=bound&key=a%2Fb%20c`;
      await p.manage('POST', '/bindings', ends);
      await p.manage('GET', search);
      await p.manage('POST', '/bindings', { ...ends, arguments: of.stringMap({ a: of.long(1) }) });
      await p.manage('DELETE', `/bindings/src=amq.topic;dst${letter}=bound;key=a%2Fb%20c;args=`);
      const left = as.items((await p.client.manage('GET', search)).body) ?? [];
      p.note('left', left.length);
      await p.client.manage('DELETE', as.text(as.fields(left[0])?.get('location')) ?? '');
      await p.manage('GET', search);
      await p.manage('POST', '/bindings', { ...ends, [`destination_${kind}`]: of.string('missing') });
      await p.manage('POST', '/bindings', { ...ends, source: of.string('') });
    }
    await p.manage('DELETE', '/bindings/nonsense');
    await p.attempt(
      'without the property paired',
      (await p.connect()).sender('/management', { isSettled: true }),
    );
  },
};
