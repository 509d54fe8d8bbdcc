// The container image's HEALTHCHECK. Usage: node healthcheck.js [/proc/PID/cmdline of the broker]
import { checkHealth } from '../dist/app/health-check.js';

const { healthy, message } = await checkHealth(process.env, process.argv[2]);
process.stdout.write(`${message}\n`);
// Docker reserves every other exit code.
process.exitCode = healthy ? 0 : 1;
