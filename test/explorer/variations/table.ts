/* What must make no difference to a script's results. The explorer and the comparison both use this table. */
import { Option } from 'commander';
import { randomFrom } from '../../support/harness/random.ts';

/** Neighbouring seeds agree on the variations of the broker, so that they can share one. */
export const SEEDS_PER_BROKER = 24;
const NEVER_REACHED = 10 ** 12;
const MIB = 2 ** 20;

export const USER = { name: 'application', password: 'password-of-the-application' };
export const ADMIN = { name: 'operator', password: 'password-of-the-operator' };
/** The header that gives each message a group of its own. */
export const GROUP_HEADER = 'own-group';

interface Row {
  /** Whether it changes how the broker starts, or a script's steps. */
  readonly changes: 'broker' | 'steps';
  /** The probability that a seed chooses it. */
  readonly share: number;
  /** What a run counts to prove that the variation took effect. */
  readonly effect: string;
  readonly environment?: Readonly<Record<string, string>>;
}

export const VARIATIONS = {
  'ordered-groups': { changes: 'steps', share: 0.3, effect: 'ordered groups were opened' },
  'fair-groups': { changes: 'steps', share: 0.3, effect: 'fair groups were opened' },
  logins: {
    changes: 'broker',
    share: 0.4,
    effect: "of the user's rights were checked",
    environment: {
      AUTHENTICATION_ENABLE: 'true',
      AUTHENTICATION_USERS: JSON.stringify([
        { ...ADMIN, admin: true },
        { ...USER, read: ['*'], write: ['*'], manage: ['*'] },
      ]),
    },
  },
  'storage-quota': {
    changes: 'broker',
    share: 0.4,
    effect: 'sizes were charged to the quota',
    environment: {
      QUOTAS_STORAGE: JSON.stringify([{ name: 'unreached', channels: ['*'], bytes: NEVER_REACHED }]),
    },
  },
  'rate-quota': {
    changes: 'broker',
    share: 0.4,
    effect: 'sends were charged to a rate',
    environment: {
      QUOTAS_CONNECTIONS: '100000',
      QUOTAS_MESSAGES_PER_SECOND: '100000000',
      QUOTAS_BYTES_PER_SECOND: String(NEVER_REACHED),
    },
  },
  pauses: { changes: 'broker', share: 0.5, effect: 'pauses were forced' },
  disk: { changes: 'broker', share: 0.5, effect: 'reads went to the store' },
  'late-settings': { changes: 'steps', share: 0.5, effect: 'settings were changed over a backlog' },
  bursts: { changes: 'steps', share: 0.25, effect: 'further messages were sent' },
  'large-bodies': { changes: 'steps', share: 0.25, effect: 'bodies were enlarged' },
  // Only a power failure, a flood or a slow stop shows what these settings do. README.md names the tests that have those.
  tuning: {
    changes: 'broker',
    share: 0.4,
    effect: 'checks used its memory limit for connections',
    environment: {
      STORE_SYNC: 'interval',
      STORE_SYNC_INTERVAL_MS: '20',
      NATS_COMPRESSION: 'false',
      NATS_MAX_BYTES: String(256 * MIB),
      SHUTDOWN_GRACE_MS: '20000',
      REQUESTS_MEMORY_MAX_BYTES: String(48 * MIB),
      CONNECTIONS_MEMORY_MAX_BYTES: String(96 * MIB),
      CONNECTORS_AMQP_MAX_PENDING_BYTES: '65536',
    },
  },
  'io-threads': {
    changes: 'broker',
    share: 0.4,
    effect: 'connections were served by I/O threads',
    environment: { IO_THREADS: '2' },
  },
} as const satisfies Record<string, Row>;

export type Variation = keyof typeof VARIATIONS;

export const ALL_VARIATIONS = Object.keys(VARIATIONS) as readonly Variation[];

export interface Varied {
  readonly variations?: readonly Variation[] | undefined;
}

/** `true` lets each seed choose. */
export type Choice = true | readonly Variation[];

export function rowOf(variation: Variation): Row {
  return VARIATIONS[variation];
}

export function changesBroker(variation: Variation): boolean {
  return rowOf(variation).changes === 'broker';
}

/** The variations of a seed, among those that its script can have. */
export function chooseVariations(
  seed: number,
  choice: Choice,
  possible: readonly Variation[] = ALL_VARIATIONS,
): Variation[] {
  // The scripts' generators start from the seed itself, and the choice must not follow theirs.
  const ofBroker = randomFrom(~Math.floor(seed / SEEDS_PER_BROKER));
  const ofSteps = randomFrom(seed ^ 0x5bd1e995);
  const chosen = ALL_VARIATIONS.filter((one) =>
    choice === true
      ? (changesBroker(one) ? ofBroker : ofSteps).chance(rowOf(one).share)
      : choice.includes(one),
  ).filter((one) => possible.includes(one));
  if (!chosen.includes('ordered-groups') || !chosen.includes('fair-groups')) return chosen;
  // A queue has only one mode.
  return chosen.filter((one) => one !== (seed % 2 === 0 ? 'fair-groups' : 'ordered-groups'));
}

export function groupModeOf(variations: readonly Variation[]): 'ordered' | 'fair' | undefined {
  if (variations.includes('ordered-groups')) return 'ordered';
  return variations.includes('fair-groups') ? 'fair' : undefined;
}

/** The script without each of its variations in turn, for shrinking. */
export function withoutOneVariation<T extends Varied>(script: T): T[] {
  const { variations = [] } = script;
  return variations.map((one) => ({ ...script, variations: variations.filter((other) => other !== one) }));
}

export function varyOption(): Option {
  return new Option(
    '--vary [variations...]',
    'run each script under these variations, or under those that its seed chooses',
  ).choices(ALL_VARIATIONS);
}
