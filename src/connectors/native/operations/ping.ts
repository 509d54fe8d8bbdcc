import type { NativeService } from '../service.ts';

/**
 * The KubeMQ version that Ping reports. Version 3 SDKs warn about anything below 3.0. Polymq's own
 * version follows as build metadata.
 */
const API_VERSION = '3.0.0';

/** Ping returns the host, version and uptime. It needs no credentials. */
export async function ping(service: NativeService): Promise<{
  host: string;
  version: string;
  serverStartTime: number;
  serverUpTimeSeconds: number;
}> {
  return {
    host: service.hostName,
    version: `${API_VERSION}+polymq.${service.version}`,
    serverStartTime: Math.floor(service.startedAt / 1000),
    serverUpTimeSeconds: Math.floor((service.clock.now() - service.startedAt) / 1000),
  };
}
