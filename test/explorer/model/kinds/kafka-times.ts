/** Timestamps that senders choose. A client reports any other as `now`. */
export const TIMES = { past: '1700000000123', future: '9000000000123' };
