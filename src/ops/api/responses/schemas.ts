// Every response of the admin API. An export's name is also its name in the OpenAPI document and in the console's types.
// After a change, run `npm run generate -- openapi`.
export * from './broker.js';
export * from './channels.js';
export * from './groups.js';
export * from './messages.js';
export * from './protocols.js';
export * from './records.js';
export * from './resources.js';
export * from './security.js';
export * from './stats.js';
export * from './subjects.js';
export * from './testing.js';
export * from './traces.js';
export * from './waiting.js';
export * from './watch.js';
