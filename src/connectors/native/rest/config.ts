import * as v from 'valibot';
import {
  commaListSetting,
  inDev,
  portSetting,
  switchSetting,
  wholeSetting,
} from '../../../input/schemas/settings.ts';
import { subBuffSize } from '../config.ts';
import { writtenAs } from '../../../input/files/form.ts';

/** Settings of the REST and WebSocket API: `REST_*`. */
export const restConfigSchema = v.object({
  enable: inDev(switchSetting("Serve the native REST and WebSocket API, which is KubeMQ's."), true),
  port: portSetting(9090, 'Port of the native REST and WebSocket API.'),
  bodyLimit: wholeSetting(
    [1024, 1024 * 1024 * 1024],
    140 * 1024 * 1024,
    'Maximum size of a request or a WebSocket message in bytes. Base64 makes message bodies a third larger.',
  ),
  subBuffSize: subBuffSize(),
  corsAllowOrigins: v.pipe(
    v.optional(writtenAs(v.string(), 'comma-list')),
    v.description(
      'Comma-separated origins whose web pages may call the REST API (CORS), besides `BROWSER_ALLOWED_ORIGINS`. If it is not set, pages on ' +
        '`localhost` may too, as on every port. `*` allows all; an empty value in the file allows none. `auto` allows all, but on a loopback address only pages from `localhost`.',
    ),
  ),
  corsAllowMethods: commaListSetting(
    v.string(),
    'GET,POST',
    'Comma-separated HTTP methods allowed in cross-origin requests.',
  ),
  corsAllowHeaders: commaListSetting(
    v.string(),
    '',
    'Comma-separated headers allowed in cross-origin requests. When empty, all headers that the browser asks for are ' +
      'allowed.',
  ),
  corsExposeHeaders: commaListSetting(
    v.string(),
    '',
    'Comma-separated response headers that cross-origin pages may read.',
  ),
  corsAllowCredentials: switchSetting('Allow credentials in cross-origin requests.'),
  corsMaxAge: wholeSetting(
    [0, 86_400],
    0,
    'Seconds that browsers may cache the answer to a CORS preflight request.',
  ),
});

export type RestConfig = v.InferOutput<typeof restConfigSchema>;
