import { sns } from '../../support/uniform-clients/sns.ts';
import { sqs } from '../../support/uniform-clients/sqs.ts';
import { LEASE_MS, using } from './client.ts';
import type { Driver } from './driver.ts';
import { answerTo, LARGE_BYTES, postNested } from './raw.ts';

export const sqsDriver: Driver = {
  ...using(sqs),
  name: 'SQS',
  connector: 'aws',
  kind: 'sqs-queue',
  type: 'SQS queue',
  declare: (name) => ({ connectors: { aws: { queues: [name] } } }),
  loginSettings: (logins) => ({
    CONNECTORS_AWS_CREDENTIALS: logins.map(({ user, token }) => `${user}=${token}`).join(),
  }),
  errors: {
    unauthenticated: /security token included in the request is invalid|signature/,
    forbidden: /not authorized|denied/,
    unavailable: /injected|unavailable/i,
    tooLarge: /must be shorter than \d+ bytes|too long/,
  },
  tooLarge: { bytes: 1024 * 1024 + 1 },
  largeRequest: {
    begin: (port) =>
      answerTo(
        port,
        `POST / HTTP/1.1\r\nHost: localhost\r\nX-Amz-Target: AmazonSQS.SendMessage\r\n` +
          `Content-Type: application/x-amz-json-1.0\r\nContent-Length: ${LARGE_BYTES}\r\n\r\n`,
        /\r\n\r\n/,
      ),
    refusal: /^HTTP\/1.1 403 /,
  },
  nesting: {
    send: (portOf, depth) =>
      postNested(portOf('aws'), '/', depth, {
        'content-type': 'application/x-amz-json-1.0',
        'x-amz-target': 'AmazonSQS.ListQueues',
      }),
    refusal: /nest|deep/i,
  },
  connectionsVariable: 'CONNECTORS_AWS_CONNECTIONS_MAX',
  addressVariable: 'AWS_ENDPOINT_URL',
  leaseMs: LEASE_MS,
  tagOf: (colour) => ['sqs_attr_colour', `String|${colour}`],
};

export const snsDriver: Driver = {
  ...sqsDriver,
  ...using(sns),
  name: 'SNS to SQS',
  entryOf: (name) => `sns.${name}`,
  unmatchedEvent: 'filtered',
  declare: (name) => {
    const subscriptions = [{ queue: name, attributes: { RawMessageDelivery: true } }];
    return { connectors: { aws: { queues: [name], topics: [{ name, subscriptions }] } } };
  },
};
