// Clients that make the broker hold memory.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Case, Kind, Scene } from '../case.ts';
import { inParallel, times } from '../clients.ts';
import { HTTP_TARGETS } from '../hoarding/http-targets.ts';
import { throughRelay } from '../hoarding/relay.ts';
import { SESSION_TARGETS } from '../hoarding/session-targets.ts';
import { ignore, type Send, type Target } from '../hoarding/target.ts';

/** More than any handshake, and less than one message. */
const READ_BYTES = 32 * 1024;
const POLL_MS = 10;
const SEND_ATTEMPTS = 100;

/** Prepares, and returns the misbehaviour itself. */
type Hoard = (scene: Scene, target: Target, name: string) => Promise<() => Promise<unknown>>;

async function waitUntil(isDone: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await isDone())) await sleep(POLL_MS);
}

/** Beside a flood, large messages get retryable errors. */
async function sendPatiently(send: Send, attempts = SEND_ATTEMPTS): Promise<unknown> {
  return send().catch((error: unknown) => {
    if (attempts === 1) throw error;
    return sleep(POLL_MS).then(() => sendPatiently(send, attempts - 1));
  });
}

function consumes(readBytes: number): Hoard {
  return async (scene, { listener, isLive, openSender, consume }, name) => {
    const send = await openSender(await throughRelay(scene, listener), name);
    const relayed = await throughRelay(scene, listener, readBytes);
    const fill = (): Promise<void> =>
      inParallel(scene.size(isLive ? 400 : 600, 30), isLive ? 16 : 2, () => sendPatiently(send));
    if (!isLive) await fill();
    return async () => {
      await Promise.all(times(scene.size(24, 2), async () => consume?.(relayed, name)));
      if (isLive) await fill();
      await waitUntil(() => relayed.mostBytesRead() > READ_BYTES);
      await sleep(scene.size(4000, 0));
    };
  };
}

/** The broker may refuse, block or disconnect these senders, so none is awaited. */
function sends(opener: 'openSender' | 'openTransaction', width: number): Hoard {
  return async (scene, target, name) => {
    const relayed = await throughRelay(scene, target.listener);
    const senders = await Promise.all(times(scene.size(12, 2), async () => target[opener]?.(relayed, name)));
    let isOver = false;
    let taken = 0;
    const keepSending = async (send: Send | undefined): Promise<void> => {
      for (let left = scene.size(480, 32) / width; left > 0 && !isOver; left--, taken++) await send?.();
    };
    return async () => {
      const loops = senders.flatMap((send) => times(width, () => keepSending(send).catch(ignore)));
      await waitUntil(() => taken > 0);
      await Promise.race([Promise.all(loops), sleep(4000, undefined, { ref: false })]);
      isOver = true;
    };
  };
}

const TARGETS = [...SESSION_TARGETS, ...HTTP_TARGETS];
const HOARDS_BY_KIND: readonly (readonly [Kind, Hoard, (target: Target) => boolean])[] = [
  ['stops-reading', consumes(READ_BYTES), ({ consume }) => consume !== undefined],
  [
    'never-settles',
    consumes(Infinity),
    ({ consume, isLive, variant }) => consume !== undefined && (!isLive || variant === 'qos1'),
  ],
  ['floods', sends('openSender', 16), ({ variant }) => [undefined, 'transient', 'qos1'].includes(variant)],
  ['open-transactions', sends('openTransaction', 1), ({ openTransaction }) => openTransaction !== undefined],
];
const PLANS = HOARDS_BY_KIND.flatMap(([kind, hoard, applies]) =>
  TARGETS.filter(applies).map((target) => ({ kind, hoard, target })),
);

let serial = 0;

async function runTogether(scene: Scene, plans: typeof PLANS): Promise<void> {
  const preparing = plans.map(async ({ hoard, target }) => {
    const name = `hoard-${target.protocol}-${serial++}`;
    await target.create?.(scene, name);
    return hoard(scene, target, name);
  });
  const starts = await Promise.all(preparing);
  await scene.step('misbehave');
  await Promise.all(starts.map((start) => start()));
  const limitBytes = await scene.metric('memory_limit_bytes{part="connections"}');
  await waitUntil(async () => (await scene.metric('memory_used_bytes{part="connections"}')) <= limitBytes);
}

export const HOARDS: readonly Case[] = [
  ...PLANS.map((plan): Case => {
    const { protocol, variant } = plan.target;
    return {
      protocol,
      kind: plan.kind,
      isInMix: true,
      ...(variant !== undefined && { variant }),
      run: (scene) => runTogether(scene, [plan]),
    };
  }),
  {
    protocol: 'aws',
    kind: 'mix',
    run: (scene) => runTogether({ ...scene, size: (full, small) => scene.size(full / 2, small / 2) }, PLANS),
  },
];
