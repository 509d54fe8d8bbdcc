// `npm run generate -- settings`: writes docs/settings.md, docs/strict-mode.md, the list of KubeMQ's variables, the test kit's types, the NATS settings in docs/reference/own-nats.md and the Helm chart's copies of other files. Tests say when they are out of date.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { formatted } from './formatted.ts';
import { SETTINGS } from '../src/app/settings.ts';
import { configurationPage } from '../src/ops/config/page.ts';
import { chartFiles } from './chart-files.ts';
import { CONFIG_TYPES_FILE, configTypes } from './config-types.ts';
import { KUBEMQ_PAGE_FILE, kubemqPage } from './kubemq-page.ts';
import { NATS_GUIDE_FILE, natsGuide } from './nats-guide.ts';
import { STRICT_NAMES_FILE, STRICT_PAGE_FILE, strictNames, strictPage } from './strict-page.ts';

const file = join(import.meta.dirname, '../docs/settings.md');
writeFileSync(file, await formatted(file, configurationPage(SETTINGS)));
writeFileSync(CONFIG_TYPES_FILE, await configTypes());
writeFileSync(STRICT_PAGE_FILE, await strictPage());
writeFileSync(STRICT_NAMES_FILE, await strictNames());
writeFileSync(KUBEMQ_PAGE_FILE, await kubemqPage());
writeFileSync(NATS_GUIDE_FILE, natsGuide());
for (const [path, text] of chartFiles()) writeFileSync(path, text);
