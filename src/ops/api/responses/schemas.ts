// Every response of the admin API. An export's name is also its name in the OpenAPI document and in the console's types.
// After a change, run `npm run generate -- openapi`.
export * from './actions.ts';
export * from './broker.ts';
export * from './channels.ts';
export * from './declarations.ts';
export * from './groups.ts';
export * from './messages.ts';
export * from './pauses.ts';
export * from './protocols.ts';
export * from './records.ts';
export * from './resources.ts';
export * from './security.ts';
export * from './statement.ts';
export * from './stats.ts';
export * from './subjects.ts';
export * from './testing.ts';
export * from './traces.ts';
export * from './waiting.ts';
export * from './watch.ts';
