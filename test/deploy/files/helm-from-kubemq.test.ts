// The values that `polymq import` makes of a KubemqCluster must fit the chart.
import { expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { polymq, written } from '../../clients/import/rig.ts';
import { chartRenderer, helm, OPEN } from '../../support/deploy-files/chart.ts';

const { render } = chartRenderer(OPEN);

const exposed = (nodePort: number) => ({ enabled: true, expose: 'NodePort', nodePort });

it.skipIf(helm === undefined).each([1, 3])(
  'renders the values for %i replicas with every listener',
  async (replicas) => {
    const spec = {
      replicas,
      volume: { size: '5Gi', storageClass: 'fast' },
      podDisruptionBudget: { enabled: true },
      terminationGracePeriodSeconds: 90,
      api: { port: 8181, expose: 'LoadBalancer' },
      grpc: { expose: 'NodePort', nodePort: 32_000, bodyLimit: 10_000_000 },
      rest: { expose: 'NodePort' },
      aws: { ...exposed(32_001), credentialsData: '{"accessKeyId":"shop","secretAccessKey":"secret"}' },
      gcp: { ...exposed(32_002), port: 8086 },
      amqp: { ...exposed(32_003), tlsPort: 5771 },
      amqp10: { enabled: true },
      mqtt: { ...exposed(32_004), wsPort: 8084, wsNodePort: 32_005 },
      stomp: exposed(32_006),
      kafka: { enabled: true, advertisedHost: 'kafka.invalid' },
    };
    const { out } = await polymq([
      'import',
      written({ 'cluster.yaml': stringify({ kind: 'KubemqCluster', spec }) }),
    ]);
    const secret = { CONNECTORS_AWS_CREDENTIALS_DATA: spec.aws.credentialsData };
    const { config, manifests } = render(parse(out) as object, { 'kubemq-polymq': secret });
    expect(await config()).toMatchObject({
      api: { port: 8181 },
      grpc: { enable: true, bodyLimit: 10_000_000 },
      connectors: {
        aws: { credentials: [{ accessKeyId: 'shop' }] },
        pubSub: { port: 8086 },
        amqp10: { enable: true, defaultDialect: 'kubemq' },
        mqtt: { mapping: 'kubemq', wsPort: 8084 },
        kafka: { advertisedHost: 'kafka.invalid' },
        serviceBus: { enable: false },
      },
    });
    expect(JSON.stringify(manifests).match(/"nodePort":3200\d/g)).toHaveLength(7);
  },
);
