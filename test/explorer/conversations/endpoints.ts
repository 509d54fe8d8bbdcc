/* What an HTTP endpoint gets beside the message: tokens, signatures and a pace. */
import { createPublicKey, verify, type JsonWebKey } from 'node:crypto';
import { arnOf } from '../../support/uniform-clients/aws.ts';
import { eventBridge } from '../../support/uniform-clients/eventbridge.ts';
import { pubSub } from '../../support/uniform-clients/pubsub.ts';
import { sns } from '../../support/uniform-clients/sns.ts';
import { confirmSubscription } from '../clients/aws.ts';
import { check, fields, messages, setting, words, type Conversation, type Talk } from './talk.ts';

const download = async (t: Talk, listener: string, path: string): Promise<string> =>
  (await fetch(`http://127.0.0.1:${t.world.broker.port(listener)}${path}`)).text();

async function oauth(t: Talk): Promise<void> {
  const { name } = t;
  const client = await t.world.connect(eventBridge);
  t.world.webhooks.answers.set(
    'token',
    Array(10).fill(() => ({ access_token: 'granted' })),
  );
  await t.define('eventbridge-destination', {
    name,
    url: await t.urlOf(name),
    ratePerSecond: 5,
    auth: {
      oauth: { url: await t.urlOf('token'), clientId: 'id', clientSecret: 'secret', body: { scope: 'all' } },
    },
  });
  const bus = await t.define('eventbridge-bus', { name });
  await t.define('eventbridge-rule', {
    name,
    bus,
    pattern: { source: ['rig'] },
    targets: [{ apiDestination: name }],
  });
  const start = performance.now();
  await client.put(bus, words('{} {} {} {}'));
  const last = (await t.requests(name, 4))[3]!;
  check('The token', last.headers.authorization, 'Bearer granted');
  // A slow machine can only make it later.
  check('The fourth request has waited for its turn', last.at - start > 500, true);
  const { body, headers } = (await t.requests('token', 1))[0]!;
  check(
    'The request for a token',
    [new URLSearchParams(String(body)).get('scope'), headers.authorization],
    ['all', `Basic ${btoa('id:secret')}`],
  );
}

async function signatures(t: Talk): Promise<void> {
  const client = await t.world.connect(sns);
  for (const [SignatureVersion, hash] of Object.entries({ 1: 'sha1', 2: 'sha256' })) {
    const name = await t.define('sns-topic', { name: t.name + hash, attributes: { SignatureVersion } });
    await t.world.broker.api('POST', '/resources/sns-subscription', {
      topic: name,
      url: await t.urlOf(name),
    });
    await client.send(name, messages('unconfirmed'));
    await confirmSubscription(t.world, { name, from: name });
    await client.sns.publish({ TopicArn: arnOf('sns', name), Message: 'a', Subject: 'paid' });
    const got = await t.posted<Record<string, string>>(name);
    check('A notification', got, { ...got, Message: 'a', Subject: 'paid', SignatureVersion });
    const signed = words('Message MessageId Subject Timestamp TopicArn Type').map(
      (one) => `${one}\n${got[one]!}\n`,
    );
    const certificate = await download(t, 'aws', new URL(got['SigningCertURL']!).pathname);
    check(
      'Its signature',
      verify(hash, Buffer.from(signed.join('')), certificate, Buffer.from(got['Signature']!, 'base64')),
      true,
    );
  }
}

async function pushTokens(t: Talk): Promise<void> {
  const { name } = t;
  const oidcToken = { serviceAccountEmail: 'push@example.com', audience: 'shop' };
  await t.define('pubsub-topic', { name });
  await t.define('pubsub-subscription', {
    name,
    topic: name,
    pushConfig: { pushEndpoint: await t.urlOf(`${name}?__GCP_CloudEventsMode`), oidcToken },
  });
  await (await t.world.connect(pubSub)).send(name, messages('a'));
  const { headers, body } = (await t.requests(name, 1))[0]!;
  check('The id of a CloudEvent', headers['ce-id'], JSON.parse(String(body)).message.messageId);
  const [head = '', claims = '', signature = ''] = headers.authorization!.replace('Bearer ', '').split('.');
  const { aud, email } = JSON.parse(Buffer.from(claims, 'base64url').toString());
  check('Claims', { serviceAccountEmail: email, audience: aud }, oidcToken);
  const { keys } = JSON.parse(await download(t, 'gcp', '/oauth2/v3/certs')) as { keys: [JsonWebKey] };
  const key = createPublicKey({ key: keys[0], format: 'jwk' });
  check(
    'The signature',
    verify('sha256', Buffer.from(`${head}.${claims}`), key, Buffer.from(signature, 'base64url')),
    true,
  );
}

export const ENDPOINTS: readonly Conversation[] = [
  setting(oauth, [
    'eventbridge-destination ratePerSecond',
    ...fields('eventbridge-destination auth.oauth.', 'url clientId clientSecret body'),
  ]),
  setting(signatures, ['sns-topic attributes.SignatureVersion']),
  setting(pushTokens, fields('pubsub-subscription pushConfig.oidcToken.', 'serviceAccountEmail audience')),
];
