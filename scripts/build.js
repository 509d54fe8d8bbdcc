// `npm run build [-- --declarations]`
import { parseArgs } from 'node:util';
import { addDeclarations, compile } from './compile.js';

const { values } = parseArgs({ options: { declarations: { type: 'boolean' } } });

process.exitCode = compile() && (!values.declarations || addDeclarations()) ? 0 : 1;
