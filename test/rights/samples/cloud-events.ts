import { CLOUD_EVENT_ROUTES } from '../../../src/connectors/native/cloud-events/routes.ts';
import { NATIVE_RIGHTS, type NativeMethod } from '../../../src/connectors/native/rights.ts';
import { callHttp, httpApi } from '../http.ts';
import { audited, failing, guarded, open, step, type Protocol, type Step } from '../sample.ts';
import { replyQueue, TEMPORARY } from './amqp.ts';

const call = httpApi('native-rest', '');

function send(path: string): Step {
  const line = `POST /ce/${path}`;
  const body = { specversion: '1.0', id: 'i', type: 't', source: 's', subject: '$a', data: '$secret' };
  const headers = { 'content-type': 'application/cloudevents+json' };
  return step(line, { line, body, headers }, (caller, input) => callHttp(caller, 'native-rest', input));
}

const peek = (channel: string) => call(`POST /ce/queue/receive?client_id=c&is_peek=true&channel=${channel}`);
const fill = send('queue/send');

export const CLOUD_EVENTS: Protocol = {
  name: 'CloudEvents',
  operations: Object.fromEntries(
    Array.from(CLOUD_EVENT_ROUTES, ([path, { verb, operation }]) => [
      `${verb} ${path}`,
      NATIVE_RIGHTS[operation as NativeMethod],
    ]),
  ),
  refusal: /HTTP 403/,
  samples: [
    guarded('write $a Events', send('send/event')),
    guarded('write $a EventsStore', send('send/event-store')),
    guarded('write $a Commands', failing(/Error 301/, send('send/command'))),
    guarded('write $a Queries', failing(/Error 301/, send('send/query'))),
    open(send('send/response?request_id=r'), fill),
    guarded('write $a', fill),
    guarded('read $a', peek('$a'), fill),
    guarded(`read ${TEMPORARY}`, peek(TEMPORARY), ...replyQueue(true)),
    audited(guarded('read $a', call('POST /ce/queue/ack_all?client_id=c&channel=$a'), fill)),
    ...Object.entries({
      events: 'Events',
      'events-store': 'EventsStore',
      commands: 'Commands',
      queries: 'Queries',
    }).map(([path, kind]) =>
      guarded(`read $a ${kind}`, call(`GET /ce/subscribe/${path}?client_id=c&channel=$a`)),
    ),
  ],
};
