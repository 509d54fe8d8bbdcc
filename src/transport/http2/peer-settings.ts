import { uint32 } from './frames.ts';
import {
  ConnectionError,
  DEFAULT_FRAME_BYTES,
  ErrorCode,
  FRAME_BYTES_MAX,
  Setting,
  WINDOW_BYTES_MAX,
} from './protocol.ts';

const SETTING_BYTES = 6;

/** The initial value of SETTINGS_HEADER_TABLE_SIZE. */
const DEFAULT_HEADER_TABLE_BYTES = 4096;

/**
 * The peer's settings that affect this server. MAX_FRAME_SIZE does not, because it sends only frames of the default
 * size.
 */
export interface PeerSettings {
  /** The new initial window of streams, or undefined if it is unchanged. */
  readonly windowBytes: number | undefined;
  readonly lowersHeaderTable: boolean;
}

/** Reads a SETTINGS payload (RFC 9113, section 6.5). */
export function readSettings(payload: Buffer): PeerSettings {
  if (payload.length % SETTING_BYTES !== 0)
    throw new ConnectionError(ErrorCode.frameSizeError, 'SETTINGS length is not a multiple of 6');
  let windowBytes: number | undefined;
  let lowersHeaderTable = false;
  for (let at = 0; at < payload.length; at += SETTING_BYTES) {
    const value = uint32(payload, at + 2);
    switch (payload.readUInt16BE(at)) {
      case Setting.headerTableSize:
        if (value < DEFAULT_HEADER_TABLE_BYTES) lowersHeaderTable = true;
        break;
      case Setting.enablePush:
        if (value > 1) throw new ConnectionError(ErrorCode.protocolError, 'ENABLE_PUSH is neither 0 nor 1');
        break;
      case Setting.initialWindowSize:
        if (value > WINDOW_BYTES_MAX) {
          throw new ConnectionError(ErrorCode.flowControlError, 'INITIAL_WINDOW_SIZE too large');
        }
        windowBytes = value;
        break;
      case Setting.maxFrameSize:
        if (value < DEFAULT_FRAME_BYTES || value > FRAME_BYTES_MAX) {
          throw new ConnectionError(ErrorCode.protocolError, 'MAX_FRAME_SIZE out of bounds');
        }
        break;
    }
  }
  return { windowBytes, lowersHeaderTable };
}
