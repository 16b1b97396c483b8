import { join } from 'node:path';

import { buildGo, goVersions } from '../harness/go.js';
import type { Group } from '../harness/group.js';
import { measure, rotated, runCommand, type Order, type Sample } from '../harness/launch.js';
import { TIMEOUT } from '../harness/lockstep.js';
import { count, digits, table } from '../harness/markdown.js';
import type { Measured } from '../harness/measure.js';
import { MEMDB, MEMOIR, peerTitle } from '../harness/peer-titles.js';
import { MEMDB_MODULES } from '../peers/prepare.js';

const GO_FSM = join(import.meta.dirname, 'dist/go-fsm');
const PEERS = [MEMOIR, MEMDB];
/** Under load, raftd delivers about this many entries in a call. */
const GROUP = 64;
const COMMANDS = { create: 'create a row', move: 'read, check and change a row' };

function measureGo(order: Order, round: number): Sample {
  const command = { name: MEMDB, program: GO_FSM, args: [`-rows=${order.rows}`] };
  return { order, round, ...(runCommand(command, TIMEOUT) as Measured) };
}

export const fsm: Group = {
  prepare() {
    buildGo(join(import.meta.dirname, 'go'), GO_FSM);
    return goVersions(GO_FSM, MEMDB_MODULES);
  },
  measure(round, smoke) {
    const samples = rotated(PEERS, round).flatMap((peer) => {
      const order = { part: 'apply', rows: smoke ? 500 : 50_000, heap: 2048, peer };
      if (peer === MEMDB) return [measureGo(order, round)];
      return [measure('fsm', order, round), measure('fsm', { ...order, part: 'groups', group: GROUP }, round)];
    });
    const sums = samples.map(({ figures }) => figures['checksum']);
    if (new Set(sums).size > 1) throw new Error(`the machines have different states: ${sums.join(', ')}`);
    return samples;
  },
  report(figures) {
    const rowsOf = (part: string, suffix: string) =>
      Object.entries(COMMANDS).map(([name, title]) => [
        title + suffix,
        ...PEERS.map((peer) => digits(figures.median(name, { part, peer }) / 1000)),
      ]);
    // The published run can be of an earlier version, without groups.
    const hasGroups = figures.values('move', { part: 'groups' }).length > 0;
    const rows = [...rowsOf('apply', ''), ...(hasGroups ? rowsOf('groups', `, in groups of ${GROUP}`) : [])];
    return table([`µs, with ${count(figures.sizes.rows)} rows`, ...PEERS.map(peerTitle)], rows);
  },
};
