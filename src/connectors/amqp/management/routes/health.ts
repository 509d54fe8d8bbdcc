import { X509Certificate } from 'node:crypto';
import { realTime } from '../../../../base/clock.ts';
import type { Api } from '../api.ts';
import { badRequest, notFound } from '../http-error.ts';
import { route, type ApiAnswer, type ApiCall, type Route } from './route.ts';
import { NODE } from '../views/views.ts';
import type { Json } from '../../model/clients.ts';
import { ABOUT_BROKER } from './rights.ts';

const DAY_MS = 86_400_000;
const DAYS_OF_UNIT: ReadonlyMap<string, number> = new Map([
  ['days', 1],
  ['weeks', 7],
  ['months', 365 / 12],
  ['years', 365],
]);

const OK = { body: { status: 'ok' } };

/** RabbitMQ's health checks. Those about mirrors, quorums and stopped virtual hosts pass: there are none here. */
export function healthRoutes(api: Api): readonly Route[] {
  return [
    route('GET', 'health/checks/alarms', ABOUT_BROKER, () => alarms(api)),
    route('GET', 'health/checks/local-alarms', ABOUT_BROKER, () => alarms(api)),
    route('GET', 'health/checks/certificate-expiration/:/:', ABOUT_BROKER, (call) =>
      certificateExpiration(api, call),
    ),
    route('GET', 'health/checks/port-listener/:', ABOUT_BROKER, (call) => {
      const port = Number(call.parameters[0]);
      const open = api.listeners().some((listener) => listener.port === port);
      return open
        ? { body: { status: 'ok', port } }
        : failed({
            reason: 'No active listener',
            missing: port,
            ports: api.listeners().map((one) => one.port),
          });
    }),
    route('GET', 'health/checks/protocol-listener/:', ABOUT_BROKER, (call) => {
      const [protocol = ''] = call.parameters;
      const names = api.listeners().map(({ name }) => protocolOf(name));
      // Also as `amqp091`, which is what newer tools call it.
      const wanted = /^amqp(091|0-9-1)?$/.test(protocol) ? 'amqp' : protocol.replace('amqp/ssl', 'amqps');
      return names.includes(wanted)
        ? { body: { status: 'ok', protocol } }
        : failed({ reason: 'No active listener', missing: protocol, protocols: names });
    }),
    route('GET', 'health/checks/virtual-hosts', ABOUT_BROKER, () => OK),
    route('GET', 'health/checks/node-is-mirror-sync-critical', ABOUT_BROKER, () => OK),
    route('GET', 'health/checks/node-is-quorum-critical', ABOUT_BROKER, () => OK),
    route('GET', 'health/checks/ready-to-serve-clients', ABOUT_BROKER, () => OK),
    route('GET', 'healthchecks/node', ABOUT_BROKER, () => OK),
    route('GET', 'healthchecks/node/:', ABOUT_BROKER, ({ parameters: [name] }) => {
      if (name !== NODE) throw notFound();
      return OK;
    }),
  ];
}

/** The answer of a check that did not pass. */
export function failed(body: Json): ApiAnswer {
  return { status: 503, body: { status: 'failed', ...body } };
}

const PROTOCOL_NAMES: Readonly<Record<string, string>> = {
  'amqp-management': 'http',
  'stomp-tls': 'stomp/ssl',
  'stomp-websocket': 'http/web-stomp',
};

/** RabbitMQ's name for the protocol of a listener. */
export function protocolOf(name: string): string {
  return PROTOCOL_NAMES[name] ?? name;
}

/** Fails while a resource alarm would block publishers. */
function alarms(api: Api): ApiAnswer {
  const { broker, reports } = api.context;
  const raised = (reports?.alarms() ?? broker.resourceAlarms()).map((resource) => ({
    node: NODE,
    resource,
  }));
  return raised.length === 0
    ? OK
    : failed({ reason: 'There are alarms in effect in the cluster', alarms: raised });
}

function certificateExpiration(api: Api, { parameters: [count = '', unit = ''] }: ApiCall): ApiAnswer {
  const days = DAYS_OF_UNIT.get(unit.toLowerCase());
  if (!/^\d+$/.test(count)) throw badRequest('Invalid expiration value.');
  if (days === undefined) throw badRequest('Time unit not recognized. Use: days, weeks, months, years.');
  const { tls, clock } = api.context;
  if (tls === undefined) return OK;
  const expiry = new Date(new X509Certificate(tls.credentials.certificate).validTo);
  if (expiry.getTime() > realTime(clock).now() + Number(count) * days * DAY_MS) return OK;
  const expired = api
    .listeners()
    .filter(({ name }) => name !== 'amqp' && name !== 'stomp')
    .map(({ name, host, port }) => ({
      node: NODE,
      protocol: protocolOf(name),
      interface: host,
      port,
      certfile_expires_on: [expiry.toISOString()],
    }));
  return failed({ reason: 'Certificates expiring', expired });
}
