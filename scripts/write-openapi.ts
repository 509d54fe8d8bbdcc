// `npm run generate -- openapi` writes docs/openapi.json, which the broker serves, and the console's types. A test fails when either is stale.
import { writeFileSync } from 'node:fs';
import { OPENAPI_FILE } from '../src/ops/api/openapi.ts';
import { CONSOLE_TYPES_FILE, consoleTypes } from './openapi/console-types.ts';
import { openApiDocument } from './openapi/document.ts';

writeFileSync(OPENAPI_FILE, openApiDocument());
writeFileSync(CONSOLE_TYPES_FILE, consoleTypes());
