import * as v from 'valibot';
import { wholeSetting } from '../../input/schemas/settings.js';

/** With `REQUESTS_MEMORY_MAX_BYTES=0`, the budget is this part of the process's memory, up to this many bytes. */
export const AUTOMATIC_REQUEST_MEMORY = { part: 1 / 8, bytesMax: 256 * 1024 * 1024 } as const;

export const requestSettings = v.object({
  memoryMaxBytes: wholeSetting(
    [0],
    0,
    'Bytes of memory that partly received request bodies may take, on all ports together. Above it, requests get a ' +
      'retryable error and AMQP publishers wait. One request of any legal size always fits. 0 means an eighth of the ' +
      "machine's or container's memory, at most 256 MiB.",
  ),
});
