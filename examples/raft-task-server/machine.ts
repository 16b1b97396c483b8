/** The commands of ../task-server.ts as a replicated state machine. */
import * as t from 'io-ts';
import { commandOn, Rejection } from 'memoir/commands';
import { createFsm } from 'memoir/fsm';

import { assign, BadDefinition, define, IllegalMove, move, start, tables } from '../task-server.js';

const command = commandOn(tables);
const moves = t.readonly(t.record(t.string, t.readonlyArray(t.string)));

/** Converts the errors of the task server to rejections with a code. */
function withRejections<A>(run: () => A): A {
  try {
    return run();
  } catch (error) {
    if (error instanceof IllegalMove) throw new Rejection('IllegalMove', error.message, { legal: error.legal });
    if (error instanceof BadDefinition) throw new Rejection('BadDefinition', error.message);
    throw error;
  }
}

/** Creates the empty state machine of a node. */
export function createTaskMachine() {
  return createFsm({
    tables,
    // The same on every node, so that a client can resume a stream on another node.
    lineage: 'raft-task-server',
    mode: 'production',
    commands: {
      define: command(t.strict({ name: t.string, initial: t.string, moves }), (tx, definition) =>
        withRejections(() => define(tx, definition)),
      ),
      start: command(t.strict({ definition: t.string, title: t.string }), (tx, { definition, title }) =>
        withRejections(() => start(tx, definition, title).id),
      ),
      move: command(t.strict({ id: t.string, to: t.string }), (tx, { id, to }) =>
        withRejections(() => move(tx, id, to).state),
      ),
      assign: command(t.strict({ id: t.string, to: t.union([t.string, t.null]) }), (tx, { id, to }) =>
        withRejections(() => assign(tx, id, to).assignee),
      ),
    },
  });
}
