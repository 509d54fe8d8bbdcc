import * as v from 'valibot';
import { inDev, wholeSetting } from '../../input/schemas/settings.ts';
import { whole } from '../../input/schemas/shapes.ts';

const IO_THREADS_MAX = 16;

export const requestSettings = v.object({
  memoryMaxBytes: wholeSetting(
    [0],
    0,
    'Bytes of memory that partly received request bodies may take, on all ports together. Above it, requests get a ' +
      'retryable error and AMQP publishers wait. One request of any legal size always fits. 0 means an eighth of the ' +
      "machine's or container's memory, at most 256 MiB.",
  ),
});

export const connectionSettings = v.object({
  memoryMaxBytes: wholeSetting(
    [0],
    0,
    'Bytes of memory that all connections together may hold in unsent output, unsettled messages and open transactions. ' +
      'Above half of it, a client gets more only when it has read what it has. Above all of it, the largest stalled connections are closed. ' +
      "0 means a sixteenth of the machine's or container's memory, at most 512 MiB.",
  ),
});

export const ioSettings = v.object({
  threads: inDev(
    v.pipe(
      v.optional(whole(0, IO_THREADS_MAX)),
      v.description(
        'Threads that encrypt and move bytes for the main thread. 0 turns them off. If it is not set, they start when 128 connections are open: ' +
          "one for each core beyond two, and at most three. A container's CPU limit counts, and with less than 1 GiB of memory there are fewer.",
      ),
    ),
    0,
  ),
});
