/** What the store of a single node, or of a cluster with one partition, lists once it is open. */
export const NODE_STORE_FEATURES = [
  'batch-logs',
  'commits',
  'index-pages',
  'message-groups',
  'message-sections',
  'modulus-hash-exchanges',
  'own-groups',
  'route-decoding',
  'route-options',
  'route-standard-json',
  'share-groups',
  'stored-access',
  'users',
];
