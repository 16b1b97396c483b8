/** The numbers of events that the streams have at first. */
export const LENGTHS = [10, 1000, 100_000];

export interface Account {
  readonly balance: number;
  readonly payments: number;
  readonly largest: number;
}

export interface Paid {
  readonly type: 'Paid';
  readonly data: { readonly cents: number };
}

/** The same decider runs on all peers. */
export const account = {
  initialState: (): Account => ({ balance: 0, payments: 0, largest: 0 }),
  evolve: ({ balance, payments, largest }: Account, { data }: Paid): Account => ({
    balance: balance + data.cents,
    payments: payments + 1,
    largest: Math.max(largest, data.cents),
  }),
  decide(cents: number, { balance }: Account): Paid {
    if (balance + cents < 0) throw new Error('overdrawn');
    return { type: 'Paid', data: { cents } };
  },
};

export interface Peer {
  append(stream: string, events: readonly Paid[]): Promise<unknown>;
  /** Runs a command, and resolves to the new state when its event is stored. */
  pay(stream: string, cents: number): Promise<Account>;
}
