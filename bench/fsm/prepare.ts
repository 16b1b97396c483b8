import { join } from 'node:path';

import { buildGo, goVersions } from '../harness/go.js';
import { MEMDB_MODULES } from '../peers/prepare.js';
import { GO_FSM, HERE } from './places.js';

/** Builds the Go program. Returns the versions. */
export function prepareGo(): Record<string, string> {
  buildGo(join(HERE, 'go'), GO_FSM);
  return goVersions(GO_FSM, { ...MEMDB_MODULES, 'hashicorp/raft': 'github.com/hashicorp/raft' });
}
