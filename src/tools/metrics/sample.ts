/** Label names and values. */
export type Labels = Readonly<Record<string, string>>;

/** A value of a metric. */
export interface Sample {
  readonly value: number;
  readonly labels?: Labels;
}
