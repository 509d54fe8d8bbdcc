export { createMemoryJournal, MemoryJournal } from './memory-journal.ts';
export type { MemoryFaults, MemoryJournalOptions } from './memory-journal.ts';
export type { MemoryEntry, MemoryImage } from './entry-table.ts';
