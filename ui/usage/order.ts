/** Orders the rows of the usage page by figures that it shows, so that a reader can see why a row is first. */
import { type ClientConnection, sumOf } from '../../src/diagnosis/clients';
import type { Rates } from '../../src/diagnosis/usage';

export const percentOfCore = ({ workMs }: Rates): number => Math.round(workMs / 10);

export const busierClient = (a: Rates, b: Rates): number =>
  percentOfCore(b) - percentOfCore(a) || b.requests - a.requests || b.watchers - a.watchers;

const rateOf = ({ methods }: ClientConnection) => sumOf(methods.map(({ perSecond }) => perSecond));
const heldBy = ({ watches, leases }: ClientConnection) => watches + (leases ?? 0);

export const busierConnection = (a: ClientConnection, b: ClientConnection): number =>
  rateOf(b) - rateOf(a) || heldBy(b) - heldBy(a);
