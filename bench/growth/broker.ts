// The broker under test. It runs in a process of its own, so that its CPU time excludes the client's.
import { startPolymq, type RunningBroker } from '../../src/app/start.ts';
import type { BrokerReport, BrokerRequest } from './broker-process.ts';

let running: RunningBroker | undefined;

function start(path: string, isTraced = false): Promise<RunningBroker> {
  return startPolymq({
    config: {
      host: '127.0.0.1',
      api: { port: 0 },
      store: { path },
      trace: { enable: isTraced },
      grpc: { enable: true, port: 0 },
      rest: { enable: false },
      connectors: {
        aws: { enable: true, port: 0 },
        gcp: { enable: true },
        pubSub: { port: 0 },
        amqp: { enable: true, port: 0, managementEnable: true, managementPort: 0 },
        kafka: { enable: true, port: 0, tlsPort: 0, schemaRegistryPort: 0 },
        serviceBus: { enable: true, port: 0 },
        stomp: { enable: true, port: 0, tlsPort: 0, webSocketPort: 0 },
        mqtt: { enable: true, port: 0, tlsPort: 0, wsPort: 0 },
      },
    },
  });
}

async function answer({ open, isTraced }: BrokerRequest): Promise<BrokerReport> {
  if (open !== undefined) {
    await running?.stop();
    running = await start(open, isTraced);
  }
  const port = (name: string): number => running?.address(name).port ?? 0;
  const { user, system } = process.cpuUsage();
  const ports = {
    api: port('api'),
    aws: port('aws'),
    gcp: port('gcp'),
    amqp: port('amqp-management'),
    schemaRegistry: port('schema-registry'),
    serviceBus: port('service-bus'),
  };
  const listeners = Object.fromEntries((running?.addresses ?? []).map((one) => [one.name, one.port]));
  return { cpuMs: (user + system) / 1000, ports, listeners };
}

process.on(
  'message',
  (request: BrokerRequest) => void answer(request).then((report) => process.send?.(report)),
);
process.on('disconnect', () => process.exit());
