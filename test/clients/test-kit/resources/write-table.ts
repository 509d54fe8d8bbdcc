// `npm run generate -- checks`: writes the table of each resource's faults and events into docs/reference/faults.md.
import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { formatted } from '../../../../scripts/formatted.ts';
import { startHostedBroker } from '../../../../src/app/testing/hosted-broker.ts';
import { acceptedChecks, PAGE, TABLE, tableRows } from './accepted.ts';

const broker = await startHostedBroker({});
const [head = [], ...rows] = tableRows(await acceptedChecks(broker).finally(() => broker.methods.stop()));
const table = [head, head.map(() => '-'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
const filepath = fileURLToPath(PAGE);
const page = readFileSync(filepath, 'utf8').replace(TABLE, () => `\n\n${table}\n\n`);
writeFileSync(filepath, await formatted(filepath, page));
