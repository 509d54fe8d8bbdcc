import * as v from 'valibot';
import { switchSetting, wholeSetting } from '../../../input/schemas/settings.ts';

/** Settings of the CloudEvents endpoints: `CONNECTORS_CE_*`. */
export const cloudEventsConfigSchema = v.object({
  enable: switchSetting(
    "Serve KubeMQ's CloudEvents endpoints under `/ce/` when the native REST API is on.",
    true,
  ),
  timeoutSeconds: wholeSetting(
    [1, 3600],
    60,
    'Seconds that a command or query that was sent as a CloudEvent waits for its response.',
  ),
  maxSseIdleSeconds: wholeSetting(
    [1, 86_400],
    300,
    'Seconds without a message after which a subscription over server-sent events is closed.',
  ),
  maxSseConnections: wholeSetting(
    [0],
    0,
    "Maximum number of subscriptions over server-sent events on one node. With 0, only the REST port's limit on connections applies.",
  ),
});

export type CloudEventsConfig = v.InferOutput<typeof cloudEventsConfigSchema>;
