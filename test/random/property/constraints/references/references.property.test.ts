/**
 * Strategy: random statements on two tables whose references have random actions, some of them deferrable, compared
 * with a naive model that looks at every row after each statement. The batches are also applied to a replica.
 *
 * Invariants: the same statements and transactions are refused as in the model; the rows are the same; the replica,
 * whose tables have no references, has the same state hash; the size of all rows is what its limit counts.
 */
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { createStore, MemoirError, openReplica, table, type OnDelete } from '../../../../../src/entries/index.js';
import { sizeOf } from '../../../../../src/codecs/values/plain-data.js';
import { runs } from '../../../../support/setup/runs.js';

const names = ['customer', 'agent', 'follows'] as const;
type Name = (typeof names)[number];

interface Rule {
  readonly onDelete: OnDelete;
  readonly deferrable: boolean;
}
type Rules = Readonly<Record<Name, Rule>>;

const maybe = t.union([t.string, t.null]);
const Ticket = t.strict({ id: t.string, customer: maybe, agent: maybe, follows: maybe });
type Ticket = t.TypeOf<typeof Ticket>;

function tablesWith(rules: Rules | undefined) {
  const customers = table(t.strict({ id: t.string }), { primaryKey: 'id' });
  const indexes = { byAgent: ['agent', 'customer'] } as const;
  const references = rules && {
    customer: { fields: ['customer'], to: () => customers, ...rules.customer },
    agent: { fields: ['agent'], to: () => customers, ...rules.agent },
    follows: { fields: ['follows'], to: 'self', ...rules.follows },
  };
  return {
    customers,
    tickets: table(Ticket, { primaryKey: 'id', indexes, ...((references && { references }) as {}) }),
  };
}

/** Rows by table and id. */
class Model {
  readonly customers: Set<string>;
  readonly tickets: Map<string, Ticket>;

  constructor(
    readonly rules: Rules,
    from?: Model,
  ) {
    this.customers = new Set(from?.customers);
    this.tickets = new Map(from?.tickets);
  }

  /** Whether the row that a ticket refers to is missing. */
  isBroken(ticket: Ticket, name: Name): boolean {
    const key = ticket[name];
    return key !== null && !(name === 'follows' ? this.tickets.has(key) : this.customers.has(key));
  }

  put(ticket: Ticket): boolean {
    const before = this.tickets.get(ticket.id);
    this.tickets.set(ticket.id, ticket);
    return names.every(
      (name) => this.rules[name].deferrable || before?.[name] === ticket[name] || !this.isBroken(ticket, name),
    );
  }

  /** Deletes rows, and does to others what the rules say until nothing changes any more. */
  delete(kind: 'customers' | 'tickets', ids: readonly string[]): boolean {
    const deleted = new Set(ids.filter((id) => this[kind].delete(id)).map((id) => `${kind} ${id}`));
    const refers = (ticket: Ticket, name: Name): boolean =>
      deleted.has(`${name === 'follows' ? 'tickets' : 'customers'} ${ticket[name]}`);
    for (let size = -1; size < deleted.size;) {
      size = deleted.size;
      for (const ticket of this.tickets.values()) {
        if (!names.some((name) => this.rules[name].onDelete === 'cascade' && refers(ticket, name))) continue;
        this.tickets.delete(ticket.id);
        deleted.add(`tickets ${ticket.id}`);
      }
    }
    for (const ticket of this.tickets.values()) {
      const changed = { ...ticket };
      for (const name of names)
        if (this.rules[name].onDelete === 'setNull' && refers(ticket, name)) changed[name] = null;
      this.tickets.set(ticket.id, changed);
    }
    return [...this.tickets.values()].every((ticket) =>
      names.every((name) => this.rules[name].deferrable || !refers(ticket, name)),
    );
  }

  get isWhole(): boolean {
    return [...this.tickets.values()].every((ticket) => names.every((name) => !this.isBroken(ticket, name)));
  }
}

const id = fc.constantFrom('a', 'b', 'c', 'd');
const maybeId = fc.option(id, { freq: 3 });
const rule = fc.record({
  onDelete: fc.constantFrom<OnDelete>('restrict', 'cascade', 'setNull'),
  deferrable: fc.boolean(),
});
const statement = fc.oneof(
  fc.record({ kind: fc.constant('add' as const), id }),
  {
    weight: 3,
    arbitrary: fc.record({
      kind: fc.constant('put' as const),
      id,
      customer: maybeId,
      agent: maybeId,
      follows: maybeId,
    }),
  },
  fc.record({
    kind: fc.constant('delete' as const),
    of: fc.constantFrom('customers' as const, 'tickets' as const),
    id,
  }),
  fc.record({ kind: fc.constant('clear' as const), of: fc.constantFrom('customers' as const, 'tickets' as const), id }),
);
type Statement = typeof statement extends fc.Arbitrary<infer A> ? A : never;

/** Applies a statement to the model; returns what it is afterwards, or undefined if the statement is refused. */
function modelled(before: Model, given: Statement): Model | undefined {
  const after = new Model(before.rules, before);
  const { kind } = given;
  if (kind === 'add') after.customers.add(given.id);
  else if (kind === 'put') {
    const { customer, agent, follows } = given;
    if (!after.put({ id: given.id, customer, agent, follows })) return undefined;
  } else {
    const ids = kind === 'delete' ? [given.id] : [...after[given.of].keys()].filter((one) => one >= given.id);
    if (!after.delete(given.of, ids)) return undefined;
  }
  return after;
}

it('references hold as in a naive model, and a replica without them has the same state', async () => {
  await fc.assert(
    fc.property(
      fc.record({ customer: rule, agent: rule, follows: rule }),
      fc.array(fc.array(statement, { minLength: 1, maxLength: 6 }), { maxLength: 12 }),
      (rules, transactions) => {
        const store = createStore({ tables: tablesWith(rules), stateHash: true, limits: { bytes: 1e6 } });
        const replica = openReplica({ tables: tablesWith(undefined), stateHash: true });
        store.changes().subscribe((batch) => replica.apply(batch));
        let model = new Model(rules);
        for (const statements of transactions) {
          let inside = new Model(rules, model);
          const run = (): unknown =>
            store.transact((tx) => {
              for (const given of statements) {
                const after = modelled(inside, given);
                let isRefused = false;
                try {
                  if (given.kind === 'add') tx.customers.put({ id: given.id });
                  else if (given.kind === 'delete') tx[given.of].delete(given.id);
                  else if (given.kind === 'clear') tx[given.of].deleteRange({ gte: [given.id] });
                  else {
                    const { kind: _, ...ticket } = given;
                    tx.tickets.put(ticket);
                  }
                } catch (error) {
                  expect(error).toMatchObject({ reason: 'ReferenceViolation' });
                  isRefused = true;
                }
                expect(isRefused).toBe(after === undefined);
                inside = after ?? inside;
              }
            });
          let error: unknown;
          try {
            run();
          } catch (thrown) {
            if (!(thrown instanceof MemoirError)) throw thrown;
            error = thrown;
          }
          expect(error === undefined).toBe(inside.isWhole);
          if (inside.isWhole) model = inside;
          const { customers, tickets } = store.now();
          expect([...customers.scan()].map((row) => row.id)).toEqual([...model.customers].sort());
          const byId = (a: Ticket, b: Ticket): number => (a.id < b.id ? -1 : 1);
          expect([...tickets.scan()]).toEqual([...model.tickets.values()].sort(byId));
          const size = [...customers.scan(), ...tickets.scan()].reduce((sum, row) => sum + sizeOf(row), 0);
          expect(store.stats().limits[0]?.actual).toBe(size);
          expect(replica.store.stateHash()).toBe(store.stateHash());
        }
        store.check();
      },
    ),
    { numRuns: runs(500) },
  );
});
