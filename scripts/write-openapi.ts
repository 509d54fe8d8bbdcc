// `npm run generate -- openapi` writes docs/openapi.json, which the broker serves, and the console's types. A test fails when either is stale.
import { writeFileSync } from 'node:fs';
import { OPENAPI_FILE } from '../src/ops/api/openapi.js';
import { CONSOLE_TYPES_FILE, consoleTypes } from './openapi/console-types.js';
import { openApiDocument } from './openapi/document.js';

writeFileSync(OPENAPI_FILE, openApiDocument());
writeFileSync(CONSOLE_TYPES_FILE, consoleTypes());
