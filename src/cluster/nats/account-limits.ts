// Compares what a cluster needs with the JetStream limits of its NATS account, so that a node is refused at start and not later.
import { BrokerError } from '../../core/errors.ts';

/** The size limit of the key-value bucket in an account that requires one. It holds one small record for each node and partition. */
export const BUCKET_BYTES = 8 << 20;

/** The part of JetStream's account information that is used here. A limit of -1 means unlimited. */
export interface AccountTier {
  readonly storage: number;
  readonly reserved_storage?: number;
  readonly streams: number;
  readonly limits: {
    readonly max_storage: number;
    readonly max_streams: number;
    readonly storage_max_stream_bytes: number;
    /** A boolean, which the client's type for tiers declares as a number. */
    readonly max_bytes_required: boolean | number;
  };
}

export interface AccountInfo extends AccountTier {
  /** Limits by replica count, under the names `R1`, `R3` and so on. They replace the account's own limits. */
  readonly tiers?: Readonly<Partial<Record<string, AccountTier>>>;
}

export interface ClusterNeeds {
  readonly replicas: number;
  /** `NATS_MAX_BYTES`; 0 when it is not set. */
  readonly maxBytes: number;
  /** How many streams of each kind do not exist yet. */
  readonly missing: { readonly buckets: number; readonly journals: number; readonly checkpoints: number };
}

/** The `max_bytes` of streams that are created; undefined for none. */
export interface StreamSizes {
  readonly bucket: number | undefined;
  readonly journal: number | undefined;
  readonly checkpoints: number | undefined;
}

/** The account's storage in bytes of one replica. */
export interface AccountStorage {
  readonly limitBytes: number;
  readonly freeBytes: number;
}

/** Undefined when the account has no storage limit for streams with that many replicas. */
export function storageOf(account: AccountInfo, replicas: number): AccountStorage | undefined {
  const tier = tierOf(account, replicas);
  if (tier === undefined || tier.limits.max_storage < 0) return undefined;
  // Usage always counts every replica.
  const limitBytes = Math.floor(tier.limits.max_storage / copiesCounted(account, replicas));
  return { limitBytes, freeBytes: Math.max(0, limitBytes - Math.ceil(tier.storage / replicas)) };
}

/** Returns the sizes for new streams. Throws `precondition` when the account has no room for the missing streams. */
export function planStreams(account: AccountInfo, needs: ClusterNeeds): StreamSizes {
  const { replicas, maxBytes, missing } = needs;
  const tier = tierOf(account, replicas);
  const journal = maxBytes > 0 ? maxBytes : undefined;
  const perStream = tier?.limits.storage_max_stream_bytes ?? 0;
  const sizes =
    tier?.limits.max_bytes_required === true
      ? {
          bucket: Math.min(BUCKET_BYTES, perStream > 0 ? perStream : Infinity),
          journal,
          checkpoints: journal,
        }
      : { bucket: undefined, journal, checkpoints: undefined };
  // Streams that exist are opened as they are, whatever the limits have become.
  if (missing.buckets + missing.journals + missing.checkpoints === 0) return sizes;
  if (tier === undefined) {
    const names = Object.keys(account.tiers ?? {}).sort();
    throw refusal(
      `has no limits for streams with ${replicas} replicas (tier R${replicas}), only for ${names.join(', ')}. Change NATS_REPLICAS, or add that tier to the account`,
    );
  }
  requireStreams(tier, needs);
  requireStorage(tier, needs, sizes, copiesCounted(account, replicas));
  return sizes;
}

function requireStreams({ streams, limits }: AccountTier, { missing }: ClusterNeeds): void {
  const wanted = missing.buckets + missing.journals + missing.checkpoints;
  if (limits.max_streams <= 0 || streams + wanted <= limits.max_streams) return;
  throw refusal(
    `allows ${limits.max_streams} streams and has ${streams}, but this cluster needs ${wanted} more (two for each partition, and one for the leases). ` +
      `Raise max_streams to ${streams + wanted}, or lower NATS_PARTITIONS for a new cluster`,
  );
}

function requireStorage(tier: AccountTier, needs: ClusterNeeds, sizes: StreamSizes, copies: number): void {
  const { max_storage: maxStorage, storage_max_stream_bytes: perStream } = tier.limits;
  const isSizeRequired = tier.limits.max_bytes_required === true;
  const { maxBytes, missing } = needs;
  if (maxStorage === 0) throw refusal('allows no file storage. Raise its max_file');
  const sized = missing.journals + (isSizeRequired ? missing.checkpoints : 0);
  if (sized === 0) return;
  const unreserved = maxStorage < 0 ? Infinity : (maxStorage - (tier.reserved_storage ?? 0)) / copies;
  const share = Math.max(0, Math.floor((unreserved - missing.buckets * (sizes.bucket ?? 0)) / sized));
  const largest = Math.min(share, perStream > 0 ? perStream : Infinity);
  if (largest === 0 && (maxBytes > 0 || isSizeRequired))
    throw refusal(`has no storage left to reserve for ${sized} more streams. Raise its max_file`);
  if (isSizeRequired && maxBytes === 0) {
    const bound = largest === Infinity ? '' : `, at most ${largest}`;
    throw refusal(`requires a size limit on every stream (max_bytes_required). Set NATS_MAX_BYTES${bound}`);
  }
  if (maxBytes <= largest) return;
  throw refusal(
    largest === perStream
      ? `allows ${perStream} bytes for each stream. Lower NATS_MAX_BYTES to that, or raise disk_max_stream_bytes`
      : `cannot reserve ${maxBytes} bytes for each of ${sized} streams with ${needs.replicas} replicas. Lower NATS_MAX_BYTES to ${largest}, or raise the account's max_file`,
  );
}

function isTiered(account: AccountInfo): boolean {
  return Object.keys(account.tiers ?? {}).length > 0;
}

function tierOf(account: AccountInfo, replicas: number): AccountTier | undefined {
  return isTiered(account) ? account.tiers?.[`R${replicas}`] : account;
}

/** A tier's storage limit is for one replica, while an account's own limit is for all replicas together. */
function copiesCounted(account: AccountInfo, replicas: number): number {
  return isTiered(account) ? 1 : replicas;
}

function refusal(reason: string): BrokerError {
  return new BrokerError('precondition', `The NATS account ${reason}`);
}
