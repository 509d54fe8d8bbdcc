import * as v from 'valibot';
import {
  choiceSetting,
  listSetting,
  portSetting,
  setting,
  wholeSetting,
} from '../../connectors/kit/shapes/settings.js';
import { filledText, structure } from '../../connectors/kit/shapes/shapes.js';

export const hostSetting = setting(filledText, '0.0.0.0', 'Address that every listener binds to.', {
  // Shells and containers set HOST for themselves, and to the native server it is the node's name.
  environment: 'POLYMQ_HOST',
});

export const storeSettings = v.object({
  path: setting(filledText, './data', 'Directory of the store. One process at a time.'),
  engine: choiceSetting(
    ['disk', 'memory', 'nats'],
    'disk',
    '`disk` keeps everything in `STORE_PATH`; `nats` in JetStream (`NATS_URL`), for several nodes of which one serves; ' +
      '`memory` keeps nothing after the process ends.',
  ),
  sync: choiceSetting(
    ['always', 'interval'],
    'always',
    '`always`: a send is confirmed when the disk has it. `interval`: confirmed at once, synced every ' +
      '`STORE_SYNC_INTERVAL_MS`; a power cut may lose that much.',
  ),
  syncIntervalMs: wholeSetting([1, 60_000], 100, 'Time between syncs when `STORE_SYNC` is `interval`.'),
  minFreeBytes: wholeSetting(
    [0],
    256 * 1024 * 1024,
    'Below this much free disk, sends are refused with a retryable answer; consuming goes on. 0 = never.',
  ),
  memoryMaxBytes: wholeSetting(
    [0],
    1024 * 1024 * 1024,
    'Likewise when what stays in memory is more: transient messages, tables, channels, ids of dedup windows, the registry. 0 = no bound.',
  ),
  maxRetention: wholeSetting(
    [0],
    0,
    'Minutes that a native Events Store channel keeps an event; 0 = for ever. Queues are not touched.',
  ),
  maxMessages: wholeSetting([0], 0, 'Events that one such channel keeps, the newest; 0 = no bound.'),
  maxQueueSize: wholeSetting([0], 0, 'Bytes that one such channel keeps; 0 = no bound.'),
});

export const apiSettings = v.object({
  port: portSetting(8080, 'Port of health, metrics and the admin API.'),
});

export const logSettings = v.object({
  level: choiceSetting(
    ['debug', 'info', 'warn', 'error', 'silent'],
    'info',
    'Least important lines that are written.',
  ),
  format: choiceSetting(
    ['auto', 'json', 'pretty'],
    'auto',
    '`pretty` is for people, `json` for machines; `auto` is pretty on a terminal.',
  ),
});

export const shutdownSettings = v.object({
  graceMs: wholeSetting(
    [0, 600_000],
    10_000,
    'How long running calls may take to end after SIGTERM or SIGINT.',
  ),
});

export const aliasesSetting = listSetting(
  structure({ alias: filledText, channel: filledText }),
  'Names that are other channels, set at every start. As text: `alias=channel,alias=channel`. ' +
    'They are kept in the store; taking one out of here does not remove it (`polymq alias remove` does).',
);

export type StoreConfig = v.InferOutput<typeof storeSettings>;
export type LogConfig = v.InferOutput<typeof logSettings>;
export type AliasConfig = v.InferOutput<typeof aliasesSetting>[number];
