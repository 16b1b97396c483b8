export { hashicorpRaft } from '../fsm/raft/hashicorp-raft.js';
export type { RaftOptions, RaftTls } from '../fsm/raft/raft-options.js';
export type { RaftConsensus, RaftMember, RaftRemoveOptions, RaftStatus } from '../fsm/raft/raft-types.js';
