/** Tasks that follow an XState statechart. See examples/recipes/statecharts.md. */
import { schedule, table, unschedule, type Transaction } from 'memoir';
import { commandOn, Rejection } from 'memoir/commands';
import { createFsm } from 'memoir/fsm';
import { createMachine, initialTransition, transition, type ExecutableActionObject, type StateValue } from 'xstate';
import * as z from 'zod';

const chart = createMachine({
  id: 'task',
  initial: 'queued',
  states: {
    queued: { on: { start: 'running' } },
    running: {
      on: { finish: { target: 'done', actions: 'archive' } },
      after: { 60_000: { target: 'queued', actions: { type: 'alert', params: { team: 'ops' } } } },
    },
    done: { type: 'final' },
  },
});

// `waits` maps each pending timeout to the `step` that scheduled it.
const Task = z.object({ id: z.string(), state: z.string(), step: z.number(), waits: z.record(z.string(), z.number()) });
const Timeout = z.object({ id: z.string(), wait: z.string(), type: z.string(), step: z.number() });
const ActionDue = z.object({ id: z.string(), action: z.string(), params: z.unknown().optional() });
const tables = { tasks: table(Task, { primaryKey: 'id', indexes: { byState: ['state'] } }) };
const events = { TimedOut: Timeout, ActionDue };
type Task = z.infer<typeof Task>;
type Outcome = readonly [{ value: StateValue }, readonly ExecutableActionObject[]];

function save(tx: Transaction<typeof tables, typeof events>, task: Task, [{ value }, actions]: Outcome): void {
  const { id } = task;
  const step = task.step + 1;
  const waits = new Map(Object.entries(task.waits));
  for (const action of actions) {
    if (action.type === 'xstate.raise') {
      const { event, delay, id: sendId } = action.params as { event: { type: string }; delay?: number; id?: string };
      if (delay === undefined) continue; // XState has handled it already
      const wait = sendId ?? event.type;
      waits.set(wait, step);
      schedule(tx, 'TimedOut', { id, wait, type: event.type, step }, { at: tx.at + delay, key: `${id} ${wait}` });
    } else if (action.type === 'xstate.cancel') {
      const { sendId } = action.params as { sendId: string };
      waits.delete(sendId);
      unschedule(tx, `${id} ${sendId}`);
    } else tx.emit('ActionDue', { id, action: action.type, params: action.params }, { stream: `task-${id}` });
  }
  tx.tasks.put({ id, state: JSON.stringify(value), step, waits: Object.fromEntries(waits) });
}

const stateOf = (task: Task) => chart.resolveState({ value: JSON.parse(task.state) as StateValue });
const command = commandOn(tables, events);
const commands = {
  create: command(z.string(), (tx, id) => {
    save(tx, tx.tasks.insert({ id, state: '', step: 0, waits: {} }), initialTransition(chart));
  }),
  send: command(z.object({ id: z.string(), type: z.enum(['start', 'finish']) }), (tx, { id, type }) => {
    const task = tx.tasks.getOrThrow(id);
    if (!stateOf(task).can({ type })) throw new Rejection('IllegalEvent', `a ${task.state} task cannot ${type}`);
    save(tx, task, transition(chart, stateOf(task), { type }));
  }),
  timeOut: command(Timeout, (tx, { id, wait, type, step }) => {
    const task = tx.tasks.get(id);
    if (task?.waits[wait] !== step) return; // it was applied before, or the task has left that state
    const { [wait]: _, ...waits } = task.waits;
    save(tx, { ...task, waits }, transition(chart, stateOf(task), { type }));
  }),
};

// A bare machine stands in for a cluster here. So the rest does what a node does by itself.
const create = () => createFsm({ tables, events, commands, checkPurity: { every: 1 } });
let fsm = create();
const apply = (data: Uint8Array) => fsm.apply({ index: fsm.appliedIndex + 1, term: 1, data }).status;

apply(fsm.encode('create', 't1'));
console.log(apply(fsm.encode('send', { id: 't1', type: 'finish' }))); // rejected
console.log(apply(fsm.encode('send', { id: 't1', type: 'start' }))); // accepted

const snapshot = fsm.snapshot();
const first = fsm;
fsm = create();
await fsm.restore(snapshot.persist());
snapshot.release();
first.close();

for (const data of fsm.timerEntries({ at: Date.now() + 60_000 })) apply(data);
const timeout = Timeout.parse(fsm.store.lastBatch()?.events[0]?.data);
apply(fsm.encode('timeOut', timeout));
console.log(fsm.store.lastBatch()?.events[0]?.data); // { id: 't1', action: 'alert', params: { team: 'ops' } }

apply(fsm.encode('send', { id: 't1', type: 'start' }));
apply(fsm.encode('timeOut', timeout)); // a new leader delivers it again
console.log(fsm.store.now().tasks.get('t1')?.state); // "running"

apply(fsm.encode('send', { id: 't1', type: 'finish' })); // its action has no params
console.log(fsm.store.lastBatch()?.events[0]?.data); // { id: 't1', action: 'archive' }
fsm.close();
