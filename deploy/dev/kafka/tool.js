#!/usr/bin/env node
// The dev image links kafka-topics and the other stand-ins to this file. The link's name selects the command.
import { runTool } from '../../../dist/app/kafka-tool.js';

process.exitCode = await runTool(process.argv.slice(1), {
  out: (text) => process.stdout.write(text),
  error: (text) => process.stderr.write(text),
});
