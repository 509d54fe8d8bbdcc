import { expect, it, onTestFinished } from 'vitest';
import { SystemClock } from '../../src/base/clock.ts';
import { startServer } from '../support/broker/server.ts';
import { readGolden } from './archive.ts';
import { RELEASES } from './contents.ts';
import { missingFrom, surface, type Load } from './surface.ts';

const CHANGED_ON_PURPOSE = [
  // Without logins, the broker listens on loopback, and only an explicit `false` allows another address.
  'setting host = "0.0.0.0"',
  'setting authentication.enable = false',
  // Both are on by default when clients log in.
  'setting authentication.oidc.separateUsers = false',
  'setting authorization.isolateUsers = false',
  // Loopback is called by default only by a broker that listens only there.
  'setting connectors.amqp.shovelAllow = "public,private,loopback"',
  'setting connectors.aws.webhookAllow = "public,private,loopback"',
  'setting connectors.pubSub.pushAllow = "public,private,loopback"',
  // The REST port has the other ports' rule for web pages.
  'setting rest.corsAllowOrigins = "auto"',
  'setting rest.corsAllowOrigins = "*"',
  // Raised, so that a home automation client can subscribe to each of its devices.
  'setting connectors.mqtt.maxSubscriptions = 1000',
  // These rules always hold. STRICT_POINTS still takes their names.
  'strict point inapplicable-fault',
  'strict point ineffective-fault',
  'strict point mqtt-system-topic',
  'strict point servicebus-scheduled-duplicate',
  'strict point text-without-schema',
  'strict point unknown-channel',
  'strict point untraced-property',
];

/** The machine's clock, which a test can set ahead. */
class OffsetClock extends SystemClock {
  offsetMs = 0;

  override now() {
    return super.now() + this.offsetMs;
  }
}

it('keeps every export, setting, default, command, flag, strict point, route, JSON field and metric of each release', async () => {
  const amqp = { managementEnable: true, managementPort: 0 };
  const clock = new OffsetClock();
  const broker = await startServer({ alone: true, clock, config: { connectors: { amqp } } });
  onTestFinished(() => broker.stop());
  // `/ping` leaves out an uptime of 0 seconds.
  clock.offsetMs = 1_000;
  const load: Load = (path) => import(/* @vite-ignore */ `../../src/${path}.ts`);
  const now = await surface(load, (listener) => broker.address(listener).port);
  const released = RELEASES.flatMap((release) => readGolden(`${release}/surface`));
  expect(new Set(missingFrom(now, released))).toEqual(new Set(CHANGED_ON_PURPOSE));
});
