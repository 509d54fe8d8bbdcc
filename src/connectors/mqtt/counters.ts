export function newCounters() {
  return {
    connects_total: 0,
    refused_connects_total: 0,
    protocol_errors_total: 0,
    keep_alive_timeouts_total: 0,
    published_messages_total: 0,
    refused_messages_total: 0,
    unmatched_messages_total: 0,
    delivered_messages_total: 0,
    dropped_messages_total: 0,
    published_wills_total: 0,
    expired_sessions_total: 0,
  };
}

export type Counters = ReturnType<typeof newCounters>;

/** The totals that only the `$SYS` topics show. */
export class Traffic {
  bytesReceived = 0;
  bytesSent = 0;
  packetsReceived = 0;
  packetsSent = 0;
  publishesReceived = 0;
  payloadBytesReceived = 0;
  payloadBytesSent = 0;
}
