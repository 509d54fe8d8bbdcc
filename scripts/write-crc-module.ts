// `npm run generate -- crc`
import { writeFileSync } from 'node:fs';
import { crcModuleSource, CRC_MODULE_FILE } from './crc-module.ts';

writeFileSync(CRC_MODULE_FILE, await crcModuleSource());
