/** Largest request that carries messages. */
export const MESSAGES_BYTES_MAX = 64 * 1024 * 1024;
/** Most body bytes in one response. A single message is returned whatever its size. */
export const ANSWER_BYTES_MAX = 16 * 1024 * 1024;
/** Longest wait for a message. */
export const WAIT_MS_MAX = 20_000;
/** Most bytes and ranges in one read from a backup. */
export const BACKUP_READ_BYTES_MAX = 1024 * 1024;
export const BACKUP_READ_RANGES_MAX = 2000;
/** A backup that is not used for this long is closed, so that its disk space can be freed. */
export const BACKUP_IDLE_MS = 120_000;
