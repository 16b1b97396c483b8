// A node of Raft without a handler for any signal. The argument is its options, as JSON.
import { hashicorpRaft, type RaftOptions } from '../../../src/entries/raft.js';

const raft = await hashicorpRaft(JSON.parse(process.argv[2]!) as RaftOptions).start({
  apply: () => Promise.resolve(),
  snapshot: () => Promise.reject(new Error('no snapshots')),
  restore: () => Promise.resolve(),
  respond: (request) => Promise.resolve(request),
  onLeader: () => undefined,
  onFailure: console.error,
});
console.log(raft.id);
