import type { Handlers } from '../../session/handler.js';

/** Version 1 of Kafka's transaction protocol, in which the producer adds its partitions and keeps its epoch between transactions. */
import { addOffsetsToTxn } from './add-offsets-to-txn.js';
import { addPartitionsToTxn } from './add-partitions-to-txn.js';
import { describeProducers } from './describe-producers.js';
import { describeTransactions } from './describe-transactions.js';
import { endTxn } from './end-txn.js';
import { initProducerId } from './init-producer-id.js';
import { listTransactions } from './list-transactions.js';
import { txnOffsetCommit } from './txn-offset-commit.js';
import { writeTxnMarkers } from './write-txn-markers.js';

export const TRANSACTION_HANDLERS: Handlers = {
  InitProducerId: initProducerId,
  AddPartitionsToTxn: addPartitionsToTxn,
  AddOffsetsToTxn: addOffsetsToTxn,
  TxnOffsetCommit: txnOffsetCommit,
  EndTxn: endTxn,
  DescribeProducers: describeProducers,
  DescribeTransactions: describeTransactions,
  ListTransactions: listTransactions,
  WriteTxnMarkers: writeTxnMarkers,
};
