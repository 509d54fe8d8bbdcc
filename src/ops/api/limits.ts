/** Largest request that carries messages. */
export const MESSAGES_BYTES_MAX = 64 * 1024 * 1024;
/** Most body bytes in one response. A single message is returned whatever its size. */
export const ANSWER_BYTES_MAX = 16 * 1024 * 1024;
/** Longest wait for a message. */
export const WAIT_MS_MAX = 20_000;
