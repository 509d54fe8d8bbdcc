/* The settings that only a Kafka share group has. Its others are `from`, `deadLetter`, `maxDeliveries` and `leaseMinutes`. */

export interface ShareOptions {
  /** Where its first fetch begins. `recent` is the first record whose timestamp is less than a year old. Default: at the end. */
  startsAt: 'earliest' | 'recent';
  /** Its dead letters have the record's key and value. */
  copiesRecords: boolean;
  readsCommitted: boolean;
}
