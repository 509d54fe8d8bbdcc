import * as v from 'valibot';
import {
  choiceSetting,
  commaListSetting,
  devVariable,
  inDev,
  listSetting,
  portSetting,
  setting,
  switchSetting,
  wholeSetting,
  withLogins,
} from '../../input/schemas/settings.ts';
import { filledText, oneOf, structure } from '../../input/schemas/shapes.ts';

export const profileSetting = setting(
  oneOf(['serve', 'dev']),
  'serve',
  'The set of defaults. `dev` is for laptops and CI, and `polymq dev` selects it. See docs/dev.md.',
  { environment: 'POLYMQ_PROFILE' },
);

const host = setting(
  filledText,
  'localhost',
  'Network address that all listeners bind to. `localhost` stands for both `127.0.0.1` and `::1`, and `0.0.0.0` accepts connections from ' +
    'other machines. Any address but a loopback one needs logins, required client certificates or `AUTHENTICATION_ENABLE=false`. ' +
    'In the container images, the default is `0.0.0.0`.',
  // Shells and containers set HOST for themselves, and to the native server it is the node's name.
  { environment: 'POLYMQ_HOST' },
);

// The container image sets POLYMQ_DEV_HOST and POLYMQ_SERVE_HOST, because POLYMQ_HOST would override the configuration file.
export const hostSetting = devVariable(inDev(withLogins(host, '0.0.0.0'), 'localhost'), {
  name: 'POLYMQ_DEV_HOST',
});

export const storeSettings = v.object({
  path: setting(
    filledText,
    './data',
    'Directory where the `disk` engine stores its data. Only one process can use it at a time.',
  ),
  engine: inDev(
    choiceSetting(
      ['disk', 'memory', 'nats'],
      'disk',
      'Where messages are stored. `disk` runs a single node with its data in `STORE_PATH`. `nats` runs a cluster node ' +
        'with its data in NATS JetStream (`NATS_URL`); every node serves clients. `memory` loses everything when the ' +
        'process exits. The `dev` profile uses `disk` if `STORE_PATH` or `PERSISTENCE=1` is set.',
    ),
    'memory',
  ),
  sync: choiceSetting(
    ['always', 'interval'],
    'always',
    'When messages are synced to disk. `always` confirms a durable message only after it is synced. `interval` ' +
      'confirms earlier and syncs every `STORE_SYNC_INTERVAL_MS`, so a power failure can lose the messages of that last ' +
      "interval. In a cluster, NATS's own `sync_interval` decides, and only `interval` lets a node join servers that do not sync every write.",
  ),
  syncIntervalMs: wholeSetting(
    [1, 60_000],
    100,
    'Milliseconds between syncs when `STORE_SYNC` is `interval`.',
  ),
  minFreeBytes: wholeSetting(
    [0],
    256 * 1024 * 1024,
    'When free disk space falls below this many bytes, sends are refused with a retryable error while consumers ' +
      'continue. 0 disables the check.',
  ),
  memoryMaxBytes: wholeSetting(
    [0],
    1024 * 1024 * 1024,
    'When the data held in memory exceeds this many bytes, sends are refused with a retryable error. This counts ' +
      'transient messages, indexes, channels, deduplication ids and resource definitions. 0 means no limit. ' +
      'With less than 4 GiB of memory, or a lower container limit, the default is a quarter of that memory.',
  ),
  maxRetention: wholeSetting(
    [0],
    0,
    'Minutes that a native Events Store channel keeps an event. 0 keeps events forever. Does not affect queues.',
  ),
  maxMessages: wholeSetting(
    [0],
    0,
    'Maximum number of events in one Events Store channel; the oldest are removed first. 0 means no limit.',
  ),
  maxQueueSize: wholeSetting(
    [0],
    0,
    'Maximum bytes in one Events Store channel; the oldest events are removed first. 0 means no limit.',
  ),
});

export const apiSettings = v.object({
  port: portSetting(8080, 'Port of the console, the admin API, the health checks and the metrics.'),
});

export const logSettings = v.object({
  level: choiceSetting(
    ['debug', 'info', 'warn', 'error', 'silent'],
    'info',
    'Lowest severity that is logged.',
  ),
  format: inDev(
    choiceSetting(
      ['auto', 'json', 'pretty'],
      'auto',
      '`pretty` writes readable lines and `json` writes one JSON object per line. `auto` uses `pretty` on a terminal ' +
        'and `json` otherwise.',
    ),
    'pretty',
  ),
  banner: inDev(
    switchSetting(
      'When the broker is ready, print its endpoints, the variables for clients and the lines that Testcontainers waits for, as plain text.',
    ),
    true,
  ),
  relaxedSettings: commaListSetting(
    v.string(),
    '',
    'Comma-separated variable names. The broker warns once when it accepts a request only because of one of these settings. In `dev`, ' +
      'they are the settings that are [more lenient than in `serve`](dev.md#what-serve-would-refuse) and that you have not set.',
  ),
});

export const shutdownSettings = v.object({
  graceMs: wholeSetting(
    [0, 600_000],
    10_000,
    'Milliseconds that requests in progress get to finish after SIGTERM or SIGINT.',
  ),
});

export const aliasesSetting = listSetting(
  structure({ alias: filledText, channel: filledText }),
  'Additional names for channels, so that clients of different protocols can share a queue. As text: `alias=channel,alias=channel`.',
);

export type StoreConfig = v.InferOutput<typeof storeSettings>;
export type LogConfig = v.InferOutput<typeof logSettings>;
