import * as v from 'valibot';
import { LIVE_LIMITS } from '../../core/live/limits.ts';
import {
  declarationsSetting,
  inDev,
  portSetting,
  switchSetting,
  wholeSetting,
} from '../../input/schemas/settings.ts';
import { filledText, structure } from '../../input/schemas/shapes.ts';

export const channelDefinition = structure({ name: filledText });

/** The native channels in the configuration, for gRPC and REST alike. */
export const declaredChannelsSchema = v.object({
  queues: declarationsSetting(
    channelDefinition,
    'The declared native queues. Each is a name, or has `name`.',
  ),
  logs: declarationsSetting(
    channelDefinition,
    'The declared Events Store channels. Each is a name, or has `name`.',
  ),
});

export type DeclaredChannels = v.InferOutput<typeof declaredChannelsSchema>;

/** Settings of the native gRPC API: `GRPC_*`. */
export const nativeConfigSchema = v.object({
  enable: inDev(
    switchSetting("Serve the native gRPC API, which is KubeMQ's (service `kubemq.kubemq`)."),
    true,
  ),
  port: portSetting(50_000, 'Port of the native gRPC API.'),
  bodyLimit: wholeSetting(
    [1024, 1024 * 1024 * 1024],
    100 * 1024 * 1024,
    'Maximum size of a request in bytes. Larger requests fail with INVALID_ARGUMENT.',
  ),
  subBuffSize: subBuffSize(),
});

/** The same for every transport. */
export function subBuffSize() {
  return wholeSetting(
    [1, LIVE_LIMITS.waitingMessagesMax],
    LIVE_LIMITS.bufferMessages,
    'Number of events, commands and queries that are always buffered for a slow subscriber. More are buffered only ' +
      'while the subscriber keeps reading.',
  );
}

export type NativeConfig = v.InferOutput<typeof nativeConfigSchema>;
