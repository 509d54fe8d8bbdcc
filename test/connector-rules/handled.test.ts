import { useBroker } from './support/brokers.ts';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { RunningBroker } from '../../src/app/start.ts';
import { SystemClock } from '../../src/base/clock.ts';
import { inputOf } from '../../src/transport/net/connection-input.ts';
import { TestAuthority } from '../support/harness/certificates.ts';
import { thinned } from '../support/harness/switches.ts';
import { DRIVERS } from './drivers/index.ts';
import { depthOf, openQueue } from './support/clients.ts';
import { HASTY_SENDERS, type HastySender } from './support/hasty-senders.ts';
import { ENDINGS, startRelay, type Ending } from './support/relay.ts';

const RATE = 20;
/** More than a quota lets through at once. */
const MESSAGES = RATE + 4;

/** While it is stopped, no quota recovers, and the timers that are set meanwhile wait. */
class StoppableClock extends SystemClock {
  #aheadMs = 0;
  #stop: { readonly at: number; readonly ended: Promise<void> } | undefined;

  override now() {
    return this.#stop?.at ?? super.now() + this.#aheadMs;
  }

  override after(ms: number, run: () => void) {
    const ended = this.#stop?.ended;
    return super.after(ms, ended === undefined ? run : () => void ended.then(run));
  }

  /** Lets every quota recover first. Returns the function that starts the clock again. */
  stop(): () => void {
    this.#aheadMs += 2_000;
    const { promise: ended, resolve } = Promise.withResolvers<undefined>();
    this.#stop = { at: this.now(), ended };
    const restart = () => {
      this.#stop = undefined;
      resolve(undefined);
    };
    onTestFinished(restart);
    return restart;
  }
}

async function openSender(broker: RunningBroker, sender: HastySender, authority: string | undefined) {
  const driver = DRIVERS.find(({ name }) => name === sender.driver)!;
  const { client, name, channel } = await openQueue(driver, broker, { authority });
  if (sender.acknowledges) for (let i = 0; i < MESSAGES; i++) await client.send(name, 'job', 'red');
  const listener = sender.listener ?? (authority && driver.tlsListener) ?? driver.listener;
  const relay = await startRelay({ ...sender, port: broker.address(listener).port, authority });
  const send = await sender.open(relay.port, name, MESSAGES);
  const depth = () => depthOf(broker, sender.channelOf?.(name) ?? channel) ?? 0;
  const handled = () => (sender.acknowledges ? MESSAGES - depth() : depth());
  return {
    relay,
    handled,
    /** Each message becomes a chunk of its own in the broker's buffers. */
    sendAndEnd: async (ending: Ending) => {
      for (let sent = 0; sent < MESSAGES; sent++) {
        send();
        await relay.read();
      }
      expect(handled()).toBeLessThan(MESSAGES);
      await relay.end(ending);
    },
  };
}

const issuer = await TestAuthority.create();
const server = await issuer.server();
const SETTINGS = { CONNECTORS_AMQP_WEB_SOCKET_ENABLE: 'true' };
const TLS = { SECURITY_CERT_DATA: server.certificate, SECURITY_KEY_DATA: server.key };
const SENDERS = Object.entries(HASTY_SENDERS);

describe('What was read is handled, although the socket was paused', () => {
  const broker = useBroker(SETTINGS);

  describe.each(SENDERS.map((one, row) => [...one, row] as const))('%s', (_, sender, row) => {
    it.each(['resets', ...thinned(ENDINGS.slice(1), 2, row)] as const)('when it %s', async (ending) => {
      const { relay, handled, sendAndEnd } = await openSender(broker(), sender, undefined);
      const input = inputOf(relay.brokerEnd);
      input.set('bulk-input', true);
      await sendAndEnd(ending);
      input.set('bulk-input', false);
      await expect.poll(handled, { timeout: 5_000, interval: 5 }).toBe(MESSAGES);
    });
  });
});

describe.each([
  ['without', {}, undefined, 0],
  ['with', TLS, issuer.certificate, 1],
])('What was read is handled, although a quota held it up, %s TLS', (_title, tls, authority, column) => {
  const clock = new StoppableClock();
  const broker = useBroker({ ...SETTINGS, ...tls, QUOTAS_MESSAGES_PER_SECOND: `${RATE}` }, { clock });
  const senders = SENDERS.filter(([, { passesQuota }]) => passesQuota === undefined);

  describe.each(senders.map((one, row) => [...one, row] as const))('%s', (_, sender, row) => {
    it.each(thinned(ENDINGS, 3, row + column))('when it %s', async (ending) => {
      const { handled, sendAndEnd } = await openSender(broker(), sender, authority);
      const restart = clock.stop();
      await sendAndEnd(ending);
      restart();
      await expect.poll(handled, { timeout: 5_000, interval: 5 }).toBe(MESSAGES);
    });
  });
});
